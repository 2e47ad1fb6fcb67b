/**
 * Generates the self-signed certificate of `--auto-tls`. It is created once and kept in the data directory.
 *
 * The certificate is like etcd's (client/pkg/transport/listener.go SelfCert), except that its key uses the curve P-256
 * instead of P-521. Every new connection waits for a signature by this key, and OpenSSL takes 50 times as long on
 * P-521.
 */
import {
  X509Certificate,
  createPrivateKey,
  generateKeyPairSync,
  randomBytes,
  sign,
} from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isIPv4, isIPv6 } from 'node:net';
import { join, resolve } from 'node:path';
import { systemClock, type Logger } from '@kv/base';
import { systemText } from '../logging/sink.js';
import { Tag, der } from './der.js';
import { TlsError } from './tls-error.js';
import type { AutoTls } from './tls-settings.js';

const YEAR_MS = 365 * 24 * 3_600_000;
const SERIAL_BYTES = 16;

const sequence = (...parts: readonly Uint8Array[]): Uint8Array => der(Tag.sequence, ...parts);
const oid = (hex: string): Uint8Array => der(Tag.oid, Buffer.from(hex, 'hex'));
const octets = (value: Uint8Array): Uint8Array => der(Tag.octetString, value);
const yes = der(Tag.boolean, Buffer.from([0xff]));

/** The signature algorithm ecdsa-with-SHA256 (OID 1.2.840.10045.4.3.2), whose hash size matches the curve. */
const ecdsaWithSha256 = sequence(oid('2a8648ce3d040302'));
const organizationName = oid('55040a');
const keyUsage = oid('551d0f');
const extendedKeyUsage = oid('551d25');
const basicConstraints = oid('551d13');
const subjectAltName = oid('551d11');
const serverAuth = oid('2b06010505070301');
const clientAuth = oid('2b06010505070302');
/** The key usages digitalSignature, keyEncipherment and cRLSign, as a DER bit string with one unused bit. */
const usageBits = der(Tag.bitString, Buffer.from([1, 0b1010_0010]));

/** Encodes a validity time. Years from 2050 on need four digits and therefore a different type (RFC 5280 §4.1.2.5). */
function time(ms: number): Uint8Array {
  const digits = new Date(ms).toISOString().replaceAll(/\.\d+|[-:T]/g, '');
  return Number(digits.slice(0, 4)) < 2050
    ? der(Tag.utcTime, Buffer.from(digits.slice(2)))
    : der(Tag.generalizedTime, Buffer.from(digits));
}

function ipBytes(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number));
  // The URL parser normalizes every notation of an IPv6 address, so that only `::` remains to be expanded.
  const [head = '', tail] = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const words = (text: string): string[] => (text === '' ? [] : text.split(':'));
  const [before, after] = [words(head), words(tail ?? '')];
  const zeros = new Array<string>(8 - before.length - after.length).fill('0');
  const hex = [...before, ...zeros, ...after].map((word) => word.padStart(4, '0')).join('');
  return Buffer.from(hex, 'hex');
}

const alternative = (host: string): Uint8Array =>
  isIPv4(host) || isIPv6(host) ? der(0x87, ipBytes(host)) : der(0x82, Buffer.from(host));

function extensions(hosts: readonly string[], alsoClient: boolean): Uint8Array {
  const names = [...new Set(hosts)].map(alternative);
  return sequence(
    sequence(keyUsage, yes, octets(usageBits)),
    sequence(extendedKeyUsage, octets(sequence(serverAuth, ...(alsoClient ? [clientAuth] : [])))),
    sequence(basicConstraints, yes, octets(sequence(yes))),
    ...(names.length === 0 ? [] : [sequence(subjectAltName, octets(sequence(...names)))]),
  );
}

/** Generates a self-signed certificate for these hosts, and its private key, both in PEM format. */
export function selfSignedCertificate(
  { hosts, alsoClient }: Pick<AutoTls, 'hosts' | 'alsoClient'>,
  fromMs: number,
  untilMs: number,
): { readonly cert: string; readonly key: string } {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const subject = sequence(
    der(Tag.set, sequence(organizationName, der(Tag.utf8String, Buffer.from('etcd')))),
  );
  const serial = randomBytes(SERIAL_BYTES);
  // The serial number must be positive and must not start with a zero byte.
  serial[0] = ((serial[0] ?? 0) & 0x7f) | 0x40;
  const body = sequence(
    der(Tag.explicit0, der(Tag.integer, Buffer.from([2]))),
    der(Tag.integer, serial),
    ecdsaWithSha256,
    subject,
    sequence(time(fromMs), time(untilMs)),
    subject,
    publicKey.export({ type: 'spki', format: 'der' }),
    der(Tag.explicit3, extensions(hosts, alsoClient)),
  );
  const signature = Buffer.concat([Buffer.from([0]), sign('sha256', body, privateKey)]);
  const whole = sequence(body, ecdsaWithSha256, der(Tag.bitString, signature));
  const lines = Buffer.from(whole)
    .toString('base64')
    .replaceAll(/(.{64})(?=.)/g, '$1\n');
  return {
    cert: `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----\n`,
    key: privateKey.export({ type: 'sec1', format: 'pem' }),
  };
}

/**
 * Returns whether both files can be read and the key matches the certificate. A power loss can leave either file empty.
 */
function isUsable(certFile: string, keyFile: string): boolean {
  try {
    const key = createPrivateKey(readFileSync(keyFile));
    return new X509Certificate(readFileSync(certFile)).checkPrivateKey(key);
  } catch {
    return false;
  }
}

/** Renames an unusable file instead of overwriting it, because the operator may have put it there. */
function setAside(path: string, logger: Logger): void {
  if (!existsSync(path)) return;
  const kept = `${path}.broken`;
  renameSync(path, kept);
  logger.log('warn', 'renamed an unusable file of the self-signed certificate', { path, kept });
}

/**
 * Returns the paths of the self-signed certificate and its key, and generates both if either is missing or damaged.
 * Throws a {@link TlsError} if they cannot be written.
 */
export function autoCertificate(
  auto: AutoTls,
  logger: Logger,
): { readonly certFile: string; readonly keyFile: string } {
  const { directory, validityYears } = auto;
  const certFile = resolve(join(directory, 'cert.pem'));
  const keyFile = resolve(join(directory, 'key.pem'));
  if (isUsable(certFile, keyFile)) return { certFile, keyFile };
  const nowMs = systemClock.wallMs();
  const untilMs = nowMs + validityYears * YEAR_MS;
  logger.log('warn', 'automatically generate certificates', {
    'certificate-validity-bound-not-after': new Date(untilMs).toISOString(),
    note: 'a self-signed certificate encrypts connections but does not authenticate the server',
  });
  const { cert, key } = selfSignedCertificate(auto, nowMs, untilMs);
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    for (const path of [keyFile, certFile]) setAside(path, logger);
    writeFileSync(keyFile, key, { mode: 0o600, flush: true });
    writeFileSync(certFile, cert, { mode: 0o644, flush: true });
  } catch (error) {
    const text = systemText('open', directory, error);
    const hint = 'the certificate of --auto-tls and --peer-auto-tls is kept in the data directory';
    throw new TlsError('unwritable', text, hint, { cause: error });
  }
  logger.log('info', 'created cert file', { path: certFile });
  logger.log('info', 'created key file', { path: keyFile });
  return { certFile, keyFile };
}
