// Goal: the cache of recent records returns them unchanged, and its memory is bounded. Method: compare it with a list
// of all records.
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RecentRecords } from './recent-records.js';

function read(recent: RecentRecords, seq: number): Uint8Array | undefined {
  return recent.read(seq, (bytes, start, end) => new Uint8Array(bytes.subarray(start, end)));
}

/** Returns a test record inside a larger buffer, as the buffer and the record's start and end. */
function recordOf(i: number, size: number): readonly [Uint8Array, number, number] {
  const slab = new Uint8Array(size + 20).fill(255);
  return [slab.fill(i % 251, 10, size + 10), 10, size + 10];
}

describe('recent records', () => {
  it('are all found until the bound, then the newest', () => {
    const seed = Number(process.env['SEED'] ?? process.env['KV_RUN_SEED']);
    console.log(`recent records: SEED=${seed}`);
    fc.assert(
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
      { seed },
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

  it('must be added in order', () => {
    const recent = new RecentRecords(100);
    recent.add(5, ...recordOf(1, 10));
    expect(() => {
      recent.add(7, ...recordOf(2, 10));
    }).toThrow('in order');
  });
});
