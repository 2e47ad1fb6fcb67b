// Goal: varints are read back as they were written, and damaged bytes set `failed` instead of throwing. Method: random
// and boundary values.
import { varintSize, writeVarint } from '@kv/wire';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { VarintReader } from './head-numbers.js';

const counters = fc.oneof(
  fc.constantFrom(0, 1, 127, 128, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1),
  fc.constantFrom(2 ** 14, 2 ** 21, 2 ** 28 - 1, 2 ** 28),
  fc.maxSafeNat(),
);

function decode(bytes: Uint8Array): VarintReader & { readonly value: number } {
  const reader = new VarintReader();
  reader.reset(bytes, 0, bytes.length);
  return Object.assign(reader, { value: reader.read() });
}

it('round-trips every counter', async () => {
  await fc.assert(
    fc.property(counters, (value) => {
      const bytes = new Uint8Array(varintSize(value));
      const size = writeVarint(bytes, 0, value);
      const read = decode(bytes);
      expect([read.value, read.failed, read.offset]).toEqual([value, false, size]);
    }),
  );
});

it.each([
  ['nothing', []],
  ['a varint cut short', [128, 128]],
  ['more than 53 bits', [255, 255, 255, 255, 255, 255, 255, 255, 1]],
  ['an endless varint', new Array<number>(20).fill(128)],
])('fails on %s', (_name, bytes) => {
  expect(decode(Uint8Array.from(bytes)).failed).toBe(true);
});
