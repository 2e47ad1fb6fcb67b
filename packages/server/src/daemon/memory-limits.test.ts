/** Tests the size of the clients' budget, which memory limit counts as the nearer one, and how the heap's limit is determined. */
import { expect, it } from 'vitest';
import { budgetBytes, heapLimit, nearestLimit } from './memory-limits.js';

const MIB = 1024 * 1024;

it.each([
  { heap: 96, process: 16_384, budget: 24 },
  { heap: 256, process: 16_384, budget: 64 },
  { heap: 4096, process: 16_384, budget: 1984 },
  { heap: 4096, process: 512, budget: 128 },
])('a heap of $heap MiB in a process of $process MiB gives $budget MiB', (sizes) => {
  expect(budgetBytes(sizes.heap * MIB, sizes.process * MIB)).toBe(sizes.budget * MIB);
});

it('the heap is the bound of a process with many objects, the container that of one with many keys', () => {
  const limits = { heapLimitBytes: 1000 * MIB, processLimitBytes: 2000 * MIB };
  expect(nearestLimit({ ...limits, heapBytes: 900 * MIB, externalBytes: 100 * MIB })).toEqual({
    of: 'heap',
    usedBytes: 900 * MIB,
    limitBytes: 1000 * MIB,
    process: { usedBytes: 1064 * MIB, limitBytes: 2000 * MIB },
  });
  expect(nearestLimit({ ...limits, heapBytes: 36 * MIB, externalBytes: 1600 * MIB })).toEqual({
    of: 'process',
    usedBytes: 1700 * MIB,
    limitBytes: 2000 * MIB,
  });
});

it('the heap may be as large as Node was told, or as V8 has chosen without the part for young objects', () => {
  expect(heapLimit('--trace-gc --max_old_space_size=512', 608 * MIB)).toBe(512 * MIB);
  expect(heapLimit('', 4192 * MIB)).toBe(4096 * MIB);
  expect(heapLimit('', 100 * MIB)).toBe(50 * MIB);
});
