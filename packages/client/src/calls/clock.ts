/** The client's clock. It is a port, so that tests and `@kv/testing` can control time. */
import { platform } from './platform.js';

/** A pending callback of a `Clock`. */
export interface Timer {
  /** Cancels the callback. It does nothing if the timer has already fired or been cancelled. */
  cancel(): void;
}

/** The source of time for a client. Pass your own as the option `clock` to control time in tests. */
export interface Clock {
  /** Returns milliseconds since an arbitrary origin. Unlike the wall clock, the value never decreases. */
  monotonicMs(): number;
  /**
   * Calls `callback` once, after at least `delayMs` milliseconds. Delays are capped at 2^31-1. The timer may keep the
   * process alive until it fires, but should not if `isBackground` is true.
   */
  after(delayMs: number, callback: () => void, isBackground?: boolean): Timer;
  /** Returns milliseconds since 1970, for times that are shared with other machines. Default `Date.now`. */
  wallMs?(): number;
  /** Calls `callback` once, after the other work of this event-loop iteration. Default `setImmediate`, or `queueMicrotask` in a browser. */
  soon?(callback: () => void): void;
}

/** The clock that the parts of a client use. It has every method, so they run the same code whichever clock the caller has passed. */
export type CompleteClock = Required<Clock>;

/** Largest delay of `setTimeout`; a longer one would fire at once. */
export const DELAY_MS_MAX: number = 2 ** 31 - 1;

/** The clock of the machine. In Node, it keeps real time also while a test fakes the global timers. */
export const systemClock: CompleteClock = {
  ...platform.clock,
  after: (delayMs, callback, isBackground) =>
    platform.clock.after(
      Math.min(DELAY_MS_MAX, Math.max(0, Math.ceil(delayMs))),
      callback,
      isBackground,
    ),
};

/** Takes the methods that `clock` lacks from the clock of the machine. */
export function completed(clock: Clock): CompleteClock {
  return {
    monotonicMs: () => clock.monotonicMs(),
    after: (delayMs, callback, isBackground) => clock.after(delayMs, callback, isBackground),
    wallMs: clock.wallMs?.bind(clock) ?? systemClock.wallMs,
    soon: clock.soon?.bind(clock) ?? systemClock.soon,
  };
}

/** Waits, or rejects with the signal's reason. */
export function pause(delayMs: number, signal: AbortSignal, clock: Clock): Promise<void> {
  if (delayMs <= 0) return Promise.resolve();
  return new Promise((resolve, reject) => {
    const stop = (): void => {
      timer.cancel();
      reject(signal.reason as Error);
    };
    const timer = clock.after(delayMs, () => {
      signal.removeEventListener('abort', stop);
      resolve();
    });
    if (signal.aborted) stop();
    else signal.addEventListener('abort', stop, { once: true });
  });
}
