/**
 * The options for opening a store, and the result types of its methods: unreadable revisions, snapshots, counts,
 * hashes, and long tasks that run in steps.
 */
import type { BackendImage } from '../backend/backend.js';
import type { Revision } from '../model.js';
import type { MvccLimits } from './limits.js';

export interface MvccOptions {
  readonly limits?: Partial<MvccLimits>;
  /**
   * Whether to run O(n) consistency checks of the index after each batch. It is meant for tests and the simulator, like
   * etcd's `ETCD_VERIFY`.
   */
  readonly verify?: boolean;
  /**
   * The path of the index file, with which a large store opens without reading every record. Such a store does not
   * notice at once that a record was lost; a read of that record, the scrub and every snapshot do.
   */
  readonly indexFile?: string;
}

/** The reason why a revision cannot be read. It is returned as a result, not thrown. */
export type RevisionProblem =
  /** The requested revision is below the compact revision. */
  | {
      readonly type: 'compacted';
      readonly requested: Revision;
      readonly compactRevision: Revision;
    }
  /** The requested revision is above `revision`, the store's newest. */
  | { readonly type: 'future'; readonly requested: Revision; readonly revision: Revision };

/**
 * The result of `WriteTxn.compact`: the compaction was scheduled, or its revision is already compacted or in the
 * future.
 */
export type CompactOutcome = { readonly type: 'scheduled' } | RevisionProblem;

/** The store's position in the Raft log: the index and term of the last entry whose effects it holds. */
export interface ConsistentIndex {
  readonly index: number;
  readonly term: number;
}

/** A consistent copy of a store as a byte stream, with the log position and revision that it represents. */
export interface StoreImage extends BackendImage {
  /** The consistent index of the copy. It may belong to a batch that ended after the copy was requested. */
  readonly consistentIndex: ConsistentIndex;
  /** The newest revision in the copy. */
  readonly revision: number;
  /** Raft's configuration as of the copy's consistent index, in the JSON that etcd writes. */
  readonly confState: Uint8Array | undefined;
  /** True if the bytes are produced while they are read. No compaction removes records until such a copy is closed. */
  readonly isStreamed?: boolean;
}

/** Counts of the store's contents, for metrics and status. Reading them takes constant time. */
export interface StoreCounts {
  /** The number of keys that currently exist. */
  readonly liveKeys: number;
  /** The number of keys in the index, including deleted keys that have not been compacted yet. */
  readonly indexedKeys: number;
  /** The number of revisions in the index, summed over all keys. */
  readonly revisions: number;
  /** The number of records in the caches of recently written and recently read records. */
  readonly cachedRecords: number;
  /** The number of pins. A reader holds a pin to keep compaction from removing its revision. */
  readonly pins: number;
}

/** Counters of the work done since the store was opened. They never decrease. */
export interface StoreWork {
  /** The total bytes of the keys and values of all puts. */
  readonly putBytes: number;
  /** The number of records that compactions have removed. */
  readonly removedRecords: number;
}

/**
 * The result of HashKV. The hashes of two members are comparable only if `compactRevision` and `hashRevision` are both
 * equal.
 */
export interface KeyValueHash {
  /** The CRC-32C, as an unsigned integer. */
  readonly hash: number;
  /** The compact revision that the hash was computed against, or -1 if the store was never compacted. */
  readonly compactRevision: Revision;
  /** The newest revision that the hash covers. */
  readonly hashRevision: Revision;
}

/** A long task that its caller runs in steps, each of which takes at most a few milliseconds. */
export interface SlicedTask<T> {
  /** Runs one step. Returns undefined while there is more to do, and the result once the task is done. */
  step(): T | undefined;
  /**
   * Abandons the task and releases its resources. It is idempotent, and not needed once `step` has returned the result.
   */
  close(): void;
}
