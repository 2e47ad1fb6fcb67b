// Tests that a steady load of records of any size stops allocating shared memory, and that no block is used twice at a time.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { RecordBlock } from './record-block.js';
import { SpareBlocks } from './spare-blocks.js';

const MIB = 1024 * 1024;

it('serves a thousand large values with the blocks that are in use at one time', () => {
  const spare = new SpareBlocks(24 * MIB);
  const seen = new Set<RecordBlock>();
  const inUse: RecordBlock[] = [];
  for (let n = 0; n < 1000; n++) {
    const block = spare.take(600_000 + 400 * n);
    seen.add(block);
    if (inUse.push(block) > 8) spare.give(inUse.shift() as RecordBlock);
  }
  expect(seen.size).toBe(9);
});

it('keeps no more than its limit, and no block of a size that it never asks for', () => {
  const spare = new SpareBlocks(3 * MIB);
  const blocks = [MIB, MIB, MIB, MIB, 2.5 * MIB].map((bytes) => spare.take(bytes));
  for (const block of blocks) spare.give(block);
  const taken = Array.from({ length: 4 }, () => blocks.indexOf(spare.take(MIB)));
  expect(taken).toEqual([3, 2, 1, -1]);
});

it('hands out only empty blocks that have room and that nobody else holds', async () => {
  const steps = fc.array(fc.option(fc.integer({ min: 1, max: 3 * MIB })), { maxLength: 30 });
  const value = new Uint8Array(3 * MIB);
  await fc.assert(
    fc.property(steps, (sizes) => {
      const spare = new SpareBlocks(3 * MIB);
      const inUse: RecordBlock[] = [];
      for (const bytes of sizes) {
        if (bytes === null) {
          for (const block of inUse.splice(0, 2)) spare.give(block);
          continue;
        }
        const block = spare.take(bytes);
        expect([inUse.includes(block), block.count]).toEqual([false, 0]);
        expect(block.add(1, new Uint8Array(0), value.subarray(0, bytes))).toBe(true);
        inUse.push(block);
      }
    }),
    { numRuns: 30 },
  );
});
