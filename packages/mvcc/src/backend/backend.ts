/**
 * The storage port. A backend stores records in order of their sequence numbers and small rows in named buckets, and
 * changes both in atomic transactions. Replicated tables are buckets too. A backend knows nothing of keys, revisions or
 * checksums. Reads and writes are synchronous, and a backend has one owner.
 *
 * `backendContract` of `@kv/mvcc/testing` tests these guarantees for each implementation:
 * - B1 All changes between `begin` and `commit` appear together or, after `rollback` or a crash, not at all.
 * - B2 After a crash the backend holds the state after some commit, which is no older than the last commit that a
 * resolved `checkpoint()` covered.
 * - B3 Reads inside a transaction see the changes of that transaction.
 * - B4 The caller does not change the bytes that it passes until the transaction ends, and the backend keeps no
 * reference to them afterwards. Returned bytes belong to the caller and are never reused.
 */

import type { BackendFormats } from './format-port.js';
import type { ImageCheck, ImageForm } from './image-form.js';

/** The disk space that a backend has allocated, and how much of it is in use. */
export interface BackendSize {
  /** The size of the database in bytes, including free pages. The storage quota is compared with this number. */
  readonly bytes: number;
  /** `bytes` minus free pages. */
  readonly inUseBytes: number;
  /**
   * The bytes of committed changes that no checkpoint has moved from SQLite's WAL into the database file yet. The
   * number is 0 after a checkpoint if nothing was written since, even though the WAL file keeps its size.
   */
  readonly logBytes: number;
}

/** One row of a bucket. */
export interface BackendRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Identifies a row by its bucket and key. */
export interface RowAddress {
  readonly bucket: string;
  readonly key: Uint8Array;
}

/** A consistent snapshot of the database, to be read as a stream. */
export interface BackendImage {
  readonly bytes: number;
  /**
   * The values of the bucket rows that the caller of `exportImage` asked for, as of the snapshot and in the requested
   * order. A missing row is undefined.
   */
  readonly rows: readonly (Uint8Array | undefined)[];
  /**
   * The bytes of the snapshot in order. Each chunk belongs to the consumer. The iterator yields exactly `bytes` bytes,
   * or throws.
   */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Frees the disk space of the snapshot. Idempotent. */
  close(): Promise<void>;
}

/** Loads the records of a new store in bulk, without a transaction. */
export interface RecordLoader {
  /** The buffer that the offset returned by `place` refers to. Each call of `place` may replace it. */
  readonly bytes: Uint8Array;
  /**
   * Reserves room for the next record and returns its offset in `bytes`. The caller must write the record's head (key
   * and revisions) and then its tail (value) there before it calls any other method. `seq` must increase from call to
   * call.
   */
  place(seq: number, headBytes: number, tailBytes: number): number;
  /**
   * Backpressure: returns a promise to await before the next record if too many writes are pending, and otherwise
   * undefined.
   */
  gate(): Promise<void> | undefined;
  /** Completes the load. Call it after the last record. */
  finish(): Promise<void>;
  /** Releases the loader's resources. If `finish` was not called, the store is unusable. */
  close(): Promise<void>;
}

/** The table of records in an SQLite database file. */
export interface RecordFileAddress {
  /** It belongs to the backend, and is only read from. Closing it would drop SQLite's locks on the file. */
  readonly descriptor: number;
  readonly pageBytes: number;
  readonly rootPage: number;
}

export interface FiledRecords {
  readonly file: RecordFileAddress;
  /** Records from this sequence number on are probably not in the file yet. */
  readonly belowSeq: number;
}

export interface Backend {
  /** The name of the store in error messages: a path, or `memory`. */
  readonly name: string;
  /**
   * Support for data formats above 1. A backend without it stays at format 1, and cannot use features that need a later
   * format.
   */
  readonly formats?: BackendFormats;
  begin(): void;
  commit(): void;
  rollback(): void;

  /**
   * Appends a record, which is one change of a key. `seq` is higher than every sequence number ever appended, and at
   * most 2^53 - 1. `head` (key and revisions) and `tail` (value) are stored separately so that {@link
   * Backend.scanHeads} need not read the values.
   */
  appendRecord(seq: number, head: Uint8Array, tail: Uint8Array): void;
  /**
   * Sets whether later transactions store their values compressed, which needs data format 4, and whether they may use the
   * dictionary, which needs format 5. Reads always return the bytes that were appended. A backend omits this method if it cannot compress, or decides that by itself.
   */
  compressValues?(isOn: boolean, usesDictionary?: boolean): void;
  /**
   * Starts a bulk load, or returns undefined if the backend has nothing faster than `appendRecord`. Call it only
   * between transactions, on a store without records. No other method may be called until the loader is closed.
   */
  loadRecords?(): RecordLoader | undefined;
  /**
   * Returns the record's head (key and revisions) followed by its tail (value), or undefined if there is no such
   * record.
   */
  readRecord(seq: number): Uint8Array | undefined;
  /**
   * Returns the records with these sequence numbers, concatenated in the given order, each as head followed by tail.
   * Records that do not exist are left out.
   */
  readRecords(seqs: readonly number[]): Uint8Array;
  /**
   * Like `readRecords`, but a tail may still be compressed, so that the caller can expand it where it needs the value. A backend that
   * does not compress omits this method.
   */
  readStoredRecords?(seqs: readonly number[]): Uint8Array;
  /** Says where a list can read records without this backend. Only an SQLite database in a file has such a place. */
  filedRecords?(): FiledRecords | undefined;
  /** Deletes all records whose sequence numbers are in `[first, last]`. */
  deleteRecords(first: number, last: number): void;
  /**
   * Returns the heads (the parts without the value) of the records with `seq >= from` in ascending order, concatenated;
   * a head encodes its own length. The result has at most `countMax` heads and `bytesMax` bytes, but at least one head
   * if any is left. It is empty when no records are left. `bytesMax` may be Infinity.
   */
  scanHeads(from: number, countMax: number, bytesMax: number): Uint8Array;
  /**
   * Yields the heads (the parts without the value) of all records from sequence number `from` on, in batches like those
   * of `scanHeads`, while a worker thread reads ahead. The caller must not write meanwhile. A backend omits this method
   * if reading ahead would not be faster.
   */
  headsAhead?(from: number, countMax: number, bytesMax: number): AsyncIterable<Uint8Array>;
  /**
   * Verifies every record and row in a worker thread. The caller must not write meanwhile. Rejects with MvccError `corrupt`, or with the
   * reason of `signal`. Without this method, the store verifies them on the main thread.
   */
  verifyInThread?(check: ImageCheck, signal: AbortSignal): Promise<void>;
  /** Like `scanHeads`, but returns whole records: each head is followed by its tail, which holds the value. */
  scanRecords(from: number, countMax: number, bytesMax: number): Uint8Array;

  /** Returns a copy of the row's value, or undefined if there is no such row. */
  readRow(bucket: string, key: Uint8Array): Uint8Array | undefined;
  writeRow(bucket: string, key: Uint8Array, value: Uint8Array): void;
  deleteRow(bucket: string, key: Uint8Array): void;
  /**
   * Returns up to `countMax` rows of a bucket in byte order of their keys, starting after the key `after`, or at the
   * first row if `after` is undefined.
   */
  scanRows(bucket: string, after: Uint8Array | undefined, countMax: number): BackendRow[];
  /** The names of all buckets that have rows, in byte order. */
  bucketNames(): string[];

  /**
   * Makes everything that was committed before this call durable. Checkpoints run one at a time, concurrently with
   * transactions. Rejects with `MvccError` if the disk fails.
   *
   * If a checkpoint needs writes to pause, it signals that through `gate` and calls `commitOpen` once or twice. A
   * caller that keeps a transaction open across event-loop iterations should commit it in that callback.
   */
  checkpoint(commitOpen?: () => void): Promise<void>;
  /**
   * Backpressure: if a promise is returned, the caller should await it before the next transaction. Not waiting is
   * safe, but lets SQLite's WAL grow. The promise never rejects.
   */
  gate(): Promise<void> | undefined;
  /**
   * Leaves the later transactions to another thread, also after `replace`. A caller that respects `gate` then waits for a sync only in
   * `reclaim`, `verify` and `close`. A backend that never writes on the calling thread omits this method. While the thread starts,
   * this method and `gate` return the same promise.
   */
  writeInThread?(): Promise<void> | undefined;
  size(): BackendSize;
  /** Frees the memory that the load since the previous call has not needed. It may be called at any time, also in a transaction. */
  trimMemory?(): void;
  /**
   * Runs `read` at once; call it outside a transaction. A backend that needs long to tell a failed read from damage implements this, and
   * does that work on another thread. It stays usable after an error.
   */
  readInBackground?<T>(read: () => T): Promise<T>;
  /** Whether the database was deleted or moved while it is open. A backend that implements this stays readable then. */
  isGone?(): boolean;
  /** Returns up to `pagesMax` free pages to the file system. The result is `done` when no free pages are left. */
  reclaim(pagesMax: number): 'more' | 'done';
  /** Like `reclaim`, without blocking. Returns undefined if the backend writes on the calling thread. */
  reclaimInThread?(pagesMax: number): Promise<'more' | 'done'> | undefined;
  /**
   * Like `reclaim`, but as a part of the open transaction, so that it waits for no other thread and needs no commit of its own. If that
   * transaction is the first after a checkpoint, it also shortens the file of the write-ahead log.
   */
  releaseSpace?(bytesMax: number): void;
  /** Whether the file of the write-ahead log is larger than `releaseSpace` would leave it. */
  hasLargeLog?(): boolean;
  /** Whether `size` goes on counting the records that the open transaction has deleted, until that is committed. */
  defersDeletions?(): boolean;
  /** The size of the files with their garbage. A backend omits this method if that is `size().bytes`. */
  fileBytes?(): number;
  /** Does the work of `compact` in parts, one for each step of the iterator. */
  compactInParts?(): AsyncIterable<void>;
  /**
   * Rewrites the backend's files without deleted data. This takes long and runs concurrently with transactions. A
   * backend omits this method if `reclaim` frees all space. Rejects with MvccError `disk-full`, after which the store
   * remains usable and unchanged.
   */
  compact?(): Promise<void>;
  /**
   * Takes a consistent snapshot that includes at least every commit made before this call. Transactions continue
   * meanwhile, and a finished snapshot stays readable after this database is replaced or closed. Aborting `signal`
   * cancels the work.
   *
   * Without a `form`, the snapshot is an SQLite database, which is what members exchange; the in-memory backend uses an
   * encoding of its own. Such a snapshot must pass `check`, if one is given. A `form` verifies the data itself as it
   * reads them.
   *
   * Errors are MvccError: `disk-full`, now or while the snapshot is read, if it would take disk space that the store
   * needs; `replaced` if the database was replaced before the snapshot was complete; `corrupt` if the store is damaged.
   */
  exportImage(
    rows?: readonly RowAddress[],
    signal?: AbortSignal,
    form?: ImageForm,
    check?: ImageCheck,
  ): Promise<BackendImage>;
  /**
   * Like `exportImage`, but the snapshot is produced while it is read, by the `streamDatabase` of `module`. The caller
   * must not delete a record until it has closed the snapshot. Reading fails once the database is replaced or closed.
   */
  streamImage?(
    rows: readonly RowAddress[],
    signal: AbortSignal | undefined,
    module: string,
  ): Promise<BackendImage>;
  /**
   * Checks that a file of this size may be written next to the database. Rejects with MvccError `disk-full` if the file
   * would take space that the store needs. A backend without a disk omits this method.
   */
  assertRoom?(bytes: number): Promise<void>;
  /**
   * Commits to replacing this database by the closed snapshot file `path`, which is in the same directory. Once the
   * promise resolves, the next open finds the new database, even after a crash. All background work is stopped, and
   * only reads and {@link Backend.replace} may follow.
   */
  prepareReplacement(path: string): Promise<void>;
  /**
   * Closes this backend, discarding any open transaction, and synchronously opens the database that
   * `prepareReplacement` staged, under the same name and lock.
   */
  replace(): Backend;
  /**
   * Checks the structure of the whole database and returns up to 100 problems. This takes long, so only tools and
   * start-up options use it.
   */
  verify(): string[];
  /** Releases all resources. Idempotent. Changes that no checkpoint has covered are not guaranteed to be durable. */
  close(): Promise<void>;
}
