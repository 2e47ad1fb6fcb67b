/**
 * Issues X.509 certificates (RFC 5280 §4.1), which Node cannot do. Only what `--auto-tls` and tests need is here. DESIGN.md says why
 * this package uses no library for it.
 */
import { randomBytes, sign, type KeyObject } from 'node:crypto';
import { isIPv4, isIPv6 } from 'node:net';
import { Tag, der } from './der.js';
import { pemOf } from './pem.js';

/** The name of a subject or an issuer, which has a single attribute. */
export type Name = { readonly commonName: string } | { readonly organization: string };

export interface CertificateRequest {
  /** Random if absent. */
  readonly serial?: Uint8Array;
  readonly subject: Name;
  readonly publicKey: KeyObject;
  readonly issuer: Name;
  /** An ECDSA key. */
  readonly issuerKey: KeyObject;
  readonly fromMs: number;
  readonly untilMs: number;
  /** The names and IP addresses for which the certificate is valid. */
  readonly hosts: readonly string[];
  readonly isAuthority: boolean;
  /** The content of the extension keyUsage, as a DER bit string. If absent, the key may be used for anything. */
  readonly keyUsage?: Uint8Array;
  /** If absent, the certificate is valid for any purpose. */
  readonly purposes?: readonly (keyof typeof PURPOSES)[];
}

const SERIAL_BYTES = 16;

const sequence = (...parts: readonly Uint8Array[]): Uint8Array => der(Tag.sequence, ...parts);
const oid = (hex: string): Uint8Array => der(Tag.oid, Buffer.from(hex, 'hex'));
const octets = (value: Uint8Array): Uint8Array => der(Tag.octetString, value);
const yes = der(Tag.boolean, Buffer.from([0xff]));

/** The signature algorithm ecdsa-with-SHA256 (OID 1.2.840.10045.4.3.2), whose hash size matches the curve. */
const ecdsaWithSha256 = sequence(oid('2a8648ce3d040302'));
const commonName = oid('550403');
const organizationName = oid('55040a');
const keyUsage = oid('551d0f');
const extendedKeyUsage = oid('551d25');
const basicConstraints = oid('551d13');
const subjectAltName = oid('551d11');
const PURPOSES = { server: '2b06010505070301', client: '2b06010505070302' } as const;

/** Encodes a validity time. Years from 2050 on need four digits and therefore a different type (RFC 5280 §4.1.2.5). */
function time(ms: number): Uint8Array {
  const digits = new Date(ms).toISOString().replaceAll(/\.\d+|[-:T]/g, '');
  return Number(digits.slice(0, 4)) < 2050
    ? der(Tag.utcTime, Buffer.from(digits.slice(2)))
    : der(Tag.generalizedTime, Buffer.from(digits));
}

/** Returns the 4 or 16 bytes of an IP address that has no zone. */
export function ipBytes(address: string): Buffer {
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

function name(of: Name): Uint8Array {
  const [type, text] =
    'commonName' in of ? [commonName, of.commonName] : [organizationName, of.organization];
  return sequence(der(Tag.set, sequence(type, der(Tag.utf8String, Buffer.from(text)))));
}

function extensions({
  hosts,
  isAuthority,
  keyUsage: usage,
  purposes,
}: CertificateRequest): Uint8Array {
  const names = [...new Set(hosts)].map(alternative);
  const uses = purposes?.map((purpose) => oid(PURPOSES[purpose]));
  return sequence(
    ...(usage ? [sequence(keyUsage, yes, octets(der(Tag.bitString, usage)))] : []),
    ...(uses ? [sequence(extendedKeyUsage, octets(sequence(...uses)))] : []),
    ...(isAuthority ? [sequence(basicConstraints, yes, octets(sequence(yes)))] : []),
    ...(names.length === 0 ? [] : [sequence(subjectAltName, octets(sequence(...names)))]),
  );
}

function randomSerial(): Uint8Array {
  const serial = randomBytes(SERIAL_BYTES);
  // The serial number must be positive and must not start with a zero byte.
  serial[0] = ((serial[0] ?? 0) & 0x7f) | 0x40;
  return serial;
}

/** Returns the certificate in PEM format. */
export function issueCertificate(request: CertificateRequest): string {
  const body = sequence(
    der(Tag.explicit0, der(Tag.integer, Buffer.from([2]))),
    der(Tag.integer, request.serial ?? randomSerial()),
    ecdsaWithSha256,
    name(request.issuer),
    sequence(time(request.fromMs), time(request.untilMs)),
    name(request.subject),
    request.publicKey.export({ type: 'spki', format: 'der' }),
    der(Tag.explicit3, extensions(request)),
  );
  const signature = der(Tag.bitString, Buffer.from([0]), sign('sha256', body, request.issuerKey));
  return pemOf('CERTIFICATE', sequence(body, ecdsaWithSha256, signature));
}
