// Goal: a burst of writes is followed by one garbage collection, and a steady load by none. Method: a log that keeps one period, on a fake clock.
import { expect, it } from 'vitest';
import { FakeClock } from '../testing/time/fake-clock.js';
import { MemoryTrimmer } from './memory-trimmer.js';

const MIB = 1024 * 1024;

/** Takes the mebibytes that are written in each period, and returns the periods that end with a collection. */
async function collectionsOf(written: readonly number[]): Promise<number[]> {
  const clock = new FakeClock();
  const collections: number[] = [];
  let [period, oldBytes] = [0, 0];
  let youngBytes = 0;
  const trimmer = new MemoryTrimmer({
    clock,
    trim: () => {
      [oldBytes, youngBytes] = [youngBytes, 0];
    },
    logBytes: () => oldBytes + youngBytes,
    collectGarbage: () => collections.push(period),
  });
  trimmer.start();
  for (; period < written.length; period++) {
    youngBytes = (written[period] ?? 0) * MIB;
    await clock.advance(8000);
  }
  trimmer.close();
  return collections;
}

it('collects once after each burst', async () => {
  expect(await collectionsOf([10, 10, 0, 0, 0, 20, 1, 1, 1])).toEqual([2, 6]);
});

it('does not collect under a steady load, or for little garbage', async () => {
  expect(await collectionsOf([20, 20, 20, 20])).toEqual([]);
  expect(await collectionsOf([1, 2, 0, 0])).toEqual([]);
});
