// Goal: dead buffers do not pile up in a quiet member, and collecting them takes little of its time.
import { expect, it } from 'vitest';
import { OldBuffers } from './old-buffers.js';

const MIB = 1024 * 1024;

/** Returns the seconds at which a collection is due, if each frees all garbage. */
function collections(heapMiB: number, liveMiB: number, garbageMiBPerSecond: number): number[] {
  const buffers = new OldBuffers();
  buffers.collected(0, heapMiB * MIB);
  const due = [0];
  for (let second = 0; second <= 250; second++) {
    const garbageMiB = (second - (due.at(-1) ?? 0)) * garbageMiBPerSecond;
    if (!buffers.take(1000 * second, (liveMiB + garbageMiB) * MIB)) continue;
    due.push(second);
    buffers.collected(1000 * second, heapMiB * MIB);
  }
  return due.slice(1);
}

it('collects for each 10 MiB of new buffers in a small member, and never if there are none', () => {
  expect(collections(30, 15, 0.125)).toEqual([80, 161, 242]);
  expect(collections(30, 15, 0)).toEqual([]);
});

it('lets the garbage grow with the live memory', () => {
  expect(collections(30, 970, 1)).toEqual([200]);
});

it('pauses between collections, and longer for a larger heap', () => {
  expect(collections(30, 15, 100).slice(0, 3)).toEqual([15, 30, 45]);
  expect(collections(300, 15, 100)).toEqual([120, 240]);
});
