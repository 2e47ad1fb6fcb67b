/** The member's end of a stream between a client and a member of the same process. */
import { StreamBuffer } from '@kv/rpc';
import type { Metadata, Peer, RpcError, StreamCall } from '@kv/rpc';
import type { CallStart } from './unary.js';

/** Receives what the member sends, in order. `ended` is called once, at the end. */
export interface StreamListener {
  message(bytes: Uint8Array): void;
  ended(error: RpcError | undefined): void;
}

/** `write` signals backpressure once the client has this many unread bytes. */
const UNREAD_BYTES_MAX = 64 * 1024;

export class InProcessStream implements StreamCall {
  readonly metadata: Metadata;
  readonly peer: Peer;
  readonly deadlineMs: number | undefined;
  cancelled = false;
  #listener: StreamListener | undefined;
  readonly #buffer: StreamBuffer;
  #onCancel: () => void = () => undefined;

  /** `later` runs a callback as a task of the member's process. */
  constructor(start: CallStart, listener: StreamListener, later: (callback: () => void) => void) {
    this.metadata = start.metadata;
    this.peer = start.peer;
    this.deadlineMs = start.deadlineMs;
    this.#listener = listener;
    this.#buffer = new StreamBuffer(this, UNREAD_BYTES_MAX, later);
  }

  get open(): boolean {
    return this.#listener !== undefined;
  }

  get bufferedBytes(): number {
    return this.#buffer.bufferedBytes;
  }

  /** A test must see what a handler throws. */
  handlerThrew(error: unknown): void {
    throw error;
  }

  // The client's side calls these, as tasks of the member's process.

  receive(message: Uint8Array | 'halfClose'): void {
    if (message === 'halfClose') this.#buffer.receiveEnd();
    else this.#buffer.receive(message);
  }

  /** The client has cancelled the call or has gone away. */
  cancel(): void {
    if (this.#finish() === undefined) return;
    this.cancelled = true;
    this.#onCancel();
  }

  /** Records that the client has read this many bytes. */
  consumed(bytes: number): void {
    this.#buffer.taken(this.bufferedBytes - bytes);
  }

  // The handler calls these.

  onMessage(callback: (message: Uint8Array) => void): void {
    this.#buffer.onMessage = callback;
  }

  onHalfClose(callback: () => void): void {
    this.#buffer.onHalfClose = callback;
  }

  onDrain(callback: () => void): void {
    this.#buffer.onDrain = callback;
  }

  onCancel(callback: () => void): void {
    this.#onCancel = callback;
  }

  pause(): void {
    this.#buffer.pause();
  }

  resume(): void {
    this.#buffer.resume();
  }

  write(message: Uint8Array): boolean {
    // As on a socket, this returns false after the end, so a handler that writes until it gets backpressure stops.
    if (this.#listener === undefined) return false;
    const takesMore = this.#buffer.wrote(this.bufferedBytes + message.length);
    this.#listener.message(message.slice());
    return takesMore;
  }

  end(): void {
    this.#finish()?.ended(undefined);
  }

  fail(error: RpcError): void {
    this.#finish()?.ended(error);
  }

  #finish(): StreamListener | undefined {
    const listener = this.#listener;
    this.#listener = undefined;
    this.#buffer.dropUnread();
    return listener;
  }
}
