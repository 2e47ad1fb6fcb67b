/** The configurable limits of the store, with their defaults, units and reasons. */

/** The limits that the caller of `MvccStore.open` may override. */
export interface MvccLimits {
  /**
   * The bytes of records that are cached in memory: half for the most recently written records, and half for recently
   * read ones. At the limit, the first cache drops its oldest records, and the second drops its older generation.
   */
  readonly recordCacheBytesMax: number;
  /**
   * The most batches of log entries that share one transaction of the backend, and so the most that a killed process
   * must replay from the Raft log. The last of these batches pays for the commit, so with a limit below 100, the commit
   * determines the p99 latency of a single writer.
   */
  readonly commitBatchesMax: number;
  /**
   * A transaction of the backend is committed once its batches have written this many bytes. This limits the duration
   * of a commit.
   */
  readonly commitBytesMax: number;
  /** The most records that one compaction slice examines (etcd's compaction-batch-limit). */
  readonly compactionRecordsMax: number;
  /** The most keys that one step of a large read visits before it yields. */
  readonly readKeysPerStepMax: number;
  /**
   * The most records that one step of a large read loads before it yields. Each takes about 4 µs if it is not cached.
   */
  readonly readRecordsPerStepMax: number;
  /**
   * The bytes of records that one step of a large read, or one batch of past events for a watcher, loads before it
   * yields.
   */
  readonly readBytesPerStepMax: number;
  /** The most free pages that one call of `reclaimSlice` returns to the file system. */
  readonly reclaimPagesMax: number;
  /** The number of finished compactions whose hashes are kept. etcd keeps 10. */
  readonly compactionHashesMax: number;
  /**
   * When a store with at least this many records is opened, a worker thread reads ahead while the index is built, and another
   * one verifies a received snapshot. Smaller stores do without them, because a thread takes 50 ms to start.
   */
  readonly readAheadRecordsMin: number;
  /**
   * A store with at least this many records keeps an index file, if it was given a path for one. A smaller store opens
   * within seconds anyway, and checks all of its records while it does.
   */
  readonly indexFileRecordsMin?: number;
  /**
   * The snapshots of a database of at least this size are streamed, if the backend can do that. Smaller ones are
   * copied to a file first, so that their readers do not hold back compaction.
   */
  readonly streamedImageBytesMin?: number;
}

export const defaultMvccLimits: Required<MvccLimits> = {
  recordCacheBytesMax: 32 * 1024 * 1024,
  commitBatchesMax: 256,
  commitBytesMax: 1024 * 1024,
  compactionRecordsMax: 1000,
  readKeysPerStepMax: 10_000,
  readRecordsPerStepMax: 2000,
  readBytesPerStepMax: 4 * 1024 * 1024,
  reclaimPagesMax: 64,
  compactionHashesMax: 10,
  readAheadRecordsMin: 100_000,
  indexFileRecordsMin: 1_000_000,
  streamedImageBytesMin: 256 * 1024 * 1024,
};
