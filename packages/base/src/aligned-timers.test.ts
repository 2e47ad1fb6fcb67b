// Goal: periodic timers share their wake-ups, and keep their periods. Method: a fake of the one timer below them.
import { expect, it } from 'vitest';
import { AlignedTimers } from './aligned-timers.js';

function open() {
  let nowMs = 0;
  let pending: { atMs: number; callback: () => void } | undefined;
  const wakeUps: number[] = [];
  const timers = new AlignedTimers({
    monotonicMs: () => nowMs,
    after: (delayMs, callback) => {
      expect(delayMs).toBeGreaterThanOrEqual(0);
      pending = { atMs: nowMs + delayMs, callback };
      return { cancel: () => (pending = undefined) };
    },
  });
  /** Each wake-up comes `lateMs` after its time. */
  const runUntil = (endMs: number, lateMs = 0): void => {
    while (pending !== undefined && pending.atMs + lateMs <= endMs) {
      const { atMs, callback } = pending;
      pending = undefined;
      nowMs = atMs + lateMs;
      wakeUps.push(nowMs);
      callback();
    }
    nowMs = endMs;
  };
  const record = (periodMs: number): number[] => {
    const calls: number[] = [];
    timers.every(periodMs, () => calls.push(nowMs));
    return calls;
  };
  const work = (ms: number): void => {
    nowMs += ms;
  };
  return { timers, work, wakeUps, runUntil, record, isArmed: () => pending !== undefined };
}

it('wakes only for the fastest timer, whenever the others were started and however late each wake-up is', () => {
  const { wakeUps, runUntil, record } = open();
  const ticks = record(250);
  runUntil(37);
  const seconds = record(1000);
  runUntil(411);
  const slow = record(2500);
  runUntil(60_100, 3);
  expect([wakeUps.length, ticks.length, seconds.length, slow.length]).toEqual([240, 240, 60, 23]);
});

it('does not wake again for the rest of a millisecond', () => {
  const { wakeUps, runUntil, record } = open();
  const calls = record(100);
  runUntil(1000, -0.5);
  expect(calls).toEqual(wakeUps);
  expect(calls).toHaveLength(10);
});

it('makes up for no period after a stall, and leaves nearly a whole one before the next call', () => {
  const { runUntil, record } = open();
  const calls = record(5000);
  runUntil(24_740, 19_740);
  runUntil(30_000);
  expect(calls).toEqual([24_740, 29_500]);
});

it('does not call a timer that an earlier one of the same wake-up has cancelled, and stops when none is left', () => {
  const { timers, runUntil, isArmed } = open();
  const first = timers.every(100, () => {
    first?.cancel();
    second?.cancel();
  });
  const second = timers.every(100, () => expect.fail('it was cancelled'));
  runUntil(1000);
  expect(isArmed()).toBe(false);
});

it('runs again at once after a callback that outlasted the period', () => {
  const { timers, work, wakeUps, runUntil } = open();
  timers.every(100, () => {
    work(130);
  });
  runUntil(250);
  expect(wakeUps).toEqual([100, 230]);
});

it('continues after a callback has thrown', () => {
  const { timers, runUntil, record } = open();
  const failing = timers.every(100, () => {
    failing?.cancel();
    throw new Error('once');
  });
  const calls = record(100);
  expect(() => {
    runUntil(100);
  }).toThrow('once');
  runUntil(200);
  expect(calls).toEqual([100, 200]);
});

it('leaves other periods to the caller', () => {
  const { timers } = open();
  expect([0, 50, 330].map((ms) => timers.every(ms, () => undefined))).toEqual(
    Array(3).fill(undefined),
  );
});
