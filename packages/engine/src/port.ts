/**
 * The interface of a storage engine: it keeps key-value pairs of bytes in order, reads one synchronously, and writes
 * many atomically. The rest of a backend is built on it, and is the same for all engines. `engineContract` in
 * `@kv/engine/testing` tests an implementation.
 */

/** A write of one pair. Without a value, the pair is deleted if it exists. */
export interface Change {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

export interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * A range of the engine's contents in byte order, as of the moment when the listing was opened. Until it is closed, the
 * engine must keep those contents.
 */
export interface Listing<T> {
  /** Resolves with the next part, or with an empty array at the end. */
  next(): Promise<readonly T[]>;
  /** Must be called exactly once, whether or not everything was read, and before the engine is closed. */
  close(): Promise<void>;
}

export interface StorageEngine {
  /** Reads one value synchronously. The caller owns the returned bytes. */
  get(key: Uint8Array): Uint8Array | undefined;
  /**
   * Applies the changes atomically, and resolves when they are durable. The caller starts one write at a time, does not
   * modify the bytes until it has resolved, and writes nothing more after a failure.
   */
  write(changes: readonly Change[]): Promise<void>;
  /** Lists the pairs with `from <= key < to`, as they are at this call. */
  pairs(from: Uint8Array, to: Uint8Array): Listing<Pair>;
  /** Like `pairs`, without reading the values. */
  keys(from: Uint8Array, to: Uint8Array): Listing<Uint8Array>;
  /** Rewrites the files to free the space of deleted and replaced pairs: of all, or at least of those in `range`. */
  compact(range?: readonly [from: Uint8Array, to: Uint8Array]): Promise<void>;
  /** Returns the approximate size of the engine's tables, without I/O. A member never compacts an engine by itself that omits this method. */
  fileBytes?(): number;
  /** Releases all resources. It is called once. */
  close(): Promise<void>;
}

/** What the package of an engine exports. */
export interface EngineModule {
  /** Opens the engine's files in the existing folder `path`, and creates them if there are none. */
  open(path: string): Promise<StorageEngine>;
}
