/** The errors of this package. No message quotes a key, because an operator may have given the secret one by mistake. */
import { brandError, CodedError } from '@kv/wire';

/**
 * - `badKey`: a recipient or an identity file is malformed or cannot be read.
 * - `wrongKey`: the file was encrypted for none of the identities.
 * - `damaged`: the file was changed or truncated, or is no binary age file for an X25519 key.
 */
export type AgeErrorCode = 'badKey' | 'wrongKey' | 'damaged';

export const ONLY_X25519 =
  'but only the X25519 keys that `age-keygen` creates by default are supported';

export class AgeError extends CodedError<AgeErrorCode> {
  static {
    brandError(this, '@kv/age.AgeError');
  }
}
