/** One socket with its HTTP/2 connection: what is written, how silence is noticed, and whether it keeps the process alive. */
import type { Duplex } from 'node:stream';
import { Http2Connection } from './connection.js';
import { KeepAlive, type KeepAliveOptions } from './keep-alive.js';
import { Outbox } from './outbox.js';

/** Longest wait for TCP, and for TLS and the server's SETTINGS after it. A lost SYN is sent again after ever longer pauses: a new socket is quicker. */
const TCP_MS_MAX = 5_000;
const SETTINGS_MS_MAX = 20_000;
/** Between probes of the system on an idle connection: balancers and NATs forget those that are silent for minutes. */
const TCP_KEEP_ALIVE_MS = 30_000;
/** How long after its last call a connection still keeps the process alive: letting go for each call would cost more than the call's bookkeeping. */
const LINGER_MS = 100;

/** The part of `net.Socket` that a connection uses. */
export interface LinkSocket extends Duplex {
  /** Whether the host's name is still being looked up. */
  readonly isResolving?: boolean;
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
  /** A call waits because the peer takes no more at a time. */
  full(link: Link): void;
  /** No calls for a moment. */
  quiet(link: Link): void;
  /** No new calls here. */
  draining(link: Link, reason: Error): void;
  closed(link: Link, reason: Error): void;
}

export interface LinkOptions extends KeepAliveOptions {
  /** Whether it keeps the process alive while it connects. */
  readonly holds: boolean;
}

export class Link {
  readonly connection: Http2Connection;
  readonly #socket: LinkSocket;
  #keepAlive: KeepAlive | undefined;
  #isHeld: boolean;
  #lingering: NodeJS.Timeout | undefined;
  readonly #events: LinkEvents;
  /** Whether a call in vain has made somebody doubt that there is still a peer. */
  isDoubtful = false;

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
      limit(socket, SETTINGS_MS_MAX, 'no HTTP/2 settings');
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
    this.connection.start();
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
      reason ??= new Error('connection closed by the server');
      this.#keepAlive?.stop();
      clearTimeout(this.#lingering);
      this.connection.end(reason);
      this.#events.closed(this, reason);
    });
  }

  /** A call begins here. */
  begin(): void {
    if (!this.#isHeld) {
      this.#isHeld = true;
      this.#socket.ref();
    }
    if (this.#keepAlive?.isSilent === true) this.#keepAlive.began();
  }

  /** Rises with all that is heard. */
  get heardCount(): number {
    return this.#keepAlive?.heardCount ?? 0;
  }

  /** Asks whether anybody is there; without an answer in time it closes. */
  ask(onAnswer: () => void): void {
    this.#keepAlive?.ask(undefined, onAnswer);
  }

  #linger(): void {
    this.#lingering ??= setTimeout(() => {
      this.#lingering = undefined;
      if (this.connection.streamCount > 0) return;
      this.#isHeld = false;
      this.#socket.unref();
      this.#events.quiet(this);
    }, LINGER_MS).unref();
  }

  /** Every call ends with the reason. What was written may still arrive; what the peer does not take would hold the process. */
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
    const missing = socket.isResolving === true ? 'no response to the name lookup' : what;
    socket.destroy(new Error(`${missing} within ${limitMs} ms`));
  });
}

/** One call of the system for all pieces. */
function writeAll(socket: LinkSocket, pieces: readonly Uint8Array[]): void {
  if (!socket.writable) return;
  if (pieces.length > 1) socket.cork();
  for (const piece of pieces) socket.write(piece);
  if (pieces.length > 1) socket.uncork();
}
