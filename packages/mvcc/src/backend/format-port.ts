/**
 * The part of the backend interface that deals with data formats. The format number and the revision times (when each
 * revision was written) take part in transactions, crash recovery, snapshots and replacement like all other contents of
 * a backend (B1 to B3 in `backend.ts`). `formatContract` of `@kv/mvcc/testing` tests that for each implementation.
 *
 * Revision times have methods of their own because the released data format 2 stores them in a separate SQL table. Do
 * not add methods for another table: a replicated table is a bucket (see `../tables.ts`).
 */

/** One row of the table of revision times. The store computes and verifies the checksum; a backend only stores it. */
export interface RevisionTime {
  /** Whole milliseconds since 1970, at most 2^53 - 1. */
  readonly timeMs: number;
  readonly revision: number;
  readonly checksum: number;
}

export interface BackendFormats {
  /** The store's data format, including a change made by the open transaction. */
  readonly current: number;
  /** The newest data format that this backend supports. */
  readonly newest: number;
  /** Migrates the store to format `to`, which is above `current` and at most `newest`. Call it inside a transaction. */
  raise(to: number): void;

  // The following methods access the table of revision times, which exists from format 2 on.

  /** Writes a row of the table of revision times, replacing any row with the same time. */
  writeTime(row: RevisionTime): void;
  /**
   * Returns the row of the table of revision times with the highest time at or below `timeMs`, which may be `Infinity`.
   */
  findTime(timeMs: number): RevisionTime | undefined;
  /** Returns up to `countMax` rows of the table of revision times whose time is above `after`, in ascending order. */
  scanTimes(after: number, countMax: number): RevisionTime[];
  /** Removes the rows of the table of revision times whose time is in `[first, last]`. */
  deleteTimes(first: number, last: number): void;
}
