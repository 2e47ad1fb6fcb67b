/** Tests the order of Node's event loop after a stall: first the timers that are due, then the sockets, then what `soon` has scheduled. */
import { expect, it, vi } from 'vitest';
import type { Clock } from '@kv/base';
import { afterReading, watchSilence } from './timeouts.js';

function stallingClock(): { clock: Clock; stall: (ms: number, read?: () => void) => void } {
  let nowMs = 0;
  const timers = new Set<{ readonly dueMs: number; readonly callback: () => void }>();
  const soon: (() => void)[] = [];
  const clock: Clock = {
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
    idleMs: () => 0,
    yieldCore: () => undefined,
    every: () => expect.unreachable(),
    soon: (callback) => soon.push(callback),
    after: (delayMs, callback) => {
      const timer = { dueMs: nowMs + delayMs, callback };
      timers.add(timer);
      return { cancel: () => timers.delete(timer) };
    },
  };
  const stall = (ms: number, read?: () => void): void => {
    nowMs += ms;
    for (const timer of [...timers].filter(({ dueMs }) => dueMs <= nowMs)) {
      timers.delete(timer);
      timer.callback();
    }
    read?.();
    for (const callback of soon.splice(0)) callback();
  };
  return { clock, stall };
}

it('does not time out a request whose response has arrived during the stall', () => {
  const { clock, stall } = stallingClock();
  const [answered, unanswered] = [vi.fn(), vi.fn()];
  const timer = afterReading(clock, 1000, answered);
  afterReading(clock, 1000, unanswered);
  stall(3000, () => {
    timer.cancel();
  });
  expect(answered).not.toHaveBeenCalled();
  expect(unanswered).toHaveBeenCalledOnce();
});

it('does not take a stream for silent whose data have arrived during the stall', () => {
  const { clock, stall } = stallingClock();
  const silent = vi.fn();
  const { heard } = watchSilence(clock, 5000, silent);
  stall(20_000, heard);
  stall(4999);
  expect(silent).not.toHaveBeenCalled();
  stall(1);
  expect(silent).toHaveBeenCalledOnce();
});
