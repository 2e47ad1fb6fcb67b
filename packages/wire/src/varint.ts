/**
 * Varints and lengths of protobuf, written into a buffer whose size was computed before: no growth and no copies.
 *
 * A 64-bit number is a bigint, a safe integer, or two unsigned halves of 32 bits: the halves pass identifiers on without making
 * a bigint of them.
 */

const TWO_TO32 = 0x1_0000_0000;
const scratch = new DataView(new ArrayBuffer(8));

/** Kinds of values: the lower three bits of a tag. */
export const WireType = {
  varint: 0,
  fixed64: 1,
  length: 2,
  startGroup: 3,
  endGroup: 4,
  fixed32: 5,
} as const;

/** Bytes of `value`, a non-negative safe integer. */
export function varintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  if (value < 0x1000_0000) return 4;
  let size = 5;
  for (let rest = value / 0x8_0000_0000; rest >= 1; rest /= 0x80) size++;
  return size;
}

/** Writes `value`, a non-negative safe integer; returns the offset after it. */
export function writeVarint(into: Uint8Array, at: number, value: number): number {
  if (value >= TWO_TO32) return writeHalves(into, at, value >>> 0, Math.floor(value / TWO_TO32));
  let rest = value;
  while (rest >= 0x80) {
    into[at++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  into[at++] = rest;
  return at;
}

/** Bytes of a 64-bit number: a negative one takes ten, as protobuf sign-extends it. */
export function varint64Size(value: bigint): number {
  scratch.setBigInt64(0, value);
  return halvesSize(scratch.getUint32(4), scratch.getUint32(0));
}

/** Writes the low 64 bits of `value`; returns the offset after them. */
export function writeVarint64(into: Uint8Array, at: number, value: bigint): number {
  scratch.setBigInt64(0, value);
  return writeHalves(into, at, scratch.getUint32(4), scratch.getUint32(0));
}

/** Bytes of a 64-bit number given as two unsigned halves. */
export function halvesSize(low: number, high: number): number {
  if (high === 0) return varintSize(low);
  return varintSize(high * 16 + (low >>> 28)) + 4;
}

/** Writes a 64-bit number given as two unsigned halves; returns the offset after it. */
export function writeHalves(into: Uint8Array, at: number, low: number, high: number): number {
  let restLow = low;
  let restHigh = high;
  while (restHigh !== 0) {
    into[at++] = (restLow & 0x7f) | 0x80;
    restLow = ((restLow >>> 7) | (restHigh << 25)) >>> 0;
    restHigh >>>= 7;
  }
  while (restLow >= 0x80) {
    into[at++] = (restLow & 0x7f) | 0x80;
    restLow >>>= 7;
  }
  into[at++] = restLow;
  return at;
}

/** The tag of a field. */
export function tagOf(field: number, wireType: number): number {
  return field * 8 + wireType;
}

/** Bytes of a field with a body of `length`: tag, length, body. */
export function lengthFieldSize(field: number, length: number): number {
  return varintSize(tagOf(field, WireType.length)) + varintSize(length) + length;
}

/** Writes tag and length of a field; its body follows at the offset returned. */
export function writeLengthPrefix(
  into: Uint8Array,
  at: number,
  field: number,
  length: number,
): number {
  return writeVarint(into, writeVarint(into, at, tagOf(field, WireType.length)), length);
}
