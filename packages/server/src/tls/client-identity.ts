/**
 * Decides whether a client certificate is accepted. Node verifies the chain; the allowed names and the revocation list
 * are then checked as etcd checks them. Failures are described with Go's error texts.
 */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { PeerCertificate, TLSSocket } from 'node:tls';
import { serialText } from './revocation-list.js';
import type { TlsSettings } from './tls-settings.js';

/**
 * Go's texts for the common verification errors (crypto/x509 verify.go). Other errors are reported with OpenSSL's code.
 */
const UNKNOWN_AUTHORITY = 'x509: certificate signed by unknown authority';
const EXPIRED = 'x509: certificate has expired or is not yet valid';
const REASONS: ReadonlyMap<string, string> = new Map([
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', UNKNOWN_AUTHORITY],
  ['UNABLE_TO_GET_ISSUER_CERT', UNKNOWN_AUTHORITY],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', UNKNOWN_AUTHORITY],
  ['SELF_SIGNED_CERT_IN_CHAIN', UNKNOWN_AUTHORITY],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', UNKNOWN_AUTHORITY],
  ['CERT_HAS_EXPIRED', EXPIRED],
  ['CERT_NOT_YET_VALID', EXPIRED],
  ['INVALID_PURPOSE', 'x509: certificate specifies an incompatible key usage'],
]);

/** etcd's text for a certificate whose names are not among the allowed ones. */
export const NAME_NOT_ALLOWED = 'client certificate authentication failed';

function validFor(certificate: X509Certificate, name: string): boolean {
  return isIP(name) === 0
    ? certificate.checkHost(name, { subject: 'never' }) !== undefined
    : certificate.checkIP(name) !== undefined;
}

function namesAllowed(
  socket: TLSSocket,
  certificate: X509Certificate,
  settings: TlsSettings,
): boolean {
  const { allowedCommonNames, allowedHostnames } = settings;
  if (allowedCommonNames.length > 0) {
    const name: unknown = socket.getPeerCertificate().subject.CN;
    return typeof name === 'string' && allowedCommonNames.includes(name);
  }
  if (allowedHostnames.length === 0) return true;
  return allowedHostnames.some((name) => validFor(certificate, name));
}

/** Returns why the client's certificate chain failed verification, or undefined if there was no verification error. */
export function verificationProblem({ authorizationError }: TLSSocket): string | undefined {
  // On a server socket, Node stores an error code here, or null, although its types declare an Error.
  const code = authorizationError as unknown;
  if (typeof code !== 'string') return undefined;
  return `tls: failed to verify certificate: ${REASONS.get(code) ?? code}`;
}

/** Returns Go's error text for a certificate that is not valid for `host` (crypto/x509 HostnameError). */
function hostnameProblem(host: string, { subjectaltname = '' }: PeerCertificate): string {
  const isAddress = isIP(host) !== 0;
  const kind = isAddress ? 'IP Address:' : 'DNS:';
  const valid = subjectaltname
    .split(', ')
    .filter((each) => each.startsWith(kind))
    .map((each) => each.slice(kind.length));
  if (valid.length > 0) return `x509: certificate is valid for ${valid.join(', ')}, not ${host}`;
  return isAddress
    ? `x509: cannot validate certificate for ${host} because it doesn't contain any IP SANs`
    : `x509: certificate is not valid for any names, but wanted to match ${host}`;
}

/**
 * Returns Go's text for the reason why this process rejected a server's certificate, or undefined if `error` has
 * another cause.
 */
export function serverCertificateProblem(
  error: NodeJS.ErrnoException & { readonly host?: string; readonly cert?: PeerCertificate },
): string | undefined {
  const { code = '', host, cert } = error;
  const reason =
    code === 'ERR_TLS_CERT_ALTNAME_INVALID' && host !== undefined && cert !== undefined
      ? hostnameProblem(host, cert)
      : REASONS.get(code);
  return reason === undefined ? undefined : `tls: failed to verify certificate: ${reason}`;
}

/**
 * Checks a verified client certificate against the allowed names and the revocation list. Returns Go's text for the
 * reason to reject the client, or undefined to accept it. Call it only on listeners that require client certificates.
 */
export function refusalOf(
  socket: TLSSocket,
  settings: TlsSettings,
  revoked: ReadonlySet<string>,
): string | undefined {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return "tls: client didn't provide a certificate";
  if (!namesAllowed(socket, certificate, settings)) {
    return NAME_NOT_ALLOWED;
  }
  for (let at: X509Certificate | undefined = certificate; at; at = at.issuerCertificate) {
    const serial = serialText(at.serialNumber);
    if (revoked.has(serial)) return `transport: certificate serial ${serial} revoked`;
  }
  return undefined;
}
