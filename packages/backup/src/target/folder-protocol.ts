/** The messages between `IsolatedFolder` and its helper process. Each request gets one reply with the same `id`. */
import type { EncodedError } from '@kv/threads';
import type { ScanRange } from './target.js';

/** `transfer` identifies one file that is being read or written. */
export type FolderRequest =
  | { readonly type: 'list'; readonly after: string; readonly reportsProgress?: boolean }
  | { readonly type: 'folders' }
  /** Starts a transfer like `read`, whose chunks are pages of a listing. */
  | { readonly type: 'scan'; readonly transfer: number; readonly range: ScanRange }
  | { readonly type: 'remove'; readonly name: string }
  | { readonly type: 'sweep'; readonly beforeMs: number }
  /** The first two start a transfer. `write` and `chunk` are answered when the next chunk is wanted. */
  | { readonly type: 'read' | 'write'; readonly transfer: number; readonly name: string }
  | { readonly type: 'chunk'; readonly transfer: number; readonly bytes: Uint8Array }
  /** `next` is answered with a chunk, or with nothing at the end of the file. `commit` completes a write. */
  | { readonly type: 'next' | 'commit'; readonly transfer: number }
  /** Ends a transfer in any state. It is answered when an incomplete file has been deleted. */
  | { readonly type: 'release'; readonly transfer: number };

export interface ToHelper {
  readonly id: number;
  readonly request: FolderRequest;
}

/** The helper's first message. It is sent before the folder is touched, so it comes even if the folder hangs. */
export const STARTED = 'started';

export interface FromHelper {
  readonly id: number;
  /** Such a message precedes the reply to a `list` that has asked for it. */
  readonly isProgress?: true;
  readonly value?: unknown;
  readonly error?: EncodedError;
}
