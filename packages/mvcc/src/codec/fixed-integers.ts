/**
 * Reads and writes fixed-size big-endian integers at an offset: 32-bit numbers, counters up to 2^53 - 1, and 64-bit
 * identifiers.
 */

const TWO_TO32 = 0x1_0000_0000;

export function writeUint32(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value >>> 24;
  bytes[offset + 1] = value >>> 16;
  bytes[offset + 2] = value >>> 8;
  bytes[offset + 3] = value;
}

export function readUint32(bytes: Uint8Array, offset: number): number {
  return (
    (((bytes[offset] ?? 0) << 24) |
      ((bytes[offset + 1] ?? 0) << 16) |
      ((bytes[offset + 2] ?? 0) << 8) |
      (bytes[offset + 3] ?? 0)) >>>
    0
  );
}

/** Writes a non-negative safe integer as 8 bytes, big endian. */
export function writeUint53(bytes: Uint8Array, offset: number, value: number): void {
  writeUint32(bytes, offset, Math.floor(value / TWO_TO32));
  writeUint32(bytes, offset + 4, value >>> 0);
}

/** Reads 8 bytes, big endian. Above 2^53 - 1 the result is not exact: check with `Number.isSafeInteger`. */
export function readUint53(bytes: Uint8Array, offset: number): number {
  return readUint32(bytes, offset) * TWO_TO32 + readUint32(bytes, offset + 4);
}

/** Reads 8 bytes, big endian, as a signed identifier. */
export function readInt64(bytes: Uint8Array, offset: number): bigint {
  return BigInt.asIntN(
    64,
    (BigInt(readUint32(bytes, offset)) << 32n) | BigInt(readUint32(bytes, offset + 4)),
  );
}

/** Writes a signed identifier as 8 bytes, big endian. */
export function writeInt64(bytes: Uint8Array, offset: number, value: bigint): void {
  const unsigned = BigInt.asUintN(64, value);
  writeUint32(bytes, offset, Number(unsigned >> 32n));
  writeUint32(bytes, offset + 4, Number(unsigned & 0xffff_ffffn));
}
