/**
 * One pass of the scrub, which reads everything that an open store holds and verifies it. The pass works in slices, and the store is
 * written and compacted between them. It holds no pin and changes nothing.
 *
 * Checksums reveal a changed record, row or revision time. To reveal a lost record too, the pass starts with the store's digest of all
 * records, and subtracts each record that it reads, or that a compaction removes before it is read. Nothing may be left at the end.
 */
import { Buffer } from 'node:buffer';
import type { BucketName } from '../api/api.js';
import { Bucket } from '../state/bucket.js';
import { HeadReader } from '../codec/record.js';
import { corruptError } from '../errors.js';
import { RecordRun } from '../records/record-run.js';
import type { StoreCore } from '../core/store-core.js';
import { Digest, STATE_BUCKET } from '../state/store-state.js';
import { compareRecords, lookUpRecords, readState, verifiedTime } from '../state/verification.js';

/** The most records or rows, and the most bytes of records, that one slice reads. A single larger record is still read. */
const SLICE_ITEMS_MAX = 500;
const SLICE_BYTES_MAX = 256 * 1024;
/** Rows of replicated tables can have several kilobytes, and a scan of rows has no limit in bytes. */
const SLICE_ROWS_MAX = 64;

export interface ScrubPass {
  /** The number of records that the pass has verified so far. */
  readonly records: number;
  /**
   * Verifies the next slice. It does nothing while a batch is paused. Throws MvccError `corrupt` if it finds damage, `replaced` if a
   * snapshot has replaced the store, or the error of a failed read. The pass is over after an error, but the store stays usable.
   */
  step(): 'more' | 'done';
}

export class StoreScrub implements ScrubPass {
  readonly #core: StoreCore;
  readonly #steps: Generator<undefined, void> = this.#run();
  readonly #found = new Digest();
  /** The records that the pass is responsible for: those that existed at its start, less those that were removed unread. */
  readonly #expected = new Digest();
  /** The pass has still to read the records whose sequence numbers lie strictly between these two. */
  #after = 0;
  #below = 0;

  constructor(core: StoreCore) {
    this.#core = core;
  }

  get records(): number {
    return this.#found.count;
  }

  step(): 'more' | 'done' {
    this.#core.guard();
    if (this.#core.inTransaction) return 'more';
    return this.#steps.next().done === true ? 'done' : 'more';
  }

  *#run(): Generator<undefined, void> {
    const core = this.#core;
    const removed = (seq: number, checksum: number): void => {
      if (seq > this.#after && seq < this.#below) this.#expected.remove(checksum);
    };
    Object.assign(this.#expected, core.state.records);
    this.#below = core.state.nextSeq;
    core.removalListeners.add(removed);
    try {
      while (this.#verifySomeRecords()) yield;
    } finally {
      core.removalListeners.delete(removed);
    }
    compareRecords(this.#found, this.#expected, core.backend.name);
    readState(core.backend);
    for (const name of core.backend.bucketNames()) {
      if (name !== STATE_BUCKET) yield* this.#verifyRows(name);
    }
    yield* this.#verifyTimes();
  }

  /** Returns false when no record is left. Like a client's read, it looks each record up by its sequence number. */
  #verifySomeRecords(): boolean {
    const { backend } = this.#core;
    const heads = backend.scanHeads(this.#after + 1, SLICE_ITEMS_MAX, SLICE_BYTES_MAX);
    const run = RecordRun.heads(new HeadReader(), heads, this.#after, backend.name);
    const seqs: number[] = [];
    let bytes = 0;
    while (run.next() && run.seq < this.#below) {
      bytes += run.head.tailBytes + run.head.keyEnd - run.head.keyStart;
      if (bytes > SLICE_BYTES_MAX && seqs.length > 0) break;
      seqs.push(run.seq);
    }
    const last = seqs.at(-1);
    if (last === undefined) return false;
    lookUpRecords(backend, seqs, this.#found);
    this.#after = last;
    return true;
  }

  *#verifyRows(name: string): Generator<undefined, void> {
    const { backend, state } = this.#core;
    const bucket = new Bucket(this.#core, name as BucketName);
    let after: Uint8Array | undefined;
    // Rows may be added faster than the pass reads them. The limit leaves room for as many new rows as the store has now.
    for (let left = 2 * state.rows.count; left >= 0; left -= SLICE_ROWS_MAX) {
      yield;
      const rows = backend.scanRows(name, after, SLICE_ROWS_MAX);
      for (const { key, value } of rows) {
        const isReadable = key instanceof Uint8Array && value instanceof Uint8Array;
        if (!isReadable || (after !== undefined && Buffer.compare(key, after) <= 0)) {
          throw corruptError(backend.name, `a row of bucket ${name} is unreadable or out of order`);
        }
        bucket.verifiedChecksum(key, value);
        after = key;
      }
      if (rows.length < SLICE_ROWS_MAX) return;
    }
  }

  *#verifyTimes(): Generator<undefined, void> {
    const { backend, state } = this.#core;
    if (backend.formats === undefined || state.times === undefined) return;
    for (let afterMs = -1, left = state.times.count; left >= 0; left -= SLICE_ITEMS_MAX) {
      yield;
      const rows = backend.formats.scanTimes(afterMs, SLICE_ITEMS_MAX);
      for (const row of rows) afterMs = verifiedTime(row, backend.name).timeMs;
      if (rows.length < SLICE_ITEMS_MAX) return;
    }
  }
}
