// Tests that blocks never overlap, whatever their sizes and the order of allocations and releases, and that released
// memory is reused.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BlockPool, byteOf } from './block-pool.js';

/** Fills a block with a byte that identifies it, so that an overlap can be detected. */
function fill(pool: BlockPool, address: number, bytes: number, mark: number): void {
  pool.slab(address).bytes.fill(mark, byteOf(address), byteOf(address) + bytes);
}

function isFilled(pool: BlockPool, address: number, bytes: number, mark: number): boolean {
  const start = byteOf(address);
  return pool
    .slab(address)
    .bytes.subarray(start, start + bytes)
    .every((byte) => byte === mark);
}

describe('BlockPool', () => {
  it('gives out blocks that do not overlap', async () => {
    const size = fc.oneof(
      fc.integer({ min: 1, max: 600 }),
      fc.constantFrom(513, 8192, 131_072, 131_073, 2_000_000),
    );
    await fc.assert(
      fc.property(fc.array(fc.tuple(size, fc.nat(9)), { maxLength: 200 }), (steps) => {
        const pool = new BlockPool();
        const held = new Map<number, { readonly bytes: number; readonly mark: number }>();
        for (const [i, [bytes, choice]] of steps.entries()) {
          const address = pool.take(bytes);
          expect(address).toBeGreaterThan(0);
          expect(held.has(address)).toBe(false);
          const mark = (i % 250) + 1;
          fill(pool, address, bytes, mark);
          held.set(address, { bytes, mark });
          const [oldest] = held;
          if (choice > 4 || oldest === undefined) continue;
          const [released, was] = oldest;
          expect(isFilled(pool, released, was.bytes, was.mark)).toBe(true);
          pool.release(released);
          held.delete(released);
        }
        for (const [address, { bytes, mark }] of held) {
          expect(isFilled(pool, address, bytes, mark)).toBe(true);
        }
      }),
      { numRuns: 20 },
    );
  });

  it('takes little memory for a few blocks each of many sizes', () => {
    const pool = new BlockPool();
    for (let bytes = 8; bytes <= 512; bytes += 8) pool.take(bytes);
    expect(pool.byteLength).toBeLessThanOrEqual(1024 * 1024);
  });

  it('gives memory back when no block of it is used, for blocks of any size', () => {
    const pool = new BlockPool();
    const takeMany = (bytes: number): number[] =>
      Array.from({ length: 100_000 }, () => pool.take(bytes));
    const first = takeMany(72);
    const full = pool.byteLength;
    expect(full).toBeLessThan(100_000 * 72 * 1.2);
    for (const address of first) pool.release(address);
    expect(pool.byteLength).toBeLessThan(full / 4);
    for (const address of takeMany(80)) pool.release(address);
    expect(pool.byteLength).toBeLessThan(full / 4);
  });
});
