/** Goal: no single wrong clock makes the time between two runs seem longer than it was. */
import { expect, it } from 'vitest';
import { elapsedMs } from './lease-times.js';

it.each([
  ['both clocks agree', 10_300, 5_300, 300],
  ['the wall clock was set forward', 99_000, 5_300, 300],
  ['the wall clock was set back', 1_000, 5_300, 0],
  ['the machine has rebooted', 99_000, 2_000, 2_000],
  ['the directory is on another machine', 10_300, 99_000, 300],
])('counts the time between two runs if %s', (_case, wallMs, machineMs, expected) => {
  expect(elapsedMs({ wallMs: 10_000, machineMs: 5_000 }, { wallMs, machineMs })).toBe(expected);
});
