/**
 * The internal state that the parts of a store share: the backend, the key index, the caches, the state row, the pins,
 * and whether the store is still usable. Views, transactions, compaction, hashes and history each get this object, and
 * do not refer to one another.
 */
import { Buffer } from 'node:buffer';
import { invariant, varintSize } from '@kv/wire';
import type { Backend } from '../backend/backend.js';
import { WritableBucket } from '../state/bucket.js';
import { HeadReader, RecordEncoder } from '../codec/record.js';
import type { EncodedRecord } from '../codec/record.js';
import { CommitGroup } from './commit-group.js';
import { ContentDigest } from '../state/content-digest.js';
import { corruptError, MvccError } from '../errors.js';
import { followCompression } from '../state/compression.js';
import { firstFormat } from '../formats/formats.js';
import { KeyIndex } from '../index/key-index.js';
import { LargeRecords } from '../records/large-records.js';
import { defaultMvccLimits, type MvccLimits } from '../api/limits.js';
import type { Key, Revision, StoredKeyValue } from '../model.js';
import type { RevisionProblem } from '../api/options.js';
import { PairLoader, type WantedPair } from './pair-loader.js';
import type { UseTracker } from '../api/key-use.js';
import { RangeCounts } from './range-counts.js';
import { RecentRecords } from '../records/recent-records.js';
import { RecordCache } from '../records/record-cache.js';
import { RecordRun } from '../records/record-run.js';
import { RevisionTimeTable } from './revision-times.js';
import { STATE_BUCKET, stateKey, StoreState } from '../state/store-state.js';
import type { RowReplacer, TableName } from '../api/tables.js';

export { STATE_BUCKET, stateKey };

/** The key of the row in the bucket `meta` that holds Raft's configuration as of the consistent index, as in etcd. */
export const confStateKey: Uint8Array = new TextEncoder().encode('confState');

export class StoreCore {
  backend: Backend;
  readonly limits: Required<MvccLimits>;
  readonly verify: boolean;
  readonly index: KeyIndex = new KeyIndex();
  /** The two record caches: `recent` holds the most recently written records, and `cache` the recently read ones. */
  readonly recent: RecentRecords;
  readonly cache: RecordCache;
  readonly large: LargeRecords = new LargeRecords();
  readonly rangeCounts: RangeCounts = new RangeCounts();
  readonly encoder: RecordEncoder = new RecordEncoder();
  readonly headReader: HeadReader = new HeadReader();
  state: StoreState = new StoreState();
  readonly content: ContentDigest = new ContentDigest();
  /** Called for each record that a compaction removes. A pass of the scrub listens while it reads records. */
  readonly removalListeners: Set<(seq: number, checksum: number) => void> = new Set();
  readonly times: RevisionTimeTable = new RevisionTimeTable(this);
  /** The open transaction of the backend, which several batches share. */
  readonly group: CommitGroup;
  /** The writes that wait for the commit of that transaction. See `PausableTxn.beforeCommit`. */
  readonly lateWrites: Map<TableName, (table: RowReplacer) => void> = new Map();
  /** Told of every change to the keys that it tracks. Undefined while no quota by prefix exists. */
  useTracker?: UseTracker | undefined;
  /** True while a batch of log entries is being applied. */
  inTransaction = false;
  /** True between `beginRequest` and `endRequest`. */
  inRequest = false;
  /** True while other code runs in the middle of a request. `state.revision` is then the revision before that request. */
  isPaused = false;
  /**
   * The callbacks to run when the open batch ends. They wait because one of its requests has paused to let other code
   * run.
   */
  readonly batchWaiters: (() => void)[] = [];
  /** Counters of the work done since the store was opened. They carry over when a snapshot replaces the database. */
  work: { putBytes: number; removedRecords: number } = { putBytes: 0, removedRecords: 0 };
  /** The position of the index file that this database was opened with, or has written last. */
  savedIndex: { readonly nextSeq: number; readonly compaction: string } | undefined;
  /** True while a snapshot is streamed. It reads all records that existed at its start, so none may be removed. */
  isStreaming = false;
  /** The finished compact revision at the time when a streamed snapshot last held back a compaction. */
  heldBackAfter: number | undefined;
  /** The number of pins, by which readers keep compaction from removing their revision. */
  pinCount = 0;
  readonly #pins = new Map<number, number>();
  readonly #pairs = new PairLoader(this);
  failure: MvccError | undefined;

  constructor(backend: Backend, limits: MvccLimits, verify: boolean) {
    this.backend = backend;
    this.limits = { ...defaultMvccLimits, ...limits };
    this.verify = verify;
    this.recent = new RecentRecords(limits.recordCacheBytesMax / 2);
    this.cache = new RecordCache(limits.recordCacheBytesMax / 2);
    this.group = new CommitGroup(
      {
        begin: () => {
          followCompression(this.backend);
          this.backend.begin();
        },
        commit: () => {
          this.#writeLate();
          this.#writeState();
          this.backend.commit();
        },
      },
      limits,
    );
  }

  /** The store's data format, including a change that the running batch has made. */
  get format(): number {
    return this.backend.formats?.current ?? firstFormat;
  }

  /** The newest data format that the store can be raised to. */
  get newestFormat(): number {
    return this.backend.formats?.newest ?? firstFormat;
  }

  /** Throws if the store has been closed, replaced, or poisoned by an earlier error. */
  guard(): void {
    if (this.failure !== undefined) throw this.failure;
  }

  /** Makes every later call fail with `poisoned`. The caller whose operation failed still gets the original error. */
  poison(cause: unknown): void {
    if (this.failure !== undefined) return;
    const what = cause instanceof Error ? cause.message : String(cause);
    this.failure = new MvccError(
      'poisoned',
      `${this.backend.name}: the store stopped after: ${what}. Restart this member`,
      { cause },
    );
  }

  /** Marks this database as replaced by a snapshot, so that reads that still use it fail with `replaced`. */
  markReplaced(): void {
    this.failure = new MvccError(
      'replaced',
      `${this.backend.name}: the store was replaced by a snapshot. Read again`,
    );
    this.cache.clear();
    this.index.free(this.failure);
  }

  markClosed(): void {
    this.failure = new MvccError('closed', `${this.backend.name}: the store is closed`);
    this.index.free(this.failure);
    this.recent.clear();
    this.cache.clear();
  }

  /** Returns the reason why revision `at` cannot be read now, or undefined if it can. */
  revisionProblem(at: number): RevisionProblem | undefined {
    const { revision, scheduledCompactRevision } = this.state;
    const requested = at as Revision;
    if (at > revision) return { type: 'future', requested, revision: revision as Revision };
    if (at < scheduledCompactRevision) {
      return {
        type: 'compacted',
        requested,
        compactRevision: scheduledCompactRevision as Revision,
      };
    }
    return undefined;
  }

  /**
   * Asserts that no record of the state at revision `at` has been removed (invariant I6). A compacted revision may be
   * read only under a pin at or below it, taken before the compaction. Views and cursors check this because reading a
   * partly removed revision would silently return wrong data instead of failing.
   */
  assertReadable(at: number): void {
    if (at >= this.state.scheduledCompactRevision || this.lowestPin() <= at) return;
    invariant(false, 'a view is not read after a compaction has passed its revision', {
      at,
      compactRevision: this.state.scheduledCompactRevision,
    });
  }

  pin(revision: number): () => void {
    this.#pins.set(revision, (this.#pins.get(revision) ?? 0) + 1);
    this.pinCount++;
    let released = false;
    return () => {
      if (released) return;
      released = true;
      this.pinCount--;
      const count = (this.#pins.get(revision) ?? 1) - 1;
      if (count === 0) this.#pins.delete(revision);
      else this.#pins.set(revision, count);
    };
  }

  /** Returns the lowest pinned revision, or Infinity if there is no pin. */
  lowestPin(): number {
    let lowest = Infinity;
    for (const revision of this.#pins.keys()) lowest = Math.min(lowest, revision);
    return lowest;
  }

  /** Returns the length of the encoded KeyValue of a put, or undefined if only reading the record would show it. */
  knownBytesOf(entry: number, seq: number): number | undefined {
    return this.index.bytesOf(entry, seq) || this.large.bytesOf(seq);
  }

  /** Loads the pair of one put record. See {@link PairLoader.load}. */
  load(seq: number, key: Key): StoredKeyValue {
    return this.#pairs.load(seq, key);
  }

  /** Loads a pair that is unlikely to be read again. See {@link PairLoader.loadOnce}. */
  loadOnce(seq: number, key: Key): StoredKeyValue {
    return this.#pairs.loadOnce(seq, key);
  }

  /** Loads several such pairs. See {@link PairLoader.loadEachOnce}. */
  loadEachOnce(wanted: readonly WantedPair[], into: (StoredKeyValue | undefined)[]): void {
    this.#pairs.loadEachOnce(wanted, into);
  }

  /** Copies the encoded pair of an event. See {@link PairLoader.copyOnce}. */
  copyOnce(bytes: Uint8Array, start: number, end: number): Uint8Array {
    return this.#pairs.copyOnce(bytes, start, end);
  }

  /** Loads the pairs of many put records. See {@link PairLoader.loadMany}. */
  loadMany(
    seqs: readonly number[],
    keys: Pick<readonly Key[], 'at'>,
    into: StoredKeyValue[],
    firstEntry?: number,
  ): number {
    return this.#pairs.loadMany(seqs, keys, into, firstEntry);
  }

  /**
   * Iterates over the records without values that `scanHeads` returned. Their sequence numbers must be above `after`.
   */
  heads(bytes: Uint8Array, after: number): RecordRun {
    return RecordRun.heads(this.headReader, bytes, after, this.backend.name);
  }

  /** Iterates over the result of `scanRecords`, whose sequence numbers must be above `after`. */
  records(bytes: Uint8Array, after: number): RecordRun {
    return RecordRun.records(this.headReader, bytes, after, this.backend.name);
  }

  corruptRecord(seq: number, what: string): MvccError {
    return corruptError(this.backend.name, `record ${seq}: ${what}`);
  }

  /**
   * Writes a record to the backend and the cache, and adds its checksum to the sum over all records. It must be the
   * record that the encoder produced last. `value` is the array that it was given for a put.
   */
  append(seq: number, record: EncodedRecord, value?: Uint8Array): void {
    const { slab, start } = this.encoder;
    const headEnd = start + record.head.length;
    // The tail begins with the value's tag and length.
    const valueStart = headEnd + 1 + varintSize(value?.length ?? 0);
    this.recent.add(seq, slab, start, headEnd + record.tail.length, value, valueStart);
    this.backend.appendRecord(seq, record.head, record.tail);
    this.large.add(seq, record.keyValue.length);
    this.state.records.add(record.checksum);
    this.group.added(record.head.length + record.tail.length);
  }

  /**
   * Resolves when the open batch has ended. Another batch may have paused by the time the caller continues, so check
   * again in a loop.
   */
  batchEnded(): Promise<void> {
    return new Promise((resolve) => this.batchWaiters.push(resolve));
  }

  /**
   * Commits the batches that have ended but are not committed yet. Call it before anything other than this store reads
   * the database, such as a checkpoint or a copy. After an error, every later call of the store fails.
   */
  commitGroup(): void {
    invariant(!this.inTransaction, 'commits happen between batches');
    if (this.failure !== undefined) return;
    try {
      this.group.commit();
    } catch (error) {
      this.abandon(error);
      throw error;
    }
  }

  #writeLate(): void {
    for (const [name, write] of this.lateWrites) {
      // The caller of `commit` rolls the transaction back after an error.
      const table = new WritableBucket(this, name, (error) => {
        throw error;
      });
      write(table);
    }
    this.lateWrites.clear();
  }

  /**
   * Writes the state row (consistent index, revisions and digests), which is the last write of every transaction of the
   * backend.
   */
  #writeState(): void {
    this.times.flush();
    this.state.verify();
    this.backend.writeRow(STATE_BUCKET, stateKey, this.state.encode());
  }

  /**
   * Runs `work` as a batch of its own, for example a step of a compaction. As in any batch, an error makes every later
   * call of the store fail.
   */
  transact<T>(work: () => T): T {
    this.guard();
    invariant(!this.inTransaction, 'transactions do not nest');
    this.inTransaction = true;
    try {
      this.group.begin();
      const result = work();
      this.group.end();
      return result;
    } catch (error) {
      this.abandon(error);
      throw error;
    } finally {
      this.inTransaction = false;
    }
  }

  /**
   * Rolls back the transaction and poisons the store, so that every later call fails. If the rollback fails too, that
   * error is ignored, because the first one is the one to report.
   */
  abandon(cause: unknown): void {
    this.poison(cause);
    try {
      this.backend.rollback();
    } catch {
      // The connection is unusable. The backend's crash recovery rolls the transaction back at the next start.
    }
  }
}

/** Returns the key of the record that `head` has parsed from `bytes`. */
export function keyOf(head: HeadReader, bytes: Uint8Array): Key {
  const view = Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return view.toString('latin1', head.keyStart, head.keyEnd) as Key;
}
