/** Waits, and repeats failed operations, on the clock port. */
import type { Clock } from './clock.js';

/** Resolves after `ms`. Like every timer of a `Clock`, it does not keep the process alive. */
export function sleep(clock: Pick<Clock, 'after'>, ms: number): Promise<void> {
  return new Promise((resolve) => {
    clock.after(ms, resolve);
  });
}

/**
 * Calls `attempt` until it succeeds, and returns its result. Attempts are counted from 1.
 *
 * `failed` is the caller's policy. It throws to give up. Otherwise the next attempt begins when its promise resolves, which is usually
 * one from `sleep`, or at once if it returns none.
 */
export async function retry<T>(
  attempt: (count: number) => T | Promise<T>,
  failed: (error: unknown, count: number) => void | Promise<void>,
): Promise<T> {
  for (let count = 1; ; count++) {
    try {
      return await attempt(count);
    } catch (error) {
      await failed(error, count);
    }
  }
}
