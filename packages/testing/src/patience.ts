/** Waits in virtual time. Time advances while the caller waits, up to the caller's limit. */
import { Actor, type EventTimer } from '@kv/member/testing';
import type { VirtualClock } from './clock/virtual-clock.js';
import { TestClusterError } from './errors.js';

/**
 * Advances time until the promise settles. Rejects with a `TestClusterError` with the code `timeout` after `withinMs`.
 */
export async function waitInTime<T>(
  clock: VirtualClock,
  promise: Promise<T>,
  withinMs: number,
  what: string,
): Promise<T> {
  let timer: EventTimer | undefined;
  const timeout = new Promise<never>((_resolve, reject) => {
    timer = clock.after(withinMs, new Actor('test'), () => {
      const problem = `${what} did not come within ${withinMs} ms of virtual time`;
      reject(
        new TestClusterError('timeout', problem, {
          remedy: 'give it more time, or look whether something is paused, cut off or down',
        }),
      );
    });
  });
  const release = clock.drive(() => true);
  try {
    return await Promise.race([promise, timeout]);
  } finally {
    release();
    timer?.cancel();
  }
}

/**
 * Advances time in steps of `stepMs` until `look` returns a value. Resolves with undefined if it has none after
 * `withinMs`.
 */
export async function pollInTime<T>(
  clock: VirtualClock,
  look: () => T | undefined,
  stepMs: number,
  withinMs: number,
): Promise<T | undefined> {
  const endMs = clock.nowMs + withinMs;
  await clock.settle();
  for (let found = look(); ; found = look()) {
    if (found !== undefined || clock.nowMs >= endMs) return found;
    await clock.advance(stepMs);
  }
}
