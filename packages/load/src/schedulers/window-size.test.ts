/**
 * Goal: the window is as small as keeps the member busy, and no smaller. Method: a member that needs 25 µs for a write, and whose log takes
 * a fixed time to commit one, under a client that always has more to send.
 * Promise: fair
 */
import { expect, it } from 'vitest';
import {
  BULK_WINDOW_PROPOSALS_MIN,
  WINDOW_PROPOSALS_MAX,
  WINDOW_PROPOSALS_MIN,
  WindowSize,
} from './window-size.js';

const WRITES_PER_MS_MAX = 40;

/** `busyMax` is below 1 for a member that loses time which no window wins back. */
function saturatedMember(isBulkLoad = false, busyMax = 1) {
  const time = { nowMs: 0, idleMs: 0, readMs: 0 };
  const clock = { monotonicMs: () => time.nowMs, idleMs: () => time.idleMs };
  const size = new WindowSize(
    clock,
    () => time.readMs,
    () => isBulkLoad,
  );
  /**
   * Simulates one second of load, or `steps` times 10 ms. `spare` says whether the main thread idles or serves reads while it has no write to
   * work on.
   */
  return (commitMs: number, spare: 'idleMs' | 'readMs' = 'idleMs', steps = 100) => {
    let [window, busy] = [0, 0];
    for (let step = 0; step < steps; step++) {
      for (window = 1; !size.isReachedBy(window);) window++;
      busy = Math.min(busyMax, window / commitMs / WRITES_PER_MS_MAX);
      time.nowMs += 10;
      time[spare] += 10 * (1 - busy);
    }
    return { window, busy };
  };
}

it('is smallest where commits are quick, so that no queue forms in the log', () => {
  expect(saturatedMember()(2)).toEqual({ window: WINDOW_PROPOSALS_MIN, busy: 1 });
});

it('does not grow because the main thread waits for a core', () => {
  expect(saturatedMember(false, 0.85)(2).window).toBe(WINDOW_PROPOSALS_MIN);
});

it.each(['idleMs', 'readMs'] as const)('follows the time of a commit up and down (%s)', (spare) => {
  const run = saturatedMember();
  for (const commitMs of [100, 10, 50, 20, 100]) {
    const { window, busy } = run(commitMs, spare);
    expect(busy).toBeGreaterThan(0.75);
    expect(window).toBeLessThanOrEqual(commitMs * WRITES_PER_MS_MAX);
  }
});

it('hardly grows because of one stall of the disk', () => {
  const run = saturatedMember();
  run(2);
  expect(run(1000, 'idleMs', 4).window).toBeLessThan(1.25 * WINDOW_PROPOSALS_MIN);
});

it('allows large batches during a bulk load', () => {
  expect(saturatedMember(true)(2).window).toBe(BULK_WINDOW_PROPOSALS_MIN);
});

it('never exceeds its maximum', () => {
  expect(saturatedMember()(1000).window).toBe(WINDOW_PROPOSALS_MAX);
});
