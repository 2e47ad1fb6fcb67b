// Goal: 64-bit numbers survive a round trip, at and around every boundary. Method: write and read them.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readInt64, readUint53, writeInt64, writeUint53 } from './fixed-integers.js';

const counters = fc.oneof(
  fc.constantFrom(0, 1, 127, 128, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1),
  fc.maxSafeNat(),
);
const identifiers = fc.oneof(
  fc.constantFrom(0n, 1n, -1n, 2n ** 53n + 1n, 2n ** 60n + 1n, 2n ** 63n - 1n, -(2n ** 63n)),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
);

describe('fixed integers', () => {
  it('round-trip', async () => {
    const bytes = new Uint8Array(8);
    await fc.assert(
      fc.property(counters, identifiers, (counter, identifier) => {
        writeUint53(bytes, 0, counter);
        expect(readUint53(bytes, 0)).toBe(counter);
        writeInt64(bytes, 0, identifier);
        expect(readInt64(bytes, 0)).toBe(identifier);
      }),
    );
  });
});
