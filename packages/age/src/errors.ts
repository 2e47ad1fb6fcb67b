/** The errors of this package. No message quotes a key, because an operator may have given the secret one by mistake. */
import { brandError, CodedError } from '@kv/wire';

/**
 * - `badKey`: a recipient or an identity file is malformed or cannot be read.
 * - `wrongKey`: the file was encrypted for none of the identities.
 * - `damaged`: the file was changed or truncated, or is no binary age file for a key of `age-keygen`.
 */
export type AgeErrorCode = 'badKey' | 'wrongKey' | 'damaged';

export const ONLY_NATIVE = 'but only the keys that `age-keygen` creates are supported';

export class AgeError extends CodedError<AgeErrorCode> {
  static {
    brandError(this, '@kv/age.AgeError');
  }
}
