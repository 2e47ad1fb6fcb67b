/** The TLS settings of a listener, and the translation of cipher suite names from Go to OpenSSL. */
import { createSecureContext } from 'node:tls';
import { quote } from '@kv/base';

export interface TlsSettings {
  /** The path of the PEM certificate chain, with the leaf certificate first. Empty if not configured. */
  readonly certFile: string;
  /** The path of the unencrypted PEM private key. Empty if not configured. */
  readonly keyFile: string;
  /**
   * The path of the PEM file with the trusted CAs. As in etcd, setting it makes client certificates mandatory. Empty if
   * not configured.
   */
  readonly trustedCaFile: string;
  readonly clientCertAuth: boolean;
  /** The path of a certificate revocation list in PEM or DER format. If empty, no certificate is revoked. */
  readonly crlFile: string;
  /** A client certificate must have one of these common names. An empty list allows any. */
  readonly allowedCommonNames: readonly string[];
  /** A client certificate must be valid for one of these host names or IP addresses. An empty list allows any. */
  readonly allowedHostnames: readonly string[];
  /**
   * Whether a client certificate, if one is presented, must be valid for the address from which the client connects.
   * The default is false.
   */
  readonly verifyRemoteAddress?: boolean;
  /**
   * The allowed cipher suites, by Go's names (see `opensslCipher`). An empty list selects `defaultCiphers`.
   */
  readonly cipherSuites: readonly string[];
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  readonly maxVersion: 'TLSv1.2' | 'TLSv1.3';
}

/** The parameters of the self-signed certificate that the daemon generates for `--auto-tls` or `--peer-auto-tls`. */
export interface AutoTls {
  /** The directory that holds `cert.pem` and `key.pem`. */
  readonly directory: string;
  /** The host names and IP addresses for which the certificate is valid. */
  readonly hosts: readonly string[];
  /** Whether the certificate is also used as a client certificate in outgoing connections. */
  readonly alsoClient: boolean;
  /** How long the certificate is valid, in years of 365 days. It must not be 0. */
  readonly validityYears: number;
}

/** The cipher suites of TLS 1.3. They are not configurable: like Go, we always offer these three. */
const TLS13 = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];

/**
 * Maps Go's name of each cipher suite that both etcd and OpenSSL support to OpenSSL's name (Go crypto/tls CipherSuites
 * and InsecureCipherSuites).
 */
const opensslNames: ReadonlyMap<string, string> = new Map([
  ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256', 'ECDHE-ECDSA-AES128-GCM-SHA256'],
  ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', 'ECDHE-RSA-AES128-GCM-SHA256'],
  ['TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384', 'ECDHE-ECDSA-AES256-GCM-SHA384'],
  ['TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384', 'ECDHE-RSA-AES256-GCM-SHA384'],
  ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256', 'ECDHE-ECDSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256', 'ECDHE-RSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305', 'ECDHE-ECDSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305', 'ECDHE-RSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256', 'ECDHE-ECDSA-AES128-SHA256'],
  ['TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256', 'ECDHE-RSA-AES128-SHA256'],
  ['TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA', 'ECDHE-ECDSA-AES128-SHA'],
  ['TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA', 'ECDHE-RSA-AES128-SHA'],
  ['TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA', 'ECDHE-ECDSA-AES256-SHA'],
  ['TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA', 'ECDHE-RSA-AES256-SHA'],
  ['TLS_RSA_WITH_AES_128_GCM_SHA256', 'AES128-GCM-SHA256'],
  ['TLS_RSA_WITH_AES_256_GCM_SHA384', 'AES256-GCM-SHA384'],
  ['TLS_RSA_WITH_AES_128_CBC_SHA256', 'AES128-SHA256'],
  ['TLS_RSA_WITH_AES_128_CBC_SHA', 'AES128-SHA'],
  ['TLS_RSA_WITH_AES_256_CBC_SHA', 'AES256-SHA'],
  ...TLS13.map((name): [string, string] => [name, name]),
]);

/** The default cipher suites for TLS 1.2: only those with forward secrecy and authenticated encryption. */
const defaultCiphers: readonly string[] = [...opensslNames.keys()].slice(0, 6);

/**
 * Returns OpenSSL's name for a Go cipher suite, or undefined if the suite is unknown or OpenSSL no longer supports it.
 */
export const opensslCipher = (goName: string): string | undefined => opensslNames.get(goName);

/** The suites that etcd accepts, but that Node's OpenSSL no longer offers. Installers such as kubespray have listed them for years. */
const OBSOLETE: ReadonlySet<string> = new Set([
  'TLS_RSA_WITH_RC4_128_SHA',
  'TLS_ECDHE_ECDSA_WITH_RC4_128_SHA',
  'TLS_ECDHE_RSA_WITH_RC4_128_SHA',
  'TLS_RSA_WITH_3DES_EDE_CBC_SHA',
  'TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA',
]);

export interface CipherVerdict {
  /** The reasons to refuse the list. */
  readonly errors: readonly string[];
  readonly warning?: { readonly message: string; readonly fields: Record<string, string> };
}

/** Judges a list of Go cipher suites that an operator has given. */
export function judgeCiphers(goNames: readonly string[], allowsTls13 = true): CipherVerdict {
  const errors = goNames
    .filter((name) => !opensslNames.has(name) && !OBSOLETE.has(name))
    .map((name) => `unexpected TLS cipher suite ${quote(name)}`);
  const ignored = goNames.filter((name) => OBSOLETE.has(name)).join(',');
  if (ignored === '') return { errors };
  const hasTls12 = goNames.some((name) => opensslNames.has(name) && !TLS13.includes(name));
  if (!hasTls12 && !allowsTls13) {
    errors.push(`no cipher suite is left for TLS 1.2, because these are not supported: ${ignored}`);
  }
  const message = hasTls12
    ? 'ignoring cipher suites with 3DES or RC4'
    : 'ignoring cipher suites with 3DES or RC4; no other is listed, so only TLS 1.3 works';
  return { errors, warning: { message, fields: { 'cipher-suites': ignored } } };
}

/** Returns the value of the `ciphers` option of node:tls. Only an empty list selects the defaults, and not one whose suites are all obsolete. */
export function cipherList(goNames: readonly string[]): string {
  const chosen = goNames.length === 0 ? defaultCiphers : goNames;
  const names = chosen.map(opensslCipher).filter((name) => name !== undefined);
  return [...new Set([...TLS13, ...names])].join(':');
}

/**
 * The key exchange groups, the same as Go's and in Go's order. With OpenSSL's default list, a client that offers X25519
 * and the NIST curves gets P-384, which costs more CPU time than all the rest of the connection setup.
 */
const GO_GROUPS = ['X25519MLKEM768', 'X25519', 'P-256', 'P-384', 'P-521'];
let keyGroups: string | undefined;

/**
 * Returns the value of the `ecdhCurve` option of node:tls. The post-quantum group is omitted for OpenSSL before 3.5,
 * which lacks it. If the system's crypto policy forbids other groups too, the choice is left to OpenSSL.
 */
export function groupList(): string {
  keyGroups ??= [GO_GROUPS.join(':'), GO_GROUPS.slice(1).join(':')].find((ecdhCurve) => {
    try {
      createSecureContext({ ecdhCurve });
      return true;
    } catch {
      return false;
    }
  });
  return (keyGroups ??= 'auto');
}

/** Returns whether clients must present a certificate that is signed by a trusted CA. */
export const demandsCertificates = (settings: TlsSettings): boolean =>
  settings.clientCertAuth || settings.trustedCaFile !== '';
