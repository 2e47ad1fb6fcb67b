/** Loads and validates certificates, keys, CAs and revocation lists. Each loader throws a {@link TlsError} that names the faulty file. */
import { X509Certificate, constants, createPrivateKey } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import type { SecureContextOptions } from 'node:tls';
import { errorOf } from '@kv/base';
import {
  TrustedAuthorities,
  certificateBlocks,
  pemOf,
  readRevocationLists,
  scanPem,
  type RevocationList,
} from '@kv/rpc/tls';
import { refuseUtf16 } from '@kv/wire';
import { systemText } from '../logging/sink.js';
import { TlsError } from './tls-error.js';
import { cipherList, demandsCertificates, groupList } from './tls-settings.js';
import type { TlsSettings } from './tls-settings.js';

/** The trusted CAs, once for OpenSSL and once for our own verification. */
export interface Trust {
  readonly ca: string;
  readonly authorities: TrustedAuthorities;
}

/** The OpenSSL option (1.1.0h and later) that disables renegotiation. Node exports no constant for it. */
const SSL_OP_NO_RENEGOTIATION = 1 << 30;

/** The shortest RSA key that OpenSSL accepts at security level 2, which Node uses. */
const RSA_BITS_MIN = 2048;

function read(path: string, what: string): Buffer {
  try {
    const bytes = readFileSync(path);
    refuseUtf16(bytes, 'the file');
    return bytes;
  } catch (error) {
    const text = systemText('open', path, error);
    throw new TlsError('unreadable', text, `check ${what} ${path}`, { cause: error });
  }
}

/**
 * Throws if any certificate in the file cannot be parsed. OpenSSL would silently drop that certificate and all that
 * follow it.
 */
function checkBlocks(pem: Buffer, path: string): void {
  const damaged = certificateBlocks(pem).find(({ certificate }) => certificate === undefined);
  if (damaged === undefined) return;
  const where = `certificate ${String(damaged.number)} in ${path}, line ${String(damaged.line)}`;
  const hint = 'replace it with the complete certificate, from its BEGIN line to its END line';
  throw new TlsError('malformed', `x509: malformed certificate: ${where}`, hint);
}

const hasBlock = (pem: Buffer, label: RegExp): boolean =>
  scanPem(pem).some(({ type }) => label.test(type));
const CERTIFICATE_LABEL = /^CERTIFICATE$/;

function certificateOf(pem: Buffer, path: string): X509Certificate {
  const hint = `check the certificate in ${path}`;
  if (!hasBlock(pem, CERTIFICATE_LABEL)) {
    throw new TlsError(
      'malformed',
      'tls: failed to find any PEM data in certificate input',
      `${hint}: it has no BEGIN CERTIFICATE line`,
    );
  }
  try {
    return new X509Certificate(pem);
  } catch (error) {
    const text = `tls: failed to parse certificate: ${errorOf(error).message}`;
    throw new TlsError('malformed', text, hint, { cause: error });
  }
}

function keyOf(pem: Buffer, path: string): KeyObject {
  if (!hasBlock(pem, /PRIVATE KEY$/)) {
    throw new TlsError(
      'malformed',
      'tls: failed to find any PEM data in key input',
      `check the key in ${path}: it has no BEGIN PRIVATE KEY line`,
    );
  }
  try {
    return createPrivateKey(pem);
  } catch (error) {
    const text = `tls: failed to parse private key: ${errorOf(error).message}`;
    const hint = `check the key in ${path}; it must not be encrypted`;
    throw new TlsError('malformed', text, hint, { cause: error });
  }
}

/**
 * OpenSSL's trust settings (X509_CERT_AUX) with a single purpose, anyExtendedKeyUsage (2.5.29.37.0). Appended to a
 * certificate, they make it a trust anchor.
 */
const TRUSTED_FOR_ALL = Buffer.from('300830060604551d2500', 'hex');

/**
 * Rewrites the certificates of a PEM file so that each one is a trust anchor, as in Go. That includes an intermediate
 * CA whose issuer is not in the file. OpenSSL needs either a verification flag or explicit trust settings for this, and
 * `tls.createServer` does not pass the flag on.
 */
function trustEach(pem: Uint8Array): string {
  return certificateBlocks(pem)
    .flatMap(({ certificate }) => certificate ?? [])
    .map(({ raw }) => pemOf('TRUSTED CERTIFICATE', Buffer.concat([raw, TRUSTED_FOR_ALL])))
    .join('');
}

export function loadTrust(path: string): Trust | undefined {
  if (path === '') return undefined;
  const pem = read(path, '--trusted-ca-file');
  const hint = `check the CA certificates in ${path}`;
  // Refuse a CA file without certificates at start-up. etcd accepts such a file, and then rejects every client.
  if (!hasBlock(pem, CERTIFICATE_LABEL)) {
    throw new TlsError('malformed', `no certificate in the trusted CA file ${path}`, hint);
  }
  checkBlocks(pem, path);
  const ca = trustEach(pem);
  return { ca, authorities: new TrustedAuthorities(ca) };
}

export function loadRevocations(path: string): readonly RevocationList[] {
  if (path === '') return [];
  const lists = readRevocationLists(read(path, 'the list of revoked certificates'));
  if (lists !== undefined) return lists;
  const hint = `check ${path}: a complete revocation list in PEM or DER format is expected, without indentation`;
  throw new TlsError('malformed', `x509: malformed crl in ${path}`, hint);
}

/** Returns the certificate and its key, together with the protocol settings under which OpenSSL has accepted them. */
export function loadKeyPair(settings: TlsSettings): SecureContextOptions {
  const { certFile, keyFile } = settings;
  if (certFile === '' || keyFile === '') {
    const text = `KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`;
    throw new TlsError('mismatched', text, 'give --cert-file and --key-file');
  }
  const cert = read(certFile, 'the certificate file');
  const key = read(keyFile, 'the key file');
  const leaf = certificateOf(cert, certFile);
  checkBlocks(cert, certFile);
  if (!leaf.checkPrivateKey(keyOf(key, keyFile))) {
    const hint = `the key in ${keyFile} does not belong to the certificate in ${certFile}`;
    throw new TlsError('mismatched', 'tls: private key does not match public key', hint);
  }
  const verifies = demandsCertificates(settings);
  const context: SecureContextOptions = {
    cert,
    key,
    minVersion: settings.minVersion,
    maxVersion: settings.maxVersion,
    ciphers: cipherList(settings.cipherSuites),
    honorCipherOrder: true,
    ecdhCurve: groupList(),
    // Disable session tickets if client certificates are required, because a resumed session would skip their
    // verification.
    secureOptions: SSL_OP_NO_RENEGOTIATION | (verifies ? constants.SSL_OP_NO_TICKET : 0),
  };
  checkStrength(context, leaf, certFile);
  return context;
}

/**
 * Throws if OpenSSL refuses the files although they are well-formed, for example because of a short key or a weak hash.
 */
function checkStrength(context: SecureContextOptions, leaf: X509Certificate, path: string): void {
  try {
    createSecureContext(context);
  } catch (error) {
    const bits = leaf.publicKey.asymmetricKeyDetails?.modulusLength;
    const isShort = bits !== undefined && bits < RSA_BITS_MIN;
    const text = `tls: ${errorOf(error).message}: ${path}${isShort ? ` (RSA, ${String(bits)} bits)` : ''}`;
    const hint = `make a new key of at least ${String(RSA_BITS_MIN)} bits (RSA) or 256 bits (ECDSA), and a certificate for it that is signed with SHA-256 or better`;
    throw new TlsError('malformed', text, hint, { cause: error });
  }
}

/**
 * Returns a warning if the certificate has expired or is not valid yet. This does not prevent the start, because
 * clients will report the problem themselves.
 */
export function validityProblem(certFile: string, nowMs: number): string | undefined {
  const { validFrom, validTo } = new X509Certificate(readFileSync(certFile));
  if (nowMs > Date.parse(validTo)) return `the certificate ${certFile} expired at ${validTo}`;
  if (nowMs >= Date.parse(validFrom)) return undefined;
  return `the certificate ${certFile} is not valid before ${validFrom}: check the clock of this machine`;
}
