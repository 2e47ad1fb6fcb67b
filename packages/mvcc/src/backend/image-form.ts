/**
 * The interfaces for writing a snapshot in another file format, such as etcd's, and for verifying a snapshot. This
 * package knows how to read a store, and the caller that asks for the snapshot supplies the code that writes it.
 */
import type { Backend } from './backend.js';
import type { BackendFormats } from './format-port.js';

/**
 * The read operations that copying a store needs. A backend provides them, and so does a separate connection to its
 * database.
 */
export type StoreSource = Pick<
  Backend,
  'name' | 'scanRecords' | 'readRow' | 'scanRows' | 'bucketNames'
> & {
  readonly scanHeads?: Backend['scanHeads'];
  /** Reads the data format and the revision times. It is absent if the store can only have data format 1. */
  readonly formats?: Pick<BackendFormats, 'current' | 'scanTimes'>;
};

/** A `StoreSource` that can also look records up by sequence number, as a member does when it serves a read. */
export type VerifiableSource = StoreSource & Pick<Backend, 'scanHeads' | 'readRecords'>;

/**
 * Verifies a snapshot that is in the backend's own format. The store supplies it, because a backend knows nothing of
 * checksums.
 */
export interface ImageCheck {
  /** URL of an ES module that exports `verifyDatabase`, a `VerifyDatabase`, and `streamDatabase`. A worker thread loads it. */
  readonly module: string;
  /** Verifies a store that is in memory, all at once. */
  readonly verify: (source: VerifiableSource) => void;
}

/**
 * Verifies a complete copy of the database in short steps. `database` is a better-sqlite3 connection to the copy.
 * Throws MvccError `corrupt` if it is damaged.
 */
export type VerifyDatabase = (database: unknown) => Generator<undefined, void>;

export interface ImageForm {
  /**
   * The URL of an ES module that exports `copyDatabase`, a `CopyDatabase`. The worker thread that writes the
   * snapshot loads it, so none of its code runs on the main thread.
   */
  readonly module: string;
  /** Whether that module also exports `streamDatabase`, a `StreamDatabase`. */
  readonly canStream?: boolean;
  /**
   * From this size of the database on, a copy in a file may be read while it is still being written. Whatever would have failed the copy
   * then fails its reader, before the last byte. The module must also export `copyInOrder`.
   */
  readonly earlyBytesMin?: number;
  /** Returns the whole snapshot of a store that is in memory. */
  readonly copy: (source: StoreSource) => Uint8Array;
}

/**
 * Writes a snapshot into the empty file `target`, and yields the file's size every few mebibytes. `database` is a
 * better-sqlite3 connection with an open read transaction, to be read with `SqliteSource`.
 */
export type CopyDatabase = (
  database: unknown,
  target: string,
) => Generator<number, void, undefined>;

/**
 * Like `CopyDatabase`, but it writes from front to back. It yields `sizing` until it knows the size of the complete file, and then how many
 * of those bytes are written.
 */
export type CopyInOrder = (
  database: unknown,
  target: string,
) => Generator<'sizing' | { readonly written: number; readonly bytes: number }, void>;

/**
 * A streamed snapshot yields `sizing` every few milliseconds until it knows its size, then that size, and then its bytes. Each
 * chunk has a buffer of its own, which moves to another thread.
 */
export type StreamStep = 'sizing' | number | Uint8Array;

/**
 * Produces a snapshot from front to back. `live` is a better-sqlite3 connection to the store, and `skeleton` one to a
 * copy of the store without its records. `streamedSource` reads the two as one store.
 */
export type StreamDatabase = (live: unknown, skeleton: unknown) => Generator<StreamStep, void>;
