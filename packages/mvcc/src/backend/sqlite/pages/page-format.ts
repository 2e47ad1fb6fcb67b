/**
 * SQLite's encoding of numbers in pages, and its rule for splitting a payload that is too large for one page. See
 * https://sqlite.org/fileformat2.html.
 */
import { varintSize } from '@kv/wire';

/** The size of a page number in bytes. */
export const POINTER_BYTES = 4;

/**
 * How many bytes of a payload are stored in the leaf page. The rest goes to overflow pages, which SQLite fills
 * completely if it can.
 */
export function localBytes(payloadBytes: number, pageBytes: number): number {
  if (payloadBytes <= pageBytes - 35) return payloadBytes;
  const least = Math.floor(((pageBytes - 12) * 32) / 255) - 23;
  const fitting = least + ((payloadBytes - least) % (pageBytes - POINTER_BYTES));
  return fitting <= pageBytes - 35 ? fitting : least;
}

/** Writes a number below 2^53 as an SQLite varint, and returns the offset after it. */
export function writeNumber(bytes: Uint8Array, at: number, value: number): number {
  const end = at + varintSize(value);
  let rest = value;
  let i = end - 1;
  bytes[i] = rest & 0x7f;
  for (; rest >= 2 ** 31; bytes[--i] = (rest & 0x7f) | 0x80) rest = Math.floor(rest / 128);
  while (i > at) {
    rest >>>= 7;
    bytes[--i] = (rest & 0x7f) | 0x80;
  }
  return end;
}

/** Writes a page number, or any other 32-bit number, in big-endian order. */
export function writePointer(bytes: Uint8Array, at: number, page: number): void {
  bytes[at] = page >>> 24;
  bytes[at + 1] = page >>> 16;
  bytes[at + 2] = page >>> 8;
  bytes[at + 3] = page;
}

/** Offsets in the header of a database. */
const HEADER = { changes: 24, pageCount: 28, countedAt: 92 };

/** Records a new number of pages in the first page of a database. */
export function setPageCount(first: Uint8Array, pageCount: number): void {
  // Increment the file change counter, so that an open connection discards its page cache.
  const changes = new DataView(first.buffer, first.byteOffset).getUint32(HEADER.changes) + 1;
  writePointer(first, HEADER.changes, changes);
  writePointer(first, HEADER.countedAt, changes);
  writePointer(first, HEADER.pageCount, pageCount);
}
