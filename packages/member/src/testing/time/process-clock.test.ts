/**
 * Goal: a process's timers follow its machine's clock, and do not fire while the process is paused. Method: record
 * which callback runs at which simulated time.
 */
import { expect, test } from 'vitest';
import { Actor } from './actor.js';
import { EventQueue } from './event-queue.js';
import { MachineClock } from './machine-clock.js';
import { ProcessClock } from './process-clock.js';

const START_MS = 5000;

function bench(rate = 1) {
  const events = new EventQueue();
  const machine = new MachineClock(events, { rate, originMs: START_MS, wallStartMs: 0 });
  const clock = new ProcessClock(events, new Actor('process'), machine);
  const lines: string[] = [];
  const note = (what: string) => () => {
    lines.push(`${events.nowMs} ${what}`);
  };
  const pass = (untilMs: number): void => {
    while ((events.next?.dueMs ?? Infinity) <= untilMs) events.runNext();
    events.passTo(untilMs);
    while (events.hasTurns) events.runTurns();
  };
  return { machine, clock, lines, note, pass };
}

test('a clock that runs ahead ends its waits early, and the wall clock does not follow it', () => {
  const { clock, lines, note, pass } = bench(2);
  clock.after(10, note('timer'));
  clock.every(8, note('interval'));
  pass(10);
  expect(lines).toEqual(['4 interval', '5 timer', '8 interval']);
  expect(clock.monotonicMs()).toBe(START_MS + 20);
  expect(clock.wallMs()).toBe(10);
});

test('the wall clock jumps, and stands still on a machine without a battery', () => {
  const { machine, clock, pass } = bench();
  machine.jump(-100);
  pass(30);
  expect(clock.wallMs()).toBe(-70);
  machine.freezeWall();
  pass(50);
  expect(clock.wallMs()).toBe(-70);
  expect(clock.monotonicMs()).toBe(START_MS + 50);
});

test('after a pause an interval comes once, and then as before', () => {
  const { clock, lines, note, pass } = bench();
  clock.every(10, note('interval'));
  clock.actor.pause();
  pass(35);
  expect(lines).toEqual([]);
  clock.actor.resume();
  pass(35);
  expect(lines).toEqual(['35 interval']);
  pass(50);
  expect(lines).toEqual(['35 interval', '40 interval', '50 interval']);
});

test('what is cancelled during a pause does not happen after it', () => {
  const { clock, lines, note, pass } = bench();
  const timer = clock.after(10, note('timer'));
  const interval = clock.every(10, note('interval'));
  clock.actor.pause();
  pass(20);
  expect(clock.pendingTimers).toBe(1);
  timer.cancel();
  interval.cancel();
  clock.actor.resume();
  pass(50);
  expect(lines).toEqual([]);
  expect(clock.pendingTimers).toBe(0);
});
