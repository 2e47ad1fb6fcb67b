/**
 * The clock interface. A member reads the time and starts timers only through it, so that tests and the simulator can
 * control time.
 */
import { AlignedTimers } from './aligned-timers.js';

/** A handle to a running timer. */
export interface Timer {
  /** Stops the timer, so that its callback is not called again. It is safe to call this more than once. */
  cancel(): void;
}

export interface Clock {
  /**
   * Returns a monotonic time in milliseconds, with an arbitrary origin. A request's `deadlineMs` is on the same scale.
   */
  monotonicMs(): number;
  /**
   * Returns the wall-clock time in milliseconds since the Unix epoch. It can jump, so never use it to measure
   * durations.
   */
  wallMs(): number;
  /** Returns the total time that this thread's event loop has been idle, in milliseconds. */
  idleMs(): number;
  /** Blocks the thread for some tens of microseconds, so that the kernel runs another one that waits for the same core. */
  yieldCore(): void;
  /** Calls `callback` once, no earlier than `delayMs` from now. The timer does not keep the process alive. */
  after(delayMs: number, callback: () => void): Timer;
  /**
   * Calls `callback` every `periodMs`. The first period may be up to a quarter of a second shorter or longer, so that timers can share their
   * wake-ups. The timer does not keep the process alive.
   */
  every(periodMs: number, callback: () => void): Timer;
  /** Calls `callback` after the event loop has processed pending I/O, like `setImmediate`. */
  soon(callback: () => void): void;
}

/** Nothing notifies this cell, so a wait on it lasts until its timeout. */
const NEVER = new Int32Array(new SharedArrayBuffer(4));

const monotonicMs = (): number => performance.now();

/** Node runs a timer at once if its delay does not fit into 31 bits, which is 24.8 days. */
const TIMER_MS_MAX: number = 2 ** 31 - 1;

function after(delayMs: number, callback: () => void): Timer {
  if (delayMs > TIMER_MS_MAX) return inSteps(delayMs, callback);
  const timer = setTimeout(callback, delayMs).unref();
  return {
    cancel: () => {
      clearTimeout(timer);
    },
  };
}

/** Waits for longer than one of Node's timers can. With `repeats`, it begins again before each call. */
function inSteps(delayMs: number, callback: () => void, repeats = false): Timer {
  let timer: Timer;
  const wait = (leftMs: number): void => {
    timer = after(Math.min(leftMs, TIMER_MS_MAX), () => {
      if (leftMs > TIMER_MS_MAX) {
        wait(leftMs - TIMER_MS_MAX);
        return;
      }
      if (repeats) wait(delayMs);
      callback();
    });
  };
  wait(delayMs);
  return {
    cancel: () => {
      timer.cancel();
    },
  };
}

const aligned = new AlignedTimers({ monotonicMs, after });

/** The real clock, backed by Node's timers. */
export const systemClock: Clock = Object.freeze({
  monotonicMs,
  wallMs: () => Date.now(),
  idleMs: () => performance.nodeTiming.idleTime,
  yieldCore(): void {
    Atomics.wait(NEVER, 0, 0, 0.01);
  },
  after,
  every(periodMs: number, callback: () => void): Timer {
    if (periodMs > TIMER_MS_MAX) return inSteps(periodMs, callback, true);
    const shared = aligned.every(periodMs, callback);
    if (shared !== undefined) return shared;
    const timer = setInterval(callback, periodMs).unref();
    return {
      cancel: () => {
        clearInterval(timer);
      },
    };
  },
  soon(callback: () => void): void {
    setImmediate(callback);
  },
});
