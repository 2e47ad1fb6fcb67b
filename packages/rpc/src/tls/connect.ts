/** Opens TLS connections whose server is judged by {@link verifyChain}. */
import * as tls from 'node:tls'; // In a browser, import '@kv/client/browser'.
import { realTime } from '../clock.js';
import { TrustedAuthorities } from './authorities.js';
import { replaceVerdict } from './handshake.js';
import { presentedCertificates, presentedChain } from './presented.js';
import { systemAuthorities } from './system-authorities.js';
import { verifyChain, type Refusal } from './verify-chain.js';

export interface VerifiedOptions extends tls.ConnectionOptions {
  /** The default is `ca`, or else the CAs of the machine. The CAs inside a `secureContext` do not count. */
  readonly authorities?: TrustedAuthorities;
  /** The name or address that the certificate must have. The default is `servername`, or else `host`. */
  readonly verifiedName?: string;
  /** Called once the server has passed all other checks, before any application data pass. It refuses the server by returning an error. */
  readonly admit?: (socket: tls.TLSSocket) => Error | undefined;
}

/** Users of the client library know Node's messages for the common problems. */
const MESSAGES: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'certificate has expired',
  CERT_NOT_YET_VALID: 'certificate is not yet valid',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'self-signed certificate',
  SELF_SIGNED_CERT_IN_CHAIN: 'self-signed certificate in certificate chain',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'unable to get local issuer certificate',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'unable to verify the first certificate',
};

/** The peer's certificate was refused. */
export class CertificateError extends Error {
  readonly code: string;
  /** The problem in Go's words. */
  readonly reason: string;

  constructor({ code, reason }: Refusal, message: string = MESSAGES[code] ?? reason) {
    super(message);
    this.code = code;
    this.reason = reason;
  }
}

function serverProblem(socket: tls.TLSSocket, options: VerifiedOptions): Error | undefined {
  const { ca, verifiedName, servername } = options;
  const host = [verifiedName, servername, options.host].find(Boolean) ?? 'localhost';
  const authorities =
    options.authorities ??
    (ca === undefined ? TrustedAuthorities.system() : new TrustedAuthorities(...[ca].flat()));
  const chain = presentedChain(socket);
  const verdict = verifyChain({
    chain,
    authorities,
    usage: 'server',
    host,
    nowMs: realTime.wallMs(),
  });
  const [leaf] = presentedCertificates(socket);
  if (verdict.ok) return leaf && options.checkServerIdentity?.(host, leaf.toLegacyObject());
  if (leaf === undefined || verdict.code !== 'ERR_TLS_CERT_ALTNAME_INVALID')
    return new CertificateError(verdict);
  const cert = leaf.toLegacyObject();
  const message = tls.checkServerIdentity(host, cert)?.message;
  return Object.assign(new CertificateError(verdict, message), { host, cert });
}

/**
 * Works like `tls.connect`, except that `checkServerIdentity` can only add a condition. Only `rejectUnauthorized: false` turns the
 * verification off; the variable NODE_TLS_REJECT_UNAUTHORIZED does not.
 */
export function connectVerified(options: VerifiedOptions): tls.TLSSocket {
  if (options.rejectUnauthorized === false) return tls.connect(options);
  let result: { readonly error: Error | undefined } | undefined;
  const verdict = (): Error | undefined =>
    (result ??= { error: serverProblem(socket, options) ?? options.admit?.(socket) }).error;
  const socket: tls.TLSSocket = tls.connect({
    ...options,
    // OpenSSL needs CAs only to complete the chain of our own certificate, and it is slow to parse those of the machine.
    ca: options.ca ?? (options.cert === undefined ? [] : systemAuthorities()),
    rejectUnauthorized: true,
    // In a resumed session, the server presents no chain.
    session: undefined,
    checkServerIdentity: verdict,
  });
  replaceVerdict(socket, verdict);
  return socket;
}
