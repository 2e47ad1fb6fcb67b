/**
 * The error for an unusable TLS file or setting. Its message is Go's text where etcd prints one, and its hint names the
 * file or flag to check.
 */
import { brandError, CodedError } from '@kv/wire';

export type TlsErrorCode =
  /** A file cannot be read. */
  | 'unreadable'
  /** A file does not contain the kind of data that its flag requires. */
  | 'malformed'
  /** The private key does not match the certificate, or only one of the two is configured. */
  | 'mismatched'
  /** The certificate of `--auto-tls` cannot be written. */
  | 'unwritable';

/**
 * An unusable TLS file or setting. `instanceof` works even across duplicate installs of this package. Use `code` to
 * tell the cases apart.
 */
export class TlsError extends CodedError<TlsErrorCode> {
  static {
    brandError(this, '@kv/server.TlsError');
  }

  /** Advice for the operator, which names the setting or file to check. */
  readonly hint: string;

  constructor(code: TlsErrorCode, message: string, hint: string, options?: ErrorOptions) {
    super(code, message, options);
    this.hint = hint;
  }
}
