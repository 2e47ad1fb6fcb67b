/** Combines the caller's signal, a time limit and the closing of the client into one signal for a call. */
import { offAbort, onAbort } from './abort-listeners.js';
import type { Clock, Timer } from './clock.js';

/** The reason with which a call's signal aborts at its time limit. */
export class DeadlineReached extends Error {
  override readonly name: string = 'DeadlineReached';
}

/** The reason with which every signal aborts when the client closes. */
export class ClientClosing extends Error {
  override readonly name: string = 'ClientClosing';
}

/** The signal of one call. Dispose of the scope when the call ends, or its timer and listeners leak. */
export class CallScope implements Disposable {
  readonly #controller = new AbortController();
  readonly #sources: readonly (AbortSignal | undefined)[];
  #endsAtMs: number;
  readonly #clock: Clock;
  #timer: Timer | undefined;
  readonly #onAbort = (reason: unknown): void => {
    this.#controller.abort(reason);
  };

  /** `timeoutMs` may be Infinity for no limit. */
  constructor(clock: Clock, timeoutMs: number, ...sources: readonly (AbortSignal | undefined)[]) {
    this.#sources = sources;
    this.#clock = clock;
    this.#endsAtMs = clock.monotonicMs() + timeoutMs;
    for (const source of sources) onAbort(source, this.#onAbort);
    if (timeoutMs !== Infinity) this.#arm();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Milliseconds left; Infinity without a limit, never negative. */
  get remainingMs(): number {
    return Math.max(0, this.#endsAtMs - this.#clock.monotonicMs());
  }

  /** Replaces the time limit with one that counts from now. */
  resetLimit(timeoutMs: number): void {
    this.#timer?.cancel();
    this.#endsAtMs = this.#clock.monotonicMs() + timeoutMs;
    this.#arm();
  }

  /** Removes the time limit. From now on only the source signals abort this one. */
  liftLimit(): void {
    this.#timer?.cancel();
  }

  abort(reason: Error): void {
    this.#controller.abort(reason);
  }

  #arm(): void {
    // A timer's delay is capped, so it may fire before the deadline.
    this.#timer = this.#clock.after(this.remainingMs, () => {
      if (this.remainingMs > 0) this.#arm();
      else this.#controller.abort(new DeadlineReached('deadline reached'));
    });
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel();
    for (const source of this.#sources) offAbort(source, this.#onAbort);
  }
}
