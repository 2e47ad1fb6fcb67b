/** The one error class of this package. Outcomes, such as a dropped proposal, are values and not errors. */
import { brandError, CodedError } from '@kv/wire';

/**
 * The kind of a `RaftError`.
 * - `malformed`: bytes are not the expected protobuf message, or hold a number outside its range.
 * - `invalidConfig`: a {@link RaftConfig} has problems, which the message lists, or `bootstrap` was called wrongly.
 * - `invalidMessage`: no correct member would send this message, for example because its entries are out of order.
 *   Nothing was changed. Count the error and close the connection.
 * - `commitBeyondLog`: this member has acknowledged entries that its log does not have, so its data was lost or is an
 *   old copy. Nothing was changed. The member must be removed and added again.
 * - `invalidConfChange`: a committed configuration change does not fit the active configuration.
 * - `storage`: the storage has failed or broken its contract; see `cause`. The node must not be used again.
 */
export type RaftErrorCode =
  | 'malformed'
  | 'invalidConfig'
  | 'invalidMessage'
  | 'commitBeyondLog'
  | 'invalidConfChange'
  | 'storage';

/**
 * An operational error of Raft. Distinguish cases by `code`. `instanceof` also works across duplicate installs of this
 * package.
 */
export class RaftError extends CodedError<RaftErrorCode> {
  static {
    brandError(this, '@kv/raft.RaftError');
  }
}
