/** The errors that keep a proxy from starting. Each names the output stream on which etcd prints it. */
import { listenFailure } from '@kv/base';
import { brandError, CodedError } from '@kv/wire';

export type ProxyErrorCode =
  /** A flag or an address is invalid. */
  | 'invalid'
  /** A host name without an address, or a domain without records. */
  | 'notFound'
  /** The proxy cannot listen on the address. */
  | 'listen'
  /** The TLS settings or certificates are invalid. */
  | 'tls';

export class ProxyError extends CodedError<ProxyErrorCode> {
  static {
    brandError(this, '@kv/proxy.ProxyError');
  }

  /** Default: standard error. */
  readonly stream: 'stdout' | 'stderr';

  constructor(
    code: ProxyErrorCode,
    message: string,
    options: ErrorOptions & { readonly stream?: 'stdout' | 'stderr' } = {},
  ) {
    super(code, message, options);
    this.stream = options.stream ?? 'stderr';
  }
}

/** Returns the error with Go's text, such as `listen tcp 127.0.0.1:23790: bind: address already in use`. */
export function listenError(address: string, cause: unknown): ProxyError {
  return new ProxyError('listen', listenFailure('tcp', address, cause), { cause });
}
