/**
 * The interface to the storage that holds a backup, such as a folder or a bucket. Files become visible only when they
 * are complete, and are never modified in place. `targetContract` in `../testing` tests an implementation.
 */
import type { Identities } from '@kv/age';

export interface StoredFile {
  /** The path of the file relative to the target, with `/` between folders. */
  readonly name: string;
  readonly bytes: number;
}

/** A part of one folder of a target. `after`, `before` and `floor` are compared with the names inside that folder. */
export interface ScanRange {
  readonly folder: string;
  readonly after?: string;
  readonly before?: string;
  /** Asks only for this many files, which need not be the first. */
  readonly limit?: number;
  /** The most files that a page should have. */
  readonly pageFiles?: number;
  /** Announces that the caller will often ask for names after this one, so the target may cache them. It must not sort after `after`. */
  readonly floor?: string;
}

export interface BackupTarget {
  /** The path or URL of the target, for use in messages. */
  readonly address: string;
  /** The keys for reading encrypted files, which `withIdentities` adds. A member's own target has none. */
  readonly identities?: Identities;
  /**
   * Lists the files whose names sort after `after`, in byte order. A target to which nothing was written yet has no
   * files. A target may call `onProgress` whenever a part of a long listing has arrived.
   */
  list(after?: string, onProgress?: () => void): Promise<readonly StoredFile[]>;
  /** Lists a range in byte order, in pages. Without this method and `folders`, the cost of a round grows with the age of the backup. */
  scan?(range: ScanRange): AsyncIterable<readonly StoredFile[]>;
  /** Returns the names of the folders directly below the target. */
  folders?(): Promise<readonly string[]>;
  /** Streams the contents of a file. The stream fails if there is no such file. */
  read(name: string): AsyncIterable<Uint8Array>;
  /**
   * Writes a file, replacing any file of the same name, and resolves when it is durable. An incomplete file is never
   * visible, even after a crash. If `chunks` throws, the write rejects with that error. Chunks are read one at a time,
   * as fast as the target accepts them. The caller may reuse a chunk's memory once the next chunk is asked for.
   *
   * `expectedBytes` is an estimate of the size, from which a bucket chooses the part size of its upload. A wrong
   * estimate does not change what is written.
   */
  write(
    name: string,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
    expectedBytes?: number,
  ): Promise<void>;
  /** Deletes a file. It is not an error if the file does not exist. */
  remove(name: string): Promise<void>;
  /** Deletes the remains of incomplete writes that began before this time, in milliseconds since 1970. */
  sweep(beforeMs: number): Promise<void>;
  close(): void;
}
