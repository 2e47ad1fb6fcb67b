/** Checks the real clock with delays that do not fit into one of Node's timers. The fake timers overflow as Node's do. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { systemClock } from './clock.js';

const MONTH_MS = 720 * 3_600_000;

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

it.each([2 ** 31 - 1, 2 ** 31, MONTH_MS, 12 * MONTH_MS + 1])(
  'keeps a delay and a period of %i ms',
  (ms) => {
    const calls = { after: 0, every: 0 };
    systemClock.after(ms, () => calls.after++);
    const timer = systemClock.every(ms, () => {
      if (++calls.every === 3) timer.cancel();
    });
    vi.advanceTimersByTime(ms - 1);
    expect(calls).toEqual({ after: 0, every: 0 });
    vi.advanceTimersByTime(1);
    expect(calls).toEqual({ after: 1, every: 1 });
    vi.advanceTimersByTime(5 * ms);
    expect(calls).toEqual({ after: 1, every: 3 });
  },
);

it('cancels a long delay after its first step', () => {
  const timer = systemClock.after(2 * MONTH_MS, () => expect.unreachable());
  vi.advanceTimersByTime(MONTH_MS);
  timer.cancel();
  expect(vi.getTimerCount()).toBe(0);
});
