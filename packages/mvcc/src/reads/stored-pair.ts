/** Verifies a record as the backend stores it, and writes its pair into a response. Every list reads its records with these functions. */
import { crc32c } from '@kv/wire/crc32c';
import { copyBytes } from '../backend/sqlite/copy-bytes.js';
import { expandTail, isCompressed } from '../backend/sqlite/expand-records.js';
import type { HeadReader } from '../codec/record.js';

/** If the disk lost a write, a page can still hold an older record, from before its sequence number was used again. */
export const OTHER_RECORD = 'another one of its number is in its place';
export const VALUE_CUT_SHORT = 'the value is cut short';
export const VALUE_DAMAGED = 'the checksum of the value does not match';

/** Reads the head at `stored[start]` into `head`. Returns what is wrong, unless it is the intact head of a put with this sequence number. */
export function headProblem(
  head: HeadReader,
  stored: Uint8Array,
  start: number,
  end: number,
  seq: number,
): string | undefined {
  if (start >= end) return 'the record is missing';
  if (!head.read(stored, start, end)) return head.problem ?? 'unreadable';
  if (head.seq !== seq) return `record ${head.seq} is in its place`;
  return head.isTombstone ? OTHER_RECORD : undefined;
}

/** What a verified head says about its pair. */
export type PairLayout = Pick<
  HeadReader,
  'keyValueStart' | 'headEnd' | 'tailBytes' | 'tailChecksum'
>;

/**
 * Writes a record's encoded KeyValue at `into[at]`, expanding its value on the way, and returns whether the value is intact.
 */
export function writePair(
  stored: Uint8Array,
  { keyValueStart, headEnd, tailBytes, tailChecksum }: PairLayout,
  recordEnd: number,
  into: Uint8Array,
  at: number,
): boolean {
  const tailAt = at + headEnd - keyValueStart;
  if (isCompressed(stored, headEnd, tailBytes)) {
    copyBytes(stored, keyValueStart, headEnd, into, at);
    expandTail(stored, headEnd, recordEnd, into, tailAt, tailAt + tailBytes);
  } else copyBytes(stored, keyValueStart, recordEnd, into, at);
  return crc32c(into, tailAt, tailAt + tailBytes) === tailChecksum;
}
