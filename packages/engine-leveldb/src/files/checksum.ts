/** The checksum of LevelDB's files. */
import { crc32c } from '@kv/wire/crc32c';

const MASK = 0xa282_ead8;

/** Whether the bytes from `start` to `end` have the checksum that is stored at `storedAt`. LevelDB rotates a CRC-32C and adds a constant to it. */
export function hasChecksum(file: Buffer, start: number, end: number, storedAt: number): boolean {
  const sum = crc32c(file, start, end);
  return (((sum >>> 15) | (sum << 17)) + MASK) >>> 0 === file.readUInt32LE(storedAt);
}
