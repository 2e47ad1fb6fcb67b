/** The part of a call that does not depend on how its bytes travel: rules 2, 3 and 5 of `handler.ts`, and the methods that a stream passes to its `StreamBuffer`. */
import { RpcCode, RpcError } from '../errors.js';
import type { StreamBuffer, StreamBufferHost } from './stream-buffer.js';

/** A streaming call. Unary calls have no such field, so the compiler keeps the methods that need it from them. */
interface Buffered {
  readonly buffer: StreamBuffer;
}

/**
 * The base of the calls that a transport gives to handlers. A call is open until its handler ends it or something cancels it. The calls on
 * our own sockets cannot extend this class, because each is also its HTTP/2 stream, which saves an object for every request.
 */
export abstract class TransportCall implements StreamBufferHost {
  #state: 'open' | 'ended' | 'cancelled' = 'open';
  #onCancel: (() => void) | undefined;

  get open(): boolean {
    return this.#state === 'open';
  }

  get cancelled(): boolean {
    return this.#state === 'cancelled';
  }

  onCancel(callback: () => void): void {
    if (this.open) this.#onCancel = callback;
    else if (this.cancelled) callback();
  }

  onMessage(this: Buffered, callback: (message: Uint8Array) => void): void {
    this.buffer.onMessage = callback;
  }

  onHalfClose(this: Buffered, callback: () => void): void {
    this.buffer.onHalfClose = callback;
  }

  onDrain(this: Buffered, callback: () => void): void {
    this.buffer.onDrain = callback;
  }

  pause(this: Buffered): void {
    this.buffer.pause();
  }

  resume(this: Buffered): void {
    this.buffer.resume();
  }

  abstract fail(error: RpcError): void;

  /** An exception from a handler fails this call and affects no other. */
  handlerThrew(error: unknown): void {
    this.report(error);
    this.fail(new RpcError(RpcCode.internal, 'internal error'));
  }

  /** Passes an exception from the handler to the transport's owner. */
  protected abstract report(error: unknown): void;

  /** Runs code of the handler. */
  protected run(code: () => void): void {
    try {
      code();
    } catch (error) {
      this.handlerThrew(error);
    }
  }

  /** Marks the call as ended by its handler. Returns false if it was over already. */
  protected markEnded(): boolean {
    if (!this.open) return false;
    this.#state = 'ended';
    this.#onCancel = undefined;
    return true;
  }

  /** Cancels the call unless it is over. The transport cleans up in `release`, which runs before the handler is notified. */
  protected markCancelled(release?: () => void): void {
    if (!this.open) return;
    const callback = this.#onCancel;
    this.#state = 'cancelled';
    this.#onCancel = undefined;
    release?.();
    if (callback !== undefined) this.run(callback);
  }
}
