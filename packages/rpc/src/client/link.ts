/** One socket with its HTTP/2 connection: what is written, how silence is noticed, and whether it keeps the process alive. */
import type { Duplex } from 'node:stream';
import { realTime } from '../clock.js';
import { withObstacle } from '../network/obstacle.js';
import type { AddressChoice } from './address-choice.js';
import type { FailedAttempt } from './backoff.js';
import { Http2Connection } from './connection.js';
import { KeepAlive, type KeepAliveOptions } from './keep-alive.js';
import { Outbox } from './outbox.js';

/**
 * The time limits for the TCP connection, and then for TLS and the server's SETTINGS. The retransmission of a lost SYN
 * backs off, so a new socket is faster.
 */
const TCP_MS_MAX = 5_000;
const SETTINGS_MS_MAX = 20_000;
/** The interval of TCP keep-alive probes. Load balancers and NATs drop connections that are silent for minutes. */
const TCP_KEEP_ALIVE_MS = 30_000;
/**
 * How long after its last call a connection still keeps the process alive. Calling `unref` after each call would cost
 * more than the rest of the call's bookkeeping.
 */
const LINGER_MS = 100;
/** A connection that ends sooner than this after its handshake, without having delivered a message, counts as a failed attempt. */
const USEFUL_MS_MIN = 1_000;

/** The part of `net.Socket` that a connection uses. */
export interface LinkSocket extends Duplex {
  /** Whether the host's name is still being looked up. */
  readonly isResolving?: boolean;
  /** Present if the host is a name. */
  readonly addresses?: AddressChoice;
  /** The addresses that Node has tried, if the name has several. */
  readonly autoSelectFamilyAttemptedAddresses?: readonly string[];
  ref(): unknown;
  unref(): unknown;
  setNoDelay(isOn: boolean): unknown;
  setKeepAlive(isOn: boolean, delayMs: number): unknown;
  setTimeout(limitMs: number, onTimeout?: () => void): unknown;
  destroySoon(): void;
}

export interface LinkEvents {
  /** The peer speaks HTTP/2: calls may begin. */
  ready(link: Link): void;
  /** A call has to wait, because the peer's limit on concurrent streams is reached. */
  full(link: Link): void;
  /** The connection has had no calls for a moment. */
  quiet(link: Link): void;
  /** The connection accepts no new calls. */
  draining(link: Link, reason: Error): void;
  closed(link: Link, reason: Error): void;
}

export interface LinkOptions extends KeepAliveOptions {
  /** Whether it keeps the process alive while it connects. */
  readonly holds: boolean;
  readonly isOperator?: boolean;
  /** Returns a shorter time limit for TLS and the server's SETTINGS, or Infinity. */
  handshakeMs(addressCount: number): number;
}

export class Link {
  readonly connection: Http2Connection;
  readonly #socket: LinkSocket;
  #keepAlive: KeepAlive | undefined;
  #isHeld: boolean;
  #lingering: NodeJS.Timeout | undefined;
  readonly #events: LinkEvents;
  /** Whether a call has timed out in complete silence, so that the peer may be gone. */
  isDoubtful = false;
  /** Whether any call has received a message. */
  hasDelivered = false;
  /** Whether `avoidAddress` was called, so that the next connection probably leads to another member. */
  isAvoided = false;
  #readyAtMs = Infinity;
  #wasSilent = false;

  /** `socket` may still be connecting. */
  constructor(socket: LinkSocket, options: LinkOptions, events: LinkEvents) {
    this.#socket = socket;
    this.#events = events;
    this.#isHeld = options.holds;
    if (!options.holds) socket.unref();
    socket.setNoDelay(true);
    socket.setKeepAlive(true, TCP_KEEP_ALIVE_MS);
    limit(socket, TCP_MS_MAX, 'no connection');
    socket.once('connect', () => {
      const limitMs = Math.min(SETTINGS_MS_MAX, options.handshakeMs(this.#addressCount));
      limit(socket, limitMs, 'no HTTP/2 settings');
      socket.once('timeout', () => {
        this.#wasSilent = true;
      });
    });
    const outbox = new Outbox(() => {
      writeAll(socket, this.connection.output.take());
    });
    this.connection = new Http2Connection({
      output: () => {
        outbox.schedule();
      },
      ready: () => {
        socket.setTimeout(0);
        this.#readyAtMs = realTime.monotonicMs();
        this.#keepAlive = new KeepAlive(options, this.connection, (error) => socket.destroy(error));
        this.#linger();
        events.ready(this);
      },
      full: () => {
        events.full(this);
      },
      quiet: () => {
        this.#linger();
      },
      draining: (reason) => {
        events.draining(this, reason);
      },
      drained: () => {
        socket.destroySoon();
      },
      failed: (reason) => {
        outbox.flush(); // GOAWAY
        socket.destroy(reason);
      },
    });
    this.#listen();
    this.connection.start(options.isOperator);
  }

  #listen(): void {
    const socket = this.#socket;
    let reason: Error | undefined;
    socket.on('data', (chunk: Buffer) => {
      this.#keepAlive?.heard();
      this.connection.receive(chunk);
    });
    socket.on('error', (error: Error) => {
      reason ??= error;
    });
    socket.on('close', () => {
      reason ??= withObstacle(new Error('connection closed by the server'), 'closedByServer');
      this.#keepAlive?.stop();
      realTime.clearTimeout(this.#lingering);
      this.connection.end(reason);
      this.#events.closed(this, reason);
    });
  }

  get #addressCount(): number {
    return Math.max(1, this.#socket.addresses?.count ?? 0);
  }

  get wasUseful(): boolean {
    return this.hasDelivered || realTime.monotonicMs() - this.#readyAtMs >= USEFUL_MS_MIN;
  }

  /** Makes later connections try the host's other addresses first, and describes this connection as a failed attempt. */
  avoidAddress(): FailedAttempt {
    this.isAvoided = true;
    const { addresses, autoSelectFamilyAttemptedAddresses = [] } = this.#socket;
    const triedCount = Math.max(1, addresses?.failed(autoSelectFamilyAttemptedAddresses) ?? 0);
    return { triedCount, addressCount: this.#addressCount, wasSilent: this.#wasSilent };
  }

  /** A call begins here. */
  begin(): void {
    if (!this.#isHeld) {
      this.#isHeld = true;
      this.#socket.ref();
    }
    if (this.#keepAlive?.isSilent === true) this.#keepAlive.began();
  }

  /** Increases whenever anything is received. */
  get heardCount(): number {
    return this.#keepAlive?.heardCount ?? 0;
  }

  /** Pings the peer, and closes the connection if it does not respond in time. */
  ask(onAnswer: () => void): void {
    this.#keepAlive?.ask(undefined, onAnswer);
  }

  #linger(): void {
    this.#lingering ??= realTime
      .setTimeout(() => {
        this.#lingering = undefined;
        if (this.connection.streamCount > 0) return;
        this.#isHeld = false;
        this.#socket.unref();
        this.#events.quiet(this);
      }, LINGER_MS)
      .unref();
  }

  /**
   * Ends every call with the reason. Data that was already written may still arrive, but unsent data is dropped so that
   * it cannot keep the process alive.
   */
  close(reason: Error): void {
    const isIdle = this.connection.isOpen && this.#socket.writableLength === 0;
    this.connection.end(reason);
    if (isIdle) this.#socket.destroySoon();
    else this.#socket.destroy();
  }
}

function limit(socket: LinkSocket, limitMs: number, what: string): void {
  socket.removeAllListeners('timeout');
  socket.setTimeout(limitMs, () => {
    const isLookup = socket.isResolving === true;
    const missing = isLookup ? 'no response to the name lookup' : what;
    const error = new Error(`${missing} within ${limitMs} ms`);
    socket.destroy(isLookup ? withObstacle(error, 'nameLookup') : error);
  });
}

/** Writes all pieces with one system call. */
function writeAll(socket: LinkSocket, pieces: readonly Uint8Array[]): void {
  if (!socket.writable) return;
  if (pieces.length > 1) socket.cork();
  for (const piece of pieces) socket.write(piece);
  if (pieces.length > 1) socket.uncork();
}
