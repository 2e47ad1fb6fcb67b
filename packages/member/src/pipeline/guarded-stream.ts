/**
 * Wraps a stream so that the member can abort it. A transport supports only one cancellation callback per stream; this
 * wrapper notifies both the handler and the code that tracks open streams.
 */
import { StreamCallWrapper, type RpcError, type StreamCall } from '@kv/rpc';

export class GuardedStream extends StreamCallWrapper {
  readonly #onEnd: (stream: GuardedStream) => void;
  #handlerCancel: () => void = () => undefined;
  #ended = false;

  /** `onEnd` is called exactly once, whether the stream ends, fails, is aborted or is cancelled by the client. */
  constructor(inner: StreamCall, onEnd: (stream: GuardedStream) => void) {
    super(inner);
    this.#onEnd = onEnd;
    inner.onCancel(() => {
      if (!this.#finish()) return;
      this.#handlerCancel();
    });
  }

  /** Aborts the stream. The handler sees a cancellation, and the client receives `error`. */
  abort(error: RpcError): void {
    if (!this.#finish()) return;
    this.#handlerCancel();
    this.inner.fail(error);
  }

  override get cancelled(): boolean {
    return this.#ended || this.inner.cancelled;
  }

  override onCancel(callback: () => void): void {
    this.#handlerCancel = callback;
  }

  override onMessage(callback: (message: Uint8Array) => void): void {
    this.inner.onMessage((message) => {
      if (!this.#ended) callback(message);
    });
  }

  override onHalfClose(callback: () => void): void {
    this.inner.onHalfClose(() => {
      if (!this.#ended) callback();
    });
  }

  override onDrain(callback: () => void): void {
    this.inner.onDrain(() => {
      if (!this.#ended) callback();
    });
  }

  override end(): void {
    if (this.#finish()) this.inner.end();
  }

  override fail(error: RpcError): void {
    if (this.#finish()) this.inner.fail(error);
  }

  /** Marks the stream as ended and calls `onEnd`. Returns false if the stream had already ended. */
  #finish(): boolean {
    if (this.#ended) return false;
    this.#ended = true;
    this.#onEnd(this);
    return true;
  }
}
