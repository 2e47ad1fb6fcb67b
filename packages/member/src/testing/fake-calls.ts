/**
 * Fake gRPC calls without a transport. The test acts as the client, and the service under test handles the server side.
 */
import type { Metadata, Peer, RpcError, StreamCall, UnaryCall } from '@kv/rpc';

export type CallEnd =
  | { readonly type: 'ok' }
  | { readonly type: 'failed'; readonly error: RpcError }
  | { readonly type: 'cancelled' };

/** Builds gRPC metadata from a plain object. */
export function metadataOf(entries: Readonly<Record<string, string>> = {}): Metadata {
  return {
    get: (key) => entries[key],
    getBinary: () => undefined,
  };
}

const PEER: Peer = { address: 'test' };

/** A fake unary call. It records the response or error that the service produces. */
export class FakeUnaryCall implements UnaryCall {
  readonly metadata: Metadata;
  readonly peer: Peer = PEER;
  readonly deadlineMs: number | undefined = undefined;
  readonly request: Uint8Array;
  cancelled = false;
  response: Uint8Array | undefined;
  end: CallEnd | undefined;
  readonly #ended: (() => void)[] = [];
  #onCancel: () => void = () => undefined;

  constructor(request: Uint8Array, metadata: Metadata = metadataOf()) {
    this.request = request;
    this.metadata = metadata;
  }

  /** Resolves when the call has succeeded, failed or been cancelled. */
  done(): Promise<void> {
    if (this.end !== undefined) return Promise.resolve();
    return new Promise((resolve) => this.#ended.push(resolve));
  }

  /** Cancels the call from the client side. */
  cancel(): void {
    if (!this.#finish({ type: 'cancelled' })) return;
    this.cancelled = true;
    this.#onCancel();
  }

  reply(response: Uint8Array): void {
    if (this.#finish({ type: 'ok' })) this.response = response;
  }

  fail(error: RpcError): void {
    this.#finish({ type: 'failed', error });
  }

  onCancel(callback: () => void): void {
    this.#onCancel = callback;
  }

  #finish(end: CallEnd): boolean {
    if (this.end !== undefined) return false;
    this.end = end;
    for (const resolve of this.#ended.splice(0)) resolve();
    return true;
  }
}

/** A fake bidirectional stream. The responses that the service writes are buffered until the test takes them. */
export class FakeStreamCall implements StreamCall {
  readonly metadata: Metadata;
  readonly peer: Peer = PEER;
  readonly deadlineMs: number | undefined = undefined;
  cancelled = false;
  finished: CallEnd | undefined;
  /** The responses that the service has written and the test has not taken yet. */
  received: Uint8Array[] = [];
  /** Whether the service has paused reading requests. */
  paused = false;
  /** The number of buffered responses at which `write` returns false. Infinity models a client that always keeps up. */
  room: number = Infinity;
  #onMessage: (message: Uint8Array) => void = () => undefined;
  #onHalfClose: () => void = () => undefined;
  #onDrain: () => void = () => undefined;
  #onCancel: () => void = () => undefined;

  constructor(metadata: Metadata = metadataOf()) {
    this.metadata = metadata;
  }

  get bufferedBytes(): number {
    return this.received.reduce((sum, message) => sum + message.length, 0);
  }

  // The following methods are the client side of the stream.

  send(message: Uint8Array): void {
    if (this.finished === undefined) this.#onMessage(message);
  }

  halfClose(): void {
    if (this.finished === undefined) this.#onHalfClose();
  }

  cancel(): void {
    if (!this.#finish({ type: 'cancelled' })) return;
    this.cancelled = true;
    this.#onCancel();
  }

  /**
   * Removes and returns the buffered responses. If the buffer was full, the service is notified that it may write
   * again.
   */
  take(): readonly Uint8Array[] {
    const taken = this.received;
    this.received = [];
    if (taken.length >= this.room && this.finished === undefined) this.#onDrain();
    return taken;
  }

  // The following methods are the server side of the stream.

  onMessage(callback: (message: Uint8Array) => void): void {
    this.#onMessage = callback;
  }

  onHalfClose(callback: () => void): void {
    this.#onHalfClose = callback;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  onCancel(callback: () => void): void {
    this.#onCancel = callback;
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
  }

  write(message: Uint8Array): boolean {
    if (this.finished === undefined) this.received.push(message);
    return this.received.length < this.room;
  }

  end(): void {
    this.#finish({ type: 'ok' });
  }

  fail(error: RpcError): void {
    this.#finish({ type: 'failed', error });
  }

  #finish(end: CallEnd): boolean {
    if (this.finished !== undefined) return false;
    this.finished = end;
    return true;
  }
}
