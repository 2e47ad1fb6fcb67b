/** The start-up data of the writer thread, and the messages between it and the main thread. */
import type { MessagePort } from 'node:worker_threads';
import type { SharedChanges } from './changes.js';
import type { Checkpointed } from './worker-protocol.js';

export interface WriterInput {
  readonly path: string;
  /** The resolved path of better-sqlite3, so that both threads load the same copy of the library. */
  readonly engine: string;
  /** The URLs of the modules of this package that the writer thread imports. */
  readonly modules: Readonly<Record<'connection' | 'statements' | 'zstd', string>>;
  /** The text of the dictionary for compression. */
  readonly dictionary: string;
  /** The pragmas of the writer thread's connection. */
  readonly settings: readonly string[];
  /**
   * A shared counter of the transactions that are not written yet. The main thread increments it; the writer thread decrements it
   * and notifies waiters. After a failed write it is set to `failedLeft`.
   */
  readonly left: Int32Array<SharedArrayBuffer>;
  readonly failedLeft: number;
  /**
   * The MessagePort on which the writer thread posts the `EncodedError` of a failed write. It does so before it marks
   * the shared counter `left` as failed (`failedLeft`).
   */
  readonly failures: MessagePort;
}

/**
 * A transaction to write, a step of a defragmentation, a checkpoint, or the request to close the connection. `ping` does nothing; its reply
 * shows that the thread has opened the database. `trim` frees its page cache.
 */
export type WriterRequest =
  | SharedChanges
  | { readonly reclaimedPagesMax: number }
  | { readonly movedBytesMax: number }
  | 'ping'
  | 'trim'
  | 'close';

/** Only a step of a defragmentation and a checkpoint that was run have a result. */
export type WriterReply = 'more' | 'done' | Checkpointed | undefined;

/**
 * The value that the shared counter of unwritten transactions (`left`) gets after a failed write. It is so far below
 * zero that later increments cannot make it look healthy.
 */
export const FAILED_LEFT: number = -(2 ** 30);
