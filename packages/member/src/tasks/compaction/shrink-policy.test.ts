// Goal: a file shrinks when its space is no longer needed, and not in a cycle. Method: courses of the used size, in a file that grows with it.
import { expect, it } from 'vitest';
import { ShrinkPolicy } from './shrink-policy.js';

const MIB = 1024 * 1024;
const [HOUR, DAY] = [3600, 86_400];

/** Returns the second and the new size of each shrinking in two days. Sizes are in MiB, and the file never gets below `floor`. */
function shrinkings(file: number, usedAt: (second: number) => number, floor = 0): number[][] {
  const policy = new ShrinkPolicy();
  const found: number[][] = [];
  for (let second = 0; second < 2 * DAY; second += second < 600 ? 1 : 10) {
    const [used, nowMs] = [usedAt(second), second * 1000];
    file = Math.max(file, used);
    const spare = policy.observe({
      nowMs,
      fileBytes: file * MIB,
      usedBytes: used * MIB,
      isCompacting: false,
    });
    if (spare === undefined) continue;
    file = Math.max(floor, used + spare / MIB);
    policy.finished(nowMs, (file - used) * MIB - spare);
    found.push([second, Math.round(file)]);
  }
  return found;
}

const sawtooth = (low: number, high: number, period: number) => (second: number) =>
  low + ((high - low) * (second % period)) / period;

it.each([
  [90, 2],
  [400, 240],
  [700, DAY + HOUR],
])('shrinks 1000 MiB to %i after %i seconds', (used, second) => {
  expect(shrinkings(1000, () => used)).toEqual([[second, used]]);
});

it.each([
  ["Kubernetes' compactions", sawtooth(510, 1000, 300)],
  ['a daily retention', sawtooth(510, 1000, DAY)],
  ['an hourly compaction of all history', sawtooth(150, 1000, HOUR)],
  ['little free space', () => 850],
])('leaves the file alone with %s', (_name, usedAt) => {
  expect(shrinkings(1000, usedAt)).toEqual([]);
});

it('leaves a small file alone', () => {
  expect(shrinkings(8, () => 0.1)).toEqual([]);
});

it('keeps room for the cycle that goes on after a peak', () => {
  expect(shrinkings(1000, sawtooth(150, 300, 300))).toEqual([[300, 300]]);
});

it('seldom repeats an attempt that has returned nothing', () => {
  expect(shrinkings(1000, () => 10, 1000)).toHaveLength(8);
});

it('waits for a running compaction, but not for long', () => {
  const policy = new ShrinkPolicy();
  const at = (nowMs: number) =>
    policy.observe({ nowMs, fileBytes: 100 * MIB, usedBytes: MIB, isCompacting: true });
  expect([0, 9000, 10_000].map(at)).toEqual([undefined, undefined, 0]);
});
