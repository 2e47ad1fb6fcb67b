/** The error for a store that cannot open, or cannot continue. Errors of single requests are the client's `KvError`. */
import { brandError, CodedError } from '@kv/wire';

/** Every value of `EmbeddedError.code`. */
export type EmbeddedErrorCode =
  /** An option or a flag is invalid, or the package has been bundled or is incomplete. */
  | 'config'
  /** This version of Node cannot run the store. */
  | 'unsupportedNode'
  /** This or another process has the data directory open. */
  | 'inUse'
  /** The data directory belongs to a member of a cluster that has other members, or that has removed this one. */
  | 'clustered'
  /** etcd or a newer release wrote the data directory, or its store is some other kind of file. */
  | 'unsupportedData'
  /** An address of `listen` cannot be used. */
  | 'listen'
  /** The store or the WAL is damaged or incomplete. */
  | 'damaged'
  /** The disk is full, or a disk quota is exhausted. */
  | 'diskFull'
  /** A file could not be opened, read, written or synced. */
  | 'io'
  /** The store's thread has exhausted its JavaScript heap. */
  | 'outOfMemory'
  /** A defect in the store, or a failure that has no code of its own. */
  | 'internal';

/**
 * The error for an embedded store that cannot open or cannot continue. Distinguish cases by `code`. The message says
 * what happened and, where that is known, what to do. Errors of single requests are the client's `KvError`.
 */
export class EmbeddedError extends CodedError<EmbeddedErrorCode> {
  static {
    brandError(this, '@kv/embedded.EmbeddedError');
  }
}
