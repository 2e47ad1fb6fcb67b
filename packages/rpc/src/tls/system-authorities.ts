/**
 * The CAs that a client trusts by default: those that Node bundles, and those of the machine, where a company installs
 * its own.
 */
import { readFileSync, readdirSync, readlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import * as tls from 'node:tls';
import { system } from '@kv/base/system';
import { pemOf, readPem } from './pem.js';

/** The bundle files that Go looks for (crypto/x509 root_linux.go). The first one that exists is used. */
const BUNDLES: readonly string[] = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const DIRECTORIES: readonly string[] = ['/etc/ssl/certs', '/etc/pki/tls/certs'];

/** `SSL_CERT_FILE` and `SSL_CERT_DIR` are those of OpenSSL and of Go, `NODE_EXTRA_CA_CERTS` is Node's. */
export interface AuthorityPlaces {
  readonly SSL_CERT_FILE?: string | undefined;
  readonly SSL_CERT_DIR?: string | undefined;
  readonly NODE_EXTRA_CA_CERTS?: string | undefined;
}

const withoutBlanks = (pem: string): string => pem.replace(/\s/g, '');

function read(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

/** OpenSSL's tools add a link, named after a hash, beside each certificate. */
function linksToSibling(path: string): boolean {
  try {
    return !readlinkSync(path).includes('/');
  } catch {
    return false;
  }
}

function readDirectory(path: string): string {
  try {
    return readdirSync(path, { withFileTypes: true })
      .filter((entry) => !(entry.isSymbolicLink() && linksToSibling(join(path, entry.name))))
      .map(({ name }) => read(join(path, name)) ?? '')
      .join('\n');
  } catch {
    return '';
  }
}

/** Returns the CAs in the keychains of macOS or the certificate store of Windows. */
const storeText = (): string =>
  process.getBuiltinModule('node:tls').getCACertificates('system').join('\n');

/** As in Go, the first bundle that exists and all the directories count. Each variable replaces only its own default. */
function systemText({ SSL_CERT_FILE: file, SSL_CERT_DIR: listed }: AuthorityPlaces): string {
  let bundle: string | undefined;
  const [bundles, defaults] = system.hasCertificateFiles ? [BUNDLES, DIRECTORIES] : [[], []];
  for (const path of file ? [file] : bundles) bundle ??= read(path);
  const directories = listed ? listed.split(delimiter) : defaults;
  const stored = !file && system.hasCertificateStore ? storeText() : '';
  return [bundle ?? '', stored, ...directories.map(readDirectory)].join('\n');
}

/** Returns the certificates in PEM format, without duplicates. */
export function readAuthorities(places: AuthorityPlaces): readonly string[] {
  const extra = places.NODE_EXTRA_CA_CERTS ? (read(places.NODE_EXTRA_CA_CERTS) ?? '') : '';
  const found = readPem(`${extra}\n${systemText(places)}`)
    .filter(({ type, hasHeaders }) => type === 'CERTIFICATE' && !hasHeaders)
    .map(({ type, bytes }) => pemOf(type, bytes).trimEnd());
  const bundled = new Set(tls.rootCertificates.map(withoutBlanks));
  const added = [...new Set(found)].filter((pem) => !bundled.has(withoutBlanks(pem)));
  return [...tls.rootCertificates, ...added];
}

let known: string[] | undefined;

/** Returns the value for the option `ca` of `node:tls`. The files are read only once. */
export function systemAuthorities(): string[] {
  known ??= [...readAuthorities(process.env)];
  return known;
}
