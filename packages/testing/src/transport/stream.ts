/** The member's end of a stream between a client and a member of the same process. */
import { StreamBuffer } from '@kv/rpc';
import type { RpcError, StreamCall } from '@kv/rpc';
import { MemberEnd, type CallStart } from './unary.js';

/** Receives what the member sends, in order. `ended` is called once, at the end. */
export interface StreamListener {
  message(bytes: Uint8Array): void;
  ended(error: RpcError | undefined): void;
}

/** `write` signals backpressure once the client has this many unread bytes. */
const UNREAD_BYTES_MAX = 64 * 1024;

export class InProcessStream extends MemberEnd implements StreamCall {
  readonly buffer: StreamBuffer;
  readonly #listener: StreamListener;

  /** `later` runs a callback as a task of the member's process. */
  constructor(start: CallStart, listener: StreamListener, later: (callback: () => void) => void) {
    super(start);
    this.#listener = listener;
    this.buffer = new StreamBuffer(this, UNREAD_BYTES_MAX, later);
  }

  get bufferedBytes(): number {
    return this.buffer.bufferedBytes;
  }

  // The client's side calls these, as tasks of the member's process.

  receive(message: Uint8Array | 'halfClose'): void {
    if (message === 'halfClose') this.buffer.receiveEnd();
    else this.buffer.receive(message);
  }

  /** The client has cancelled the call or has gone away. */
  cancel(): void {
    this.markCancelled(() => {
      this.buffer.dropUnread();
    });
  }

  /** Records that the client has read this many bytes. */
  consumed(bytes: number): void {
    this.buffer.taken(this.bufferedBytes - bytes);
  }

  // The handler calls these.

  write(message: Uint8Array): boolean {
    // As on a socket, this returns false after the end, so a handler that writes until it gets backpressure stops.
    if (!this.open) return false;
    const takesMore = this.buffer.wrote(this.bufferedBytes + message.length);
    this.#listener.message(message.slice());
    return takesMore;
  }

  end(): void {
    this.#finish(undefined);
  }

  fail(error: RpcError): void {
    this.#finish(error);
  }

  #finish(error: RpcError | undefined): void {
    if (!this.markEnded()) return;
    this.buffer.dropUnread();
    this.#listener.ended(error);
  }
}
