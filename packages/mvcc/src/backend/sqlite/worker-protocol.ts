/**
 * The messages between the main thread and the storage worker. This file has only types, because the worker cannot
 * import our modules.
 */

import type { StreamStep } from '../image-form.js';

/** The `workerData` of a storage worker. */
export interface WorkerInput {
  readonly path: string;
  /** The resolved path of better-sqlite3, so that both threads load the same copy of the library. */
  readonly engine: string;
  /** Pragmas that the worker applies to its connection in addition to its defaults. */
  readonly settings: readonly string[];
  readonly copyNiceness: number;
}

interface WorkerRowAddress {
  readonly bucket: string;
  readonly key: Uint8Array;
}

/** The size of a complete copy, and the values that the requested bucket rows have in it. */
export interface CopyOutline {
  readonly bytes: number;
  readonly rows: readonly (Uint8Array | undefined)[];
}

export type WorkerRequest =
  | { readonly type: 'checkpoint' }
  /** Runs SQLite's integrity check. */
  | { readonly type: 'check' }
  /** Switches the database to WAL mode. */
  | { readonly type: 'use-log' }
  /** Starts writing a compact copy of the database into the empty file `target`. */
  | {
      readonly type: 'export';
      readonly target: string;
      readonly rows: readonly WorkerRowAddress[];
      /**
       * The URL of the module that writes the copy in another file format (see `ImageForm`). If undefined, the copy is
       * an SQLite database.
       */
      readonly module: string | undefined;
      /** Whether to leave the records out of the copy. */
      readonly isSkeleton?: boolean;
      /** Whether to write from front to back, with the `streamDatabase` of `module`. */
      readonly isInOrder?: boolean;
    }
  /** Writes the next part of the copy. */
  | { readonly type: 'export-more' }
  /** Begins a streamed snapshot with the `streamDatabase` of `module`. `skeleton` is the path of a copy without records. */
  | { readonly type: 'stream'; readonly module: string; readonly skeleton: string }
  | { readonly type: 'stream-more' }
  /** Begins to verify the database. `module` is the URL of the module that does so (see `ImageCheck`). */
  | { readonly type: 'verify'; readonly module: string }
  /** Continues the verification. */
  | { readonly type: 'verify-more' }
  /**
   * Starts reading the heads (the parts without the value) of all records from sequence number `from` on, in batches
   * like those of `Backend.scanHeads`.
   */
  | {
      readonly type: 'heads';
      readonly from: number;
      readonly countMax: number;
      readonly bytesMax: number;
    }
  /** Reads the next batch of record heads (records without their values). */
  | { readonly type: 'heads-more' }
  | { readonly type: 'close' };

/** The number of frames that the WAL had when a checkpoint began, and how many of them are now in the database file. */
export interface Checkpointed {
  readonly type: 'checkpointed';
  readonly logFrames: number;
  readonly movedFrames: number;
}

export type WorkerReply =
  | Checkpointed
  /** The copy is not complete yet, and has reached this size. With an `outline`, those bytes will not change again. */
  | { readonly type: 'exporting'; readonly bytes: number; readonly outline?: CopyOutline }
  /** The database copy is complete. `rows` are the values that the requested bucket rows have in it. */
  | { readonly type: 'exported'; readonly rows: readonly (Uint8Array | undefined)[] }
  /** The next step of a streamed snapshot, or undefined after the last one. */
  | { readonly type: 'streamed'; readonly step: StreamStep | undefined }
  /** No damage was found so far, and there is more to verify. */
  | { readonly type: 'verifying' }
  | { readonly type: 'verified' }
  | { readonly type: 'checked'; readonly report: string }
  | { readonly type: 'uses-log' }
  /** The next batch of record heads (records without their values), or undefined after the last one. */
  | { readonly type: 'heads'; readonly heads: Uint8Array | undefined }
  | { readonly type: 'closed' };
