// Goal: numbers come back as they were, from exactly as many bytes as were announced. Method: any numbers and the edges.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { WireReader } from './reader.js';
import {
  halvesSize,
  lengthFieldSize,
  varint64Size,
  varintSize,
  WireType,
  writeHalves,
  writeLengthPrefix,
  writeVarint,
  writeVarint64,
} from './varint.js';

const counters = fc.oneof(
  fc.constantFrom(
    ...[7, 14, 21, 28, 31, 32, 35, 42, 49, 53].flatMap((bits) => [2 ** bits - 1, 2 ** bits]),
  ),
  fc.maxSafeNat(),
);
const identifiers = fc.oneof(
  fc.constantFrom(0n, 1n, -1n, 2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)),
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
);

/** What `write` put into the middle of a buffer; the bytes around it stay as they were. */
function written(size: number, write: (into: Uint8Array, at: number) => number): Uint8Array {
  const bytes = new Uint8Array(size + 2).fill(0xaa);
  expect(write(bytes, 1)).toBe(1 + size);
  expect([bytes[0], bytes[size + 1]]).toEqual([0xaa, 0xaa]);
  return bytes.subarray(1, 1 + size);
}

describe('varints', () => {
  it('of counters', async () => {
    await fc.assert(
      fc.property(counters, (value) => {
        fc.pre(Number.isSafeInteger(value));
        const bytes = written(varintSize(value), (into, at) => writeVarint(into, at, value));
        const reader = new WireReader(bytes);
        expect(reader.counter()).toBe(value);
        expect(reader.done).toBe(true);
      }),
    );
  });

  it('of identifiers, also given as halves', async () => {
    await fc.assert(
      fc.property(identifiers, (value) => {
        const bytes = written(varint64Size(value), (into, at) => writeVarint64(into, at, value));
        const reader = new WireReader(bytes);
        expect(reader.int64()).toBe(value);
        expect(reader.done).toBe(true);
        expect(new WireReader(bytes).uint64()).toBe(BigInt.asUintN(64, value));
        const { low, high } = reader;
        const again = written(halvesSize(low, high), (into, at) =>
          writeHalves(into, at, low, high),
        );
        expect(again).toEqual(bytes);
      }),
    );
  });

  it('are as short as can be, and ten bytes for a negative number', () => {
    expect([...written(2, (into, at) => writeVarint64(into, at, 300n))]).toEqual([172, 2]);
    const minusOne = written(10, (into, at) => writeVarint64(into, at, -1n));
    expect([...minusOne]).toEqual([...new Array<number>(9).fill(255), 1]);
  });
});

it('a field with a length has the size that was announced', () => {
  for (const [field, length] of [
    [1, 0],
    [15, 127],
    [16, 128],
    [1300, 20_000],
  ] as const) {
    const size = lengthFieldSize(field, length);
    const bytes = new Uint8Array(size);
    expect(writeLengthPrefix(bytes, 0, field, length)).toBe(size - length);
    const reader = new WireReader(bytes);
    expect(reader.next()).toBe(true);
    expect(reader.is(field, WireType.length)).toBe(true);
    expect([reader.to - reader.from, reader.done]).toEqual([length, true]);
  }
});
