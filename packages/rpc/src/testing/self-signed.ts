/** A certificate for 127.0.0.1 and localhost, made on the spot (RFC 5280 §4.1), so that no key lies in the repository and no tool is needed. */
import { X509Certificate, createPrivateKey, generateKeyPairSync, sign } from 'node:crypto';
import type { KeyObject } from 'node:crypto';

export interface SelfSigned {
  readonly key: string;
  readonly cert: string;
}

function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const head =
    length < 0x80
      ? [tag, length]
      : length < 0x100
        ? [tag, 0x81, length]
        : [tag, 0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from(head), content]);
}

const sequence = (...parts: readonly Uint8Array[]): Buffer => der(0x30, ...parts);
const oid = (hex: string): Buffer => der(0x06, Buffer.from(hex, 'hex'));
const text = (value: string): Buffer => der(0x0c, Buffer.from(value));
const utcTime = (value: string): Buffer => der(0x17, Buffer.from(value));
const bits = (bytes: Uint8Array): Buffer => der(0x03, Buffer.from([0]), bytes);

const ecdsaWithSha256 = sequence(oid('2a8648ce3d040302'));
const COMMON_NAME = '550403';
const SUBJECT_ALT_NAME = '551d11';
const BASIC_CONSTRAINTS = '551d13';

interface Pair {
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

const ellipticPair = (): Pair => generateKeyPairSync('ec', { namedCurve: 'P-256' });

/** `name` becomes the common name; the same certificate is the authority that a peer trusts. */
export function selfSigned(name: string): SelfSigned {
  const pair = ellipticPair();
  return signed(name, pair, name, pair.privateKey);
}

/** The same with an issuer; with `rsaBits` its key is one of RSA. */
export function signedBy(
  issuer: SelfSigned,
  name: string,
  { rsaBits }: { readonly rsaBits?: number } = {},
): SelfSigned {
  const issuerName = new X509Certificate(issuer.cert).subject.replace(/^CN=/, '');
  const pair =
    rsaBits === undefined ? ellipticPair() : generateKeyPairSync('rsa', { modulusLength: rsaBits });
  return signed(name, pair, issuerName, createPrivateKey(issuer.key));
}

const named = (name: string): Buffer => sequence(der(0x31, sequence(oid(COMMON_NAME), text(name))));

function signed(name: string, pair: Pair, issuerName: string, issuerKey: KeyObject): SelfSigned {
  const alternatives = sequence(
    der(0x82, Buffer.from('localhost')),
    der(0x87, Buffer.from([127, 0, 0, 1])),
  );
  const extensions = sequence(
    sequence(oid(SUBJECT_ALT_NAME), der(0x04, alternatives)),
    sequence(oid(BASIC_CONSTRAINTS), der(0x04, sequence(der(0x01, Buffer.from([0xff]))))),
  );
  const body = sequence(
    der(0xa0, der(0x02, Buffer.from([2]))),
    der(0x02, Buffer.from([1])),
    ecdsaWithSha256,
    named(issuerName),
    sequence(utcTime('200101000000Z'), utcTime('491231235959Z')),
    named(name),
    pair.publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, extensions),
  );
  const certificate = sequence(body, ecdsaWithSha256, bits(sign('sha256', body, issuerKey)));
  const lines = certificate.toString('base64').replaceAll(/(.{64})(?=.)/g, '$1\n');
  return {
    key: pair.privateKey.export({ type: 'pkcs8', format: 'pem' }),
    cert: `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----\n`,
  };
}
