/** The control messages between the application's thread and the store's thread. Each client connection has a `MessagePort` of its own. */
import type { MessagePort } from 'node:worker_threads';
import type { EncodedError } from '@kv/threads';
import type { EmbeddedErrorCode } from './embedded-error.js';

/** The options that the store's thread needs, with their types checked and their defaults filled in. */
export interface StoreSettings {
  /** An absolute path. */
  readonly dataDir: string;
  readonly memoryBytes: number;
  readonly keepRevisions: number;
  readonly listen: readonly string[];
  readonly flags: Readonly<Record<string, string>>;
}

export type StoreRequest =
  /** The reply is `Opened`. The other requests reply with nothing. */
  | { readonly type: 'open'; readonly settings: StoreSettings }
  | { readonly type: 'connect'; readonly port: MessagePort }
  /** If the store has lost its files, the reply follows the notice of that. */
  | { readonly type: 'check' }
  | { readonly type: 'close' };

/** An `EmbeddedError` on its way between the threads. The store's thread also sends one as a notice if the running member fails. */
export interface Failure {
  readonly type: 'failure';
  readonly code: EmbeddedErrorCode;
  readonly message: string;
  readonly cause: EncodedError | undefined;
  /** Set if the store has lost its files, and stays open so that the application can save a snapshot. */
  readonly isReadable?: boolean;
}

export interface Opened {
  readonly type: 'opened';
  readonly urls: readonly string[];
}

export type StoreReply = Opened | Failure | undefined;
