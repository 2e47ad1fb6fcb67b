/** Goal: a simulated process is slowed down by its work and its stalls, and by nothing else. */
import { expect, it } from 'vitest';
import { Actor } from './actor.js';
import { EventQueue } from './event-queue.js';
import { MainThread } from './main-thread.js';
import { ProcessClock } from './process-clock.js';

function openProcess() {
  const events = new EventQueue();
  const thread = new MainThread(events, { eventMs: 2, readingMs: 1 });
  const clock = new ProcessClock(events, new Actor('process', thread));
  const ran: [string, number][] = [];
  const at = (ms: number, name: string) =>
    clock.after(ms, () => ran.push([name, clock.monotonicMs()]));
  const run = (between = (): unknown => undefined): void => {
    for (let n = 0; n < 100 && events.next !== undefined; n++) {
      events.runNext();
      between();
    }
  };
  return { thread, clock, ran, at, run };
}

it('makes events wait in their order, and counts only the time between them as idle', () => {
  const { clock, ran, at, run } = openProcess();
  at(10, 'a');
  at(11, 'b');
  at(11, 'cancelled').cancel();
  at(100, 'c');
  run();
  expect(ran).toEqual([
    ['a', 13],
    ['b', 16],
    ['c', 103],
  ]);
  expect(clock.idleMs()).toBe(94);
});

it('runs each event after one stall', () => {
  const { thread, ran, at, run } = openProcess();
  thread.stallMs = () => 500;
  at(0, 'a');
  at(0, 'b');
  run();
  expect(ran).toEqual([
    ['a', 503],
    ['b', 1006],
  ]);
});

it('goes on while an observer reads its clock after every step', () => {
  const { clock, ran, at, run } = openProcess();
  for (const name of ['a', 'b', 'c']) at(10, name);
  run(() => clock.monotonicMs());
  expect(ran.map(([name]) => name)).toEqual(['a', 'b', 'c']);
});
