/**
 * A plan lists the pairs of a response without their values. Any thread of the process can turn it into the encoded pairs, by reading the
 * records from the store's file. It is a plain array of bytes, so that it crosses threads with one copy.
 *
 * ```
 *   plan:   descriptor (4) | page bytes (4) | root page (4) | entries
 *   entry:  pair bytes (4) | seq (8) | revision (8) | key bytes (4) | key     a record in the file
 *           pair bytes (4) | 0 (8) | pair                                     a pair that the file does not have
 * ```
 *
 * A key and a revision identify one value in every copy of a cluster's store. So a record that matches its entry and its own checksums is
 * the right one, even if it comes from an outdated page, or if a snapshot has replaced the store and the descriptor now means another file.
 */
import { Buffer } from 'node:buffer';
import { invariant, writeLengthPrefix } from '@kv/wire';
import type { RecordFileAddress } from '../backend/backend.js';
import { copyBytes } from '../backend/sqlite/copy-bytes.js';
import { storedTailBytes } from '../backend/sqlite/expand-records.js';
import { RecordFile } from '../backend/sqlite/pages/record-file.js';
import { HeadReader, OVERHEAD_BYTES_MAX } from '../codec/record.js';
import type { KeyIndex } from '../index/key-index.js';
import type { RecentRecords } from '../records/recent-records.js';
import {
  headProblem,
  OTHER_RECORD,
  VALUE_CUT_SHORT,
  VALUE_DAMAGED,
  writePair,
} from './stored-pair.js';

const HEADER_BYTES = 12;
/** Offsets in an entry. */
const SEQ_AT = 4;
const PAIR_AT = 12;
const REVISION_AT = 12;
const KEY_BYTES_AT = 20;
const KEY_AT = 24;

/** A pair in a plan: a record in the file, a record that only the cache of written records has, or an encoded KeyValue. */
export type PlanEntry =
  | {
      readonly source: 'file' | 'cache';
      readonly seq: number;
      /** The entry of its key in the index. */
      readonly slot: number;
      readonly pairBytes: number;
    }
  | Uint8Array;

export function encodePlan(
  file: RecordFileAddress,
  { index, recent }: { readonly index: KeyIndex; readonly recent: RecentRecords },
  entries: readonly PlanEntry[],
): Uint8Array {
  let bytes = HEADER_BYTES;
  for (const entry of entries) {
    if (entry instanceof Uint8Array) bytes += PAIR_AT + entry.length;
    else if (entry.source === 'cache') bytes += PAIR_AT + entry.pairBytes;
    else bytes += KEY_AT + index.keyLength(entry.slot);
  }
  const plan = Buffer.allocUnsafeSlow(bytes);
  const view = viewOf(plan);
  view.setInt32(0, file.descriptor);
  view.setUint32(4, file.pageBytes);
  view.setUint32(8, file.rootPage);
  let at = HEADER_BYTES;
  for (const entry of entries) {
    if (entry instanceof Uint8Array) {
      view.setUint32(at, entry.length);
      view.setFloat64(at + SEQ_AT, 0);
      plan.set(entry, at + PAIR_AT);
      at += PAIR_AT + entry.length;
    } else if (entry.source === 'cache') {
      view.setUint32(at, entry.pairBytes);
      view.setFloat64(at + SEQ_AT, 0);
      const isCopied = recent.copyPair(entry.seq, entry.pairBytes, plan, at + PAIR_AT);
      invariant(isCopied, 'the cache keeps its records until the next write');
      at += PAIR_AT + entry.pairBytes;
    } else {
      view.setUint32(at, entry.pairBytes);
      view.setFloat64(at + SEQ_AT, entry.seq);
      view.setFloat64(at + REVISION_AT, index.counterOf(entry.slot, entry.seq, 'mod'));
      view.setUint32(at + KEY_BYTES_AT, index.keyLength(entry.slot));
      at = index.copyKey(entry.slot, plan, at + KEY_AT);
    }
  }
  return plan;
}

/** The store itself, which only its own thread can ask. Unlike the file, it can tell damage from a page that has changed. */
export interface PlanFallback {
  readonly name: string;
  /** Copying a pair from this cache costs a third of reading it from the file. */
  readonly recent: Pick<RecentRecords, 'copyPair'>;
  /** Returns the stored record, or no bytes if it is missing. */
  read(seq: number): Uint8Array;
  damage(seq: number, problem: string): Error;
}

/** Carries out plans. It keeps a few pages of the file between them. */
export class PlanReader {
  readonly #head = new HeadReader();
  readonly #fallback: PlanFallback | undefined;
  #file: RecordFile | undefined;

  constructor(fallback?: PlanFallback) {
    this.#fallback = fallback;
  }

  /**
   * Writes the pairs as the repeated field `field` at `into[at]`, and returns the offset after them. If the file lacks an intact record,
   * the fallback supplies it or this throws the fallback's error. Without a fallback the result is undefined, and `into` must not be sent.
   */
  write(plan: Uint8Array, into: Uint8Array, at: number, field: number): number | undefined {
    const view = viewOf(plan);
    const file = this.#fileOf(view);
    try {
      for (let entry = HEADER_BYTES; entry < plan.length;) {
        const pairBytes = view.getUint32(entry);
        const seq = view.getFloat64(entry + SEQ_AT);
        at = writeLengthPrefix(into, at, field, pairBytes);
        if (seq === 0) {
          copyBytes(plan, entry + PAIR_AT, entry + PAIR_AT + pairBytes, into, at);
          entry += PAIR_AT + pairBytes;
        } else {
          const isWritten =
            this.#fallback?.recent.copyPair(seq, pairBytes, into, at) === true ||
            (file.find(seq, pairBytes + OVERHEAD_BYTES_MAX) &&
              this.#writeRecord(view, entry, file, into, at) === undefined);
          if (!isWritten && !this.#writeFromStore(view, entry, into, at)) return undefined;
          entry += KEY_AT + view.getUint32(entry + KEY_BYTES_AT);
        }
        at += pairBytes;
      }
      return at;
    } finally {
      file.finish();
    }
  }

  #fileOf(plan: DataView): RecordFile {
    const descriptor = plan.getInt32(0);
    const pageBytes = plan.getUint32(4);
    const rootPage = plan.getUint32(8);
    const file = this.#file;
    const isSame =
      file?.address.descriptor === descriptor &&
      file.address.pageBytes === pageBytes &&
      file.address.rootPage === rootPage;
    return isSame ? file : (this.#file = new RecordFile({ descriptor, pageBytes, rootPage }));
  }

  #writeFromStore(plan: DataView, entry: number, into: Uint8Array, at: number): boolean {
    const fallback = this.#fallback;
    if (fallback === undefined) return false;
    const seq = plan.getFloat64(entry + SEQ_AT);
    const bytes = fallback.read(seq);
    const problem = this.#writeRecord(
      plan,
      entry,
      { bytes, start: 0, end: bytes.length },
      into,
      at,
    );
    if (problem !== undefined) throw fallback.damage(seq, problem);
    return true;
  }

  /** Verifies a record against its entry, and writes its pair. Returns what is wrong with it, or undefined. */
  #writeRecord(
    plan: DataView,
    entry: number,
    { bytes, start, end }: { readonly bytes: Uint8Array; start: number; end: number },
    into: Uint8Array,
    at: number,
  ): string | undefined {
    const head = this.#head;
    const problem = headProblem(head, bytes, start, end, plan.getFloat64(entry + SEQ_AT));
    if (problem !== undefined) return problem;
    const { keyValueStart, keyStart, keyEnd, headEnd, tailBytes } = head;
    const isExpected =
      head.main === plan.getFloat64(entry + REVISION_AT) &&
      headEnd - keyValueStart + tailBytes === plan.getUint32(entry) &&
      keyEnd - keyStart === plan.getUint32(entry + KEY_BYTES_AT);
    if (!isExpected) return OTHER_RECORD;
    for (let i = keyStart, planAt = entry + KEY_AT; i < keyEnd; i++, planAt++)
      if (bytes[i] !== plan.getUint8(planAt)) return OTHER_RECORD;
    const recordEnd = headEnd + storedTailBytes(bytes, headEnd, tailBytes);
    if (recordEnd > end) return VALUE_CUT_SHORT;
    return writePair(bytes, head, recordEnd, into, at) ? undefined : VALUE_DAMAGED;
  }
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
