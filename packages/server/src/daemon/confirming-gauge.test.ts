/** Tests that garbage never counts as full memory, and that live data does. The heap is simulated. */
import { expect, it } from 'vitest';
import { confirmingGauge } from './confirming-gauge.js';

/** A heap with a limit of 100 bytes. A collection finishes only when `finish` is called, and frees its garbage one tick later. */
function simulate() {
  const heap = { live: 10, garbage: 0, collections: 0, provoked: 0 };
  const gauge = confirmingGauge({
    read: () => ({ of: 'process', usedBytes: heap.live + heap.garbage, limitBytes: 100 }),
    collectionCount: () => heap.collections,
    provokeCollection: () => {
      heap.provoked += 1;
    },
  });
  const ticks = (count: number): number[] => Array.from({ length: count }, () => gauge().usedBytes);
  const finish = (): number[] => {
    heap.collections += 1;
    const first = ticks(1);
    heap.garbage = 0;
    return [...first, ...ticks(2)];
  };
  ticks(1);
  return { heap, ticks, finish };
}

it('does not report garbage, however long the collection takes', () => {
  const { heap, ticks, finish } = simulate();
  heap.garbage = 200;
  expect(Math.max(...ticks(100), ...finish())).toBe(10);
  expect(heap.provoked).toBeGreaterThan(0);
});

it('reports live data after a collection, and notices when it has been freed', () => {
  const { heap, ticks, finish } = simulate();
  heap.live = 90;
  expect(ticks(1)).toEqual([10]);
  expect(finish().at(-1)).toBe(90);
  Object.assign(heap, { live: 20, garbage: 70, provoked: 0 });
  expect(ticks(60).at(-1)).toBe(90);
  expect(heap.provoked).toBe(1);
  expect(finish().at(-1)).toBe(20);
});

it('reports an unconfirmed first reading as almost full, and a certain one at once', () => {
  let usedBytes = 85;
  const gauge = confirmingGauge({
    read: () => ({ of: 'process', usedBytes, limitBytes: 100 }),
    collectionCount: () => 0,
    provokeCollection: () => undefined,
    isCertain: (use) => use.usedBytes > 90,
  });
  expect(gauge().usedBytes).toBe(80);
  usedBytes = 91;
  expect(gauge().usedBytes).toBe(91);
});
