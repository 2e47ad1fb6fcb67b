// Goal: the cache of recent records returns them unchanged, and its memory is bounded. Method: compare it with a list
// of all records.
import { runSeed } from '@kv/harness/campaign';
import { markLogBlock } from '@kv/wire';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RecentRecords } from './recent-records.js';

function read(recent: RecentRecords, seq: number): Uint8Array | undefined {
  return recent.read(seq, (bytes, start, end) => new Uint8Array(bytes.subarray(start, end)));
}

/** Returns a test record inside a larger buffer, as the buffer and the record's start and end. */
function recordOf(i: number, size: number) {
  const slab = new Uint8Array(size + 20).fill(255);
  return [slab.fill(i % 251, 10, size + 10), 10, size + 10] as const;
}

describe('recent records', () => {
  it('are all found until the bound, then the newest', async () => {
    console.log(`recent records: KV_SEED=${runSeed}`);
    await fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 1, max: 50 }), { minLength: 1 }),
        fc.integer({ min: 0, max: 300 }),
        fc.integer({ min: 1, max: 1000 }),
        (sizes, bytesMax, firstSeq) => {
          const recent = new RecentRecords(bytesMax);
          for (const [i, size] of sizes.entries()) {
            recent.add(firstSeq + i, ...recordOf(i, size));
            const found = read(recent, firstSeq + i);
            expect(found).toEqual(new Uint8Array(size).fill(i % 251));
          }
          const { count } = recent;
          for (const [i, size] of sizes.entries()) {
            const expected =
              i < sizes.length - count ? undefined : new Uint8Array(size).fill(i % 251);
            expect(read(recent, firstSeq + i)).toEqual(expected);
          }
          expect(count).toBeGreaterThan(0);
          expect(read(recent, firstSeq - 1)).toBeUndefined();
          expect(read(recent, firstSeq + sizes.length)).toBeUndefined();
          recent.clear();
          expect([recent.count, read(recent, firstSeq)]).toEqual([0, undefined]);
        },
      ),
      { seed: runSeed },
    );
  });

  it('take no more memory than the bound, but for one that is larger, and copy what they get', () => {
    const mebibyte = 1024 * 1024;
    const recent = new RecentRecords(mebibyte);
    recent.add(1, ...recordOf(1, 1000));
    for (let seq = 2; seq <= 5000; seq++) recent.add(seq, ...recordOf(seq, 1000));
    // The cache's blocks have 256 KiB, and each may leave almost the size of one record unused.
    expect(recent.count).toBeLessThanOrEqual(1048);
    expect(recent.count).toBeGreaterThan(3 * 262);
    recent.add(5001, ...recordOf(7, 2 * mebibyte));
    expect([recent.count, read(recent, 5001)?.length]).toEqual([1, 2 * mebibyte]);
    recent.add(5002, ...recordOf(8, 10));
    expect([recent.count, read(recent, 5002)?.length]).toEqual([1, 10]);
  });

  /** Returns a record with a head, the value and a lease, and adds it. */
  function addPut(recent: RecentRecords, seq: number, value: Uint8Array): Uint8Array {
    const slab = Buffer.concat([
      Buffer.alloc(5),
      Buffer.alloc(30, seq),
      value,
      Buffer.alloc(seq % 9, 1),
    ]);
    recent.add(seq, slab, 5, slab.length, value, 35);
    return new Uint8Array(slab.subarray(5));
  }

  it.each([
    { isInLog: true, bytes: 1024, isShared: true },
    { isInLog: true, bytes: 1023, isShared: false },
    { isInLog: false, bytes: 5000, isShared: false },
  ])('refer only to large values in the blocks of the log: %j', ({ isInLog, bytes, isShared }) => {
    const block = new Uint8Array(8000).fill(7);
    if (isInLog) markLogBlock(block);
    const recent = new RecentRecords(1024 * 1024);
    addPut(recent, 1, block.subarray(100, 100 + bytes));
    block.fill(8);
    expect(read(recent, 1)?.[30]).toBe(isShared ? 8 : 7);
  });

  it('are whole with shared values, and count the blocks of the log that they keep alive', async () => {
    const [logBlockBytes, bytesMax] = [8000, 100_000];
    const sizes = fc.array(fc.integer({ min: 0, max: 4000 }), {
      minLength: 1,
      maxLength: 200,
      size: 'max',
    });
    const property = fc.property(sizes, (valueSizes) => {
      const recent = new RecentRecords(bytesMax);
      let [block, used] = [new Uint8Array(0), 0];
      const added = valueSizes.map((size, i) => {
        if (used + size > block.length) {
          [block, used] = [new Uint8Array(logBlockBytes).map((_, at) => at * (i + 1)), 0];
          markLogBlock(block);
        }
        const record = addPut(recent, i + 1, block.subarray(used, (used += size)));
        if (size % 50 === 0) recent.dropUnused();
        return { record, logBlock: size >= 1024 ? block : undefined };
      });
      const dropped = added.length - recent.count;
      added.forEach(({ record }, i) => {
        const found = read(recent, i + 1);
        expect(found && Buffer.compare(found, record)).toBe(i < dropped ? undefined : 0);
      });
      const kept = new Set(added.slice(dropped).flatMap(({ logBlock }) => logBlock ?? []));
      expect(kept.size * logBlockBytes).toBeLessThan(bytesMax);
    });
    await fc.assert(property, { seed: runSeed, numRuns: 40 });
  });

  it('must be added in order', () => {
    const recent = new RecentRecords(100);
    recent.add(5, ...recordOf(1, 10));
    expect(() => {
      recent.add(7, ...recordOf(2, 10));
    }).toThrow('in order');
  });
});
