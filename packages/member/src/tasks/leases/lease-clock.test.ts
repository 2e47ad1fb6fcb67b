/** Checks which time counts for leases. */
import { beforeEach, expect, it } from 'vitest';
import { LeaseClock } from './lease-clock.js';

let nowMs: number;
let clock: LeaseClock;

beforeEach(() => {
  nowMs = 0;
  clock = new LeaseClock({
    monotonicMs: () => nowMs,
    blockedMs: () => 0,
    periodMs: 500,
    graceMs: 300,
  });
});

function pass(ms: number): number {
  nowMs += ms;
  return clock.nowMs();
}

it('leaves out most of the time in which the main thread did not run', () => {
  expect([pass(500), pass(60_000), pass(500)]).toEqual([500, 1300, 1800]);
});

it('runs while renewals are confirmed, even if some always wait', () => {
  const waits = [1, 2, 3, 4].map(() => clock.wait('confirmation'));
  for (const end of waits) {
    pass(250);
    end(true);
  }
  expect(pass(500)).toBe(1500);
});

it('stops while a renewal waits for the log, although others are confirmed', () => {
  const end = clock.wait('checkpoint');
  for (let n = 0; n < 10; n++) {
    pass(250);
    clock.wait('confirmation')(true);
  }
  end(true);
  expect(pass(500)).toBe(800);
});
