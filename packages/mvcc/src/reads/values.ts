/** Reads the values of a group of records for a sort or a compare, which examines each value once and keeps none. */
import { invariant } from '@kv/wire';
import { VarintReader } from '../codec/head-numbers.js';
import { VALUE_TAG, type HeadReader } from '../codec/record.js';
import type { StoreCore } from '../core/store-core.js';
import type { IndexMatches } from '../index/key-index.js';
import type { LeaseId } from '../model.js';
import { headProblem, OTHER_RECORD } from './stored-pair.js';

/** Receives the record at `position` of the group. `value` is valid only during the call, which must not use the store. */
export type ValueVisitor = (value: Uint8Array, lease: LeaseId, position: number) => void;

const NO_VALUE: Uint8Array = new Uint8Array(0);
const lengths = new VarintReader();

/**
 * Visits each record once, in no particular order, and returns the total size of the pairs. Recently written records are visited where
 * they are cached, and the others are read together and verified.
 */
export function visitValues(
  core: StoreCore,
  { seqs, slots }: IndexMatches,
  visit: ValueVisitor,
): number {
  const head = core.headReader;
  const missing: number[] = [];
  let position = 0;
  let pairBytes = 0;
  const visitHead = (bytes: Uint8Array): true => {
    pairBytes += head.headEnd - head.keyValueStart + head.tailBytes;
    visit(valueIn(bytes, head), head.lease, position);
    return true;
  };
  const visitRecent = (bytes: Uint8Array, start: number, end: number): true => {
    const isWhole = head.parse(bytes, start, end);
    invariant(isWhole && head.seq === seqs[position], 'a recent record is where it was put');
    return visitHead(bytes);
  };
  for (; position < seqs.length; position++) {
    if (core.recent.read(seqs[position] ?? 0, visitRecent) === undefined) missing.push(position);
  }
  if (missing.length === 0) return pairBytes;
  const stored = core.backend.readRecords(missing.map((each) => seqs[each] ?? 0));
  let start = 0;
  for (position of missing) {
    const seq = seqs[position] ?? 0;
    const problem = headProblem(head, stored, start, stored.length, seq);
    if (problem !== undefined) throw core.corruptRecord(seq, problem);
    if (!core.index.keyEquals(slots[position] ?? 0, stored, head.keyStart, head.keyEnd))
      throw core.corruptRecord(seq, OTHER_RECORD);
    if (!head.readTail(stored, stored.length))
      throw core.corruptRecord(seq, head.problem ?? 'unreadable');
    start = head.headEnd + head.tailBytes;
    visitHead(stored);
  }
  return pairBytes;
}

/** The tail begins with the value's field, unless the value is empty. */
function valueIn(bytes: Uint8Array, { headEnd, tailBytes }: HeadReader): Uint8Array {
  if (tailBytes === 0 || bytes[headEnd] !== VALUE_TAG) return NO_VALUE;
  lengths.reset(bytes, headEnd + 1, headEnd + tailBytes);
  const length = lengths.read();
  return new Uint8Array(bytes.buffer, bytes.byteOffset + lengths.offset, length);
}
