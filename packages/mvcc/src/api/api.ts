/**
 * The interfaces through which callers use a store: read views, write transactions, buckets and history cursors. The
 * folders `state`, `reads` and `writes` implement them.
 */
import type { Key, KeyRange, LeaseId, Revision, StoreEvent, StoredKeyValue } from '../model.js';
import type { CompactOutcome, ConsistentIndex, RevisionProblem } from './options.js';
import type { RangeCursor, RangeQuery, RangeQueryResult, RangeSource } from './range-query.js';

/**
 * A read-only view of the store's state between two requests. The view of the newest state keeps following later
 * requests, whereas a view from `read(at)` stays at its revision.
 *
 * A view holds no resources and needs no closing. It therefore does not protect its revision from compaction: a caller
 * that uses it in a later event-loop iteration must hold a {@link Pin} on that revision. A cursor takes a pin of its
 * own.
 */
export interface ReadView extends RangeSource {
  readonly type: 'view';
  readonly revision: Revision;
  /** Returns the key-value pair as of `revision`, or undefined if the key does not exist then. */
  get(key: Key): StoredKeyValue | undefined;
  /** Whether the key exists at `revision`. It uses only the in-memory index, never the disk. */
  has(key: Key): boolean;
  /** Counts the keys in the range. It takes O(log n) at the newest revision, and O(keys in range) at older ones. */
  count(range: KeyRange): number;
  cursor(range: KeyRange, options: { readonly keysOnly: boolean }): RangeCursor;
}

/**
 * Until it is released, a pin keeps compaction from physically removing the records that reads at `revision` need. New
 * reads below the compact revision still fail.
 */
export interface Pin {
  readonly revision: Revision;
  release(): void;
}

/**
 * Reads a bucket: a named table of small rows, such as leases, alarms, members or users. Keys and values are bytes, and
 * both are copied.
 */
export interface BucketReader {
  get(key: Uint8Array): Uint8Array | undefined;
  /** Iterates over all rows, in byte order of their keys. */
  entries(): IterableIterator<readonly [key: Uint8Array, value: Uint8Array]>;
}

export interface BucketWriter extends BucketReader {
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
}

/** The names of the buckets. Both the names and the contents that the server stores in them are the same as in etcd. */
export type BucketName =
  | 'meta'
  | 'lease'
  | 'alarm'
  | 'cluster'
  | 'members'
  | 'members_removed'
  | 'auth'
  | 'authUsers'
  | 'authRoles';

/** The effect of one request on the keys of the store. */
export interface RequestResult {
  /** The store's revision after the request. It is a new revision if and only if the request changed a key. */
  readonly revision: Revision;
  /** The request's events in order of sub-revision, all with the same `kv.modRevision`. The caller owns the array. */
  readonly events: readonly StoreEvent[];
  /**
   * Set if the request was so large that it paused to let other code run. `events` is then empty, and the events must
   * be read with a history cursor. All their keys are in this range.
   */
  readonly omittedRange?: KeyRange;
}

/**
 * A batch: it writes the effects of some log entries together with their consistent index, in one transaction of the
 * backend. Several batches may share that transaction.
 *
 * A batch must begin and end within one event-loop iteration, unless it pauses (`PausableTxn`). A wrong argument, or a
 * call in the wrong order, throws before anything changes. Any other error is fatal: nothing of the batch is kept, and
 * the store is poisoned, so that every later call fails. `MvccStore.write` is the simpler way to make one request.
 */
export interface WriteTxn {
  /** Starts a request. All changes up to `endRequest` share one main revision. Requests do not nest. */
  beginRequest(): void;
  /** Ends the request and returns its events. A request that changed nothing does not advance the revision. */
  endRequest(): RequestResult;

  /**
   * Writes a key and returns the stored pair. `value` is copied, and `lease` is 0n for no lease. Call it only inside a
   * request.
   */
  put(key: Key, value: Uint8Array, lease: LeaseId): StoredKeyValue;
  /**
   * Deletes every key in the range, in ascending order, and returns the number of deleted keys. Call it only inside a
   * request.
   */
  deleteRange(range: KeyRange): number;
  /**
   * Returns a view that includes the changes of the running request. Its `revision` is the one before the request until
   * the request's first change, and one higher after that.
   */
  view(): ReadView;
  /**
   * Returns a view of an older revision. A compacted or future revision is reported in the result instead of being
   * thrown.
   */
  read(at: Revision): ReadView | RevisionProblem;
  /** Runs a complete range query on {@link view}, which includes the changes of the running request. */
  range(query: RangeQuery): RangeQueryResult;

  /** The store's revision before the running request. */
  readonly revision: Revision;
  bucket(name: BucketName): BucketWriter;
  /**
   * Makes `revision` the compact revision, so that reads below it fail from now on. `compactSlice` removes the records
   * later. Do not call it inside a request.
   */
  compact(revision: Revision): CompactOutcome;
  /**
   * Records the index and term of the last log entry of this batch. After a membership change, pass Raft's new
   * configuration as `confState`, in the JSON that etcd stores.
   */
  setConsistentIndex(at: ConsistentIndex, confState?: Uint8Array): void;
  /**
   * Ends the batch atomically: all of it is kept or, if this throws, none. The changes are visible to readers at once,
   * and durable after the next checkpoint.
   */
  end(): void;
  /**
   * Abandons the batch because of an error in the caller. Nothing of it is kept, and the store is poisoned with
   * `cause`, so that every later call fails. As in a crash, the batches since the last checkpoint may be lost too.
   */
  abort(cause: unknown): void;
}

/**
 * The table of the times at which revisions were written, which serves reads as of a point in time. It exists from data
 * format 2 on. The times come from log entries, never from the local clock, so that all members return the same
 * results.
 */
export interface RevisionTimes {
  /**
   * Records that the store was at `revision` at `timeMs`, in whole milliseconds. Call it between the requests of a
   * batch, with revisions that never fall.
   *
   * A time before the last recorded one is raised to that one, because the clocks of successive leaders differ. If a
   * revision is recorded twice, its first time counts. Calling this in data format 1, which has no such table, fails an
   * invariant.
   */
  record(revision: Revision, timeMs: number): void;
  /**
   * Returns the newest revision that was recorded at or before `timeMs`. Returns undefined for a time before the first
   * recorded one, and in data format 1. If that revision has been compacted, it returns the first revision ever
   * recorded instead, so that a read at the result fails with `compacted`.
   */
  revisionAt(timeMs: number): Revision | undefined;
}

/**
 * One batch of past events from a history cursor. The events of one main revision are never split between batches,
 * unless the query sets `inParts`.
 */
export interface HistoryBatch {
  /** The events, in order of revision and sub-revision. */
  readonly events: readonly StoreEvent[];
  /** Every event up to this revision, inclusive, was delivered by this or an earlier batch. */
  readonly throughRevision: Revision;
  /** True when the cursor has reached its end revision. */
  readonly done: boolean;
  /** Whether the events are only some of those of one revision. The next batch then continues that revision. */
  readonly isPartial?: boolean;
}

/** Reads the events of past revisions, for watchers that are catching up. */
export interface HistoryCursor {
  /**
   * Returns the next batch of events, which is limited both in records examined and in bytes. Returns `compacted` if
   * the cursor's position has been compacted in the meantime.
   */
  next(): HistoryBatch | { readonly type: 'compacted'; readonly compactRevision: Revision };
}

/** Selects the events that a history cursor returns. */
export interface HistoryQuery {
  readonly range: KeyRange;
  /** If the caller needs only these keys of the range, the cursor may omit the events of the others, and need not read their records. */
  readonly keys?: ReadonlySet<Key> | undefined;
  /** The first revision to return, inclusive. */
  readonly from: Revision;
  /**
   * The last revision to return, inclusive. The default is the newest revision at the time when the cursor is opened.
   */
  readonly to?: Revision;
  /**
   * Whether the events of a revision that exceeds the size limits of one batch of events may be split over several
   * batches.
   */
  readonly inParts?: boolean;
  /**
   * Set if the caller will look up each event's previous key-value pair (`prev_kv`). Large previous pairs then count
   * towards the size limit of a batch of events.
   */
  readonly withPrevious?: boolean;
}
