/**
 * The errors in communication between members. None of them is fatal to the member, because Raft retries whatever it
 * needs.
 */
import { brandError, CodedError } from '@kv/wire';

export type PeerErrorCode =
  /** A peer sent invalid data. */
  | 'malformed'
  /** None of the peer's addresses responded in time. */
  | 'unreachable'
  /** The peer refused the request. */
  | 'refused'
  /** The transport has been closed. */
  | 'closed';

export interface PeerErrorOptions extends ErrorOptions {
  readonly reason?: 'diskFull';
}

/**
 * An error in communication with another member. Distinguish cases by `code`. `instanceof` works even if this package
 * is installed more than once.
 */
export class PeerError extends CodedError<PeerErrorCode> {
  static {
    brandError(this, '@kv/server.PeerError');
  }

  /**
   * Why the peer refused, if the sender should react to it. `diskFull` means that the peer has no disk space for the
   * data.
   */
  readonly reason?: 'diskFull';

  constructor(code: PeerErrorCode, message: string, options?: PeerErrorOptions) {
    super(code, message, options);
    if (options?.reason !== undefined) this.reason = options.reason;
  }
}
