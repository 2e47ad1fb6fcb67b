/** One stream over a WebSocket of its own, or the writes that reuse one. Each WebSocket message holds one request or one response. */
import { PulledStream, RpcCode, StatusError } from '@kv/rpc/port';
import { systemClock, type Timer } from '../../calls/clock.js';
import { requestText, responseBytes } from './messages.js';
import type { Route } from './routes.js';

/**
 * A page cannot stop a WebSocket from receiving. When more than this waits for the reader, the socket is closed instead, and the stream fails once
 * the reader has caught up. A watch then resumes where it was.
 */
const UNREAD_BYTES_MAX = 4 * 1024 * 1024;
/** The approximate memory that an unread message takes besides its bytes. */
const MESSAGE_OVERHEAD_BYTES = 200;

/** The channel, as its sockets see it. */
export interface SocketOwner {
  /** Such as `ws://127.0.0.1:2379`. */
  readonly origin: string;
  readonly receiveBytesMax: number;
  readonly handshakeMsMax: number;
  opened(): void;
  heard(): void;
  /** Called when the socket could not be opened or has broken. Returns the error with which the call fails. */
  lost(call: SocketCall): StatusError;
  ended(call: SocketCall): void;
}

/** A page cannot set headers on a WebSocket. The token goes as a subprotocol, which keeps it out of access logs, and the rest in the query. */
export interface SocketHeaders {
  readonly token: string | undefined;
  readonly query: string;
}

export class SocketCall {
  readonly stream: PulledStream;
  readonly route: Route;
  /** Resolves when the handshake has succeeded or the call has ended. */
  readonly settled: Promise<void>;
  /** Requests are sent only after the handshake, so a call that ends before it has had no effect. */
  wasOpen = false;
  readonly #owner: SocketOwner;
  readonly #socket: WebSocket;
  readonly #handshakeTimer: Timer;
  readonly #unsent: string[] = [];
  #settle: () => void = () => undefined;
  #unreadBytes = 0;
  #unansweredCount = 0;
  #isFinished = false;
  #isOver = false;

  constructor(
    owner: SocketOwner,
    route: Route,
    { token, query }: SocketHeaders,
    signal: AbortSignal,
  ) {
    this.#owner = owner;
    this.route = route;
    const protocols = token === undefined ? [] : ['Bearer', token];
    this.#socket = new WebSocket(`${owner.origin}${route.path}?${query}`, protocols);
    this.settled = new Promise((resolve) => {
      this.#settle = resolve;
    });
    this.#handshakeTimer = systemClock.after(owner.handshakeMsMax, () => {
      this.#closed(false);
    });
    this.stream = new PulledStream(signal, {
      send: (message) => {
        this.#unansweredCount += 1;
        this.sendText(requestText(route, message));
      },
      finish: () => {
        this.#isFinished = true;
        this.#endIfAnswered();
      },
      cancel: () => {
        this.#release();
      },
      consumed: (message) => {
        this.#unreadBytes -= message.length + MESSAGE_OVERHEAD_BYTES;
      },
    });
    this.#socket.onopen = () => {
      this.#opened();
    };
    this.#socket.onmessage = ({ data }) => {
      this.#received(String(data));
    };
    this.#socket.onclose = ({ wasClean }) => {
      this.#closed(wasClean);
    };
  }

  /**
   * Sends whitespace, which the gateway ignores between requests. A page cannot send WebSocket pings. Writing keeps proxies and NATs from dropping an
   * idle connection, and provokes a TCP reset if the member no longer knows the connection.
   */
  keepAlive(): void {
    if (this.wasOpen && this.route.kind === 'bidi') this.#socket.send(' ');
  }

  /** False as soon as the browser knows that the socket is closing. */
  get isOpen(): boolean {
    return this.#socket.readyState === WebSocket.OPEN;
  }

  end(error?: StatusError): void {
    this.#release();
    this.stream.end(error);
  }

  sendText(text: string): void {
    if (this.wasOpen) this.#socket.send(text);
    else this.#unsent.push(text);
  }

  #opened(): void {
    this.wasOpen = true;
    this.#handshakeTimer.cancel();
    this.#settle();
    this.#owner.opened();
    for (const text of this.#unsent.splice(0)) this.#socket.send(text);
  }

  #received(text: string): void {
    this.#owner.heard();
    if (this.#unreadBytes > UNREAD_BYTES_MAX) {
      const message = 'the stream was closed because its reader fell behind';
      this.end(new StatusError(RpcCode.unavailable, message, { isLocal: true }));
      return;
    }
    try {
      const message = responseBytes(this.route, text, this.#owner.receiveBytesMax);
      this.#unreadBytes += message.length + MESSAGE_OVERHEAD_BYTES;
      this.#unansweredCount -= 1;
      this.stream.message(message);
      this.#endIfAnswered();
    } catch (error) {
      this.end(error as StatusError);
    }
  }

  /** A WebSocket cannot be half closed, so the member never learns that the last renewal was sent, and would leave the stream open. */
  #endIfAnswered(): void {
    const isRenewal = this.route.path === '/v3/lease/keepalive';
    if (isRenewal && this.#isFinished && this.#unansweredCount === 0) this.end();
  }

  #closed(wasClean: boolean): void {
    const isComplete = wasClean && this.wasOpen && this.route.kind === 'serverStream';
    this.end(isComplete ? undefined : this.#owner.lost(this));
  }

  #release(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#handshakeTimer.cancel();
    this.#socket.onopen = this.#socket.onmessage = this.#socket.onclose = null;
    this.#socket.close();
    this.#settle();
    this.#owner.ended(this);
  }
}
