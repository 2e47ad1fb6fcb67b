/**
 * The error for an unusable `--auth-token` value. Its message is the one that etcd prints, and its hint tells the
 * operator what to fix.
 */
import { brandError, CodedError } from '@kv/wire';

const TEXTS = {
  'invalid-options': 'auth: invalid auth options',
  'missing-key': 'auth: missing key data',
  'mismatched-keys': "auth: public and private keys don't match",
} as const;

export type AuthTokenErrorCode = keyof typeof TEXTS;

/** Tell these errors apart by `code`. `instanceof` works even if this package is installed twice. */
export class AuthTokenError extends CodedError<AuthTokenErrorCode> {
  static {
    brandError(this, '@kv/server.AuthTokenError');
  }

  readonly hint: string;

  constructor(code: AuthTokenErrorCode, hint: string, options?: ErrorOptions) {
    super(code, TEXTS[code], options);
    this.hint = `--auth-token: ${hint}`;
  }
}
