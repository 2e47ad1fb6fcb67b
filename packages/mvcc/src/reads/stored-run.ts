/**
 * The pairs of a group of records, held as the backend stores them. Their heads are verified when they are read, which gives the exact size
 * of the pairs. Each value is later expanded or copied straight into the response, and verified there. No object is created for a pair.
 */
import { lengthFieldSize, writeLengthPrefix } from '@kv/wire';
import { storedTailBytes } from '../backend/sqlite/expand-records.js';
import type { StoreCore } from '../core/store-core.js';
import type { IndexMatches } from '../index/key-index.js';
import { LARGE_RECORD_BYTES } from '../records/large-records.js';
import { PAIR_FIELD, type PairRun } from './pair-run.js';
import {
  headProblem,
  OTHER_RECORD,
  VALUE_CUT_SHORT,
  VALUE_DAMAGED,
  writePair,
} from './stored-pair.js';

/** The layout has these numbers for each record. The first three are offsets in the stored bytes. */
const PAIR_START = 0;
const HEAD_END = 1;
const RECORD_END = 2;
const TAIL_BYTES = 3;
const TAIL_CHECKSUM = 4;
const NUMBERS = 5;

export class StoredRun implements PairRun {
  readonly count: number;
  readonly fieldBytes: number = 0;
  readonly memoryBytes: number;
  /** The total size of the pairs below 16 KiB. */
  readonly smallBytes: number = 0;
  readonly #core: StoreCore;
  readonly #seqs: readonly number[];
  readonly #stored: Uint8Array;
  readonly #layout: Uint32Array;

  /** Reads the records. Throws MvccError `corrupt` unless each has an intact head, and is the put that the index expects. */
  constructor(core: StoreCore, { seqs, slots }: IndexMatches) {
    const { backend, headReader: head, index } = core;
    const stored = backend.readStoredRecords?.(seqs) ?? backend.readRecords(seqs);
    const layout = new Uint32Array(NUMBERS * seqs.length);
    let start = 0;
    for (let i = 0; i < seqs.length; i++) {
      const seq = seqs[i] ?? 0;
      const problem = headProblem(head, stored, start, stored.length, seq);
      if (problem !== undefined) throw core.corruptRecord(seq, problem);
      if (!index.keyEquals(slots[i] ?? 0, stored, head.keyStart, head.keyEnd))
        throw core.corruptRecord(seq, OTHER_RECORD);
      const { keyValueStart, headEnd, tailBytes } = head;
      start = headEnd + storedTailBytes(stored, headEnd, tailBytes);
      if (start > stored.length) throw core.corruptRecord(seq, VALUE_CUT_SHORT);
      layout[NUMBERS * i + PAIR_START] = keyValueStart;
      layout[NUMBERS * i + HEAD_END] = headEnd;
      layout[NUMBERS * i + RECORD_END] = start;
      layout[NUMBERS * i + TAIL_BYTES] = tailBytes;
      layout[NUMBERS * i + TAIL_CHECKSUM] = head.tailChecksum;
      const pairBytes = headEnd - keyValueStart + tailBytes;
      this.fieldBytes += lengthFieldSize(PAIR_FIELD, pairBytes);
      if (pairBytes < LARGE_RECORD_BYTES) this.smallBytes += pairBytes;
    }
    this.count = seqs.length;
    this.memoryBytes = stored.length + layout.byteLength;
    this.#core = core;
    this.#seqs = seqs;
    this.#stored = stored;
    this.#layout = layout;
  }

  write(into: Uint8Array, at: number, field: number): number {
    const layout = this.#layout;
    const pair = { keyValueStart: 0, headEnd: 0, tailBytes: 0, tailChecksum: 0 };
    for (let i = 0; i < this.count; i++) {
      pair.keyValueStart = layout[NUMBERS * i + PAIR_START] ?? 0;
      pair.headEnd = layout[NUMBERS * i + HEAD_END] ?? 0;
      pair.tailBytes = layout[NUMBERS * i + TAIL_BYTES] ?? 0;
      pair.tailChecksum = layout[NUMBERS * i + TAIL_CHECKSUM] ?? 0;
      const recordEnd = layout[NUMBERS * i + RECORD_END] ?? 0;
      const pairBytes = pair.headEnd - pair.keyValueStart + pair.tailBytes;
      at = writeLengthPrefix(into, at, field, pairBytes);
      if (!writePair(this.#stored, pair, recordEnd, into, at))
        throw this.#core.corruptRecord(this.#seqs[i] ?? 0, VALUE_DAMAGED);
      at += pairBytes;
    }
    return at;
  }
}
