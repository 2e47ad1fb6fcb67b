/**
 * Generates a certificate authority and a server certificate for 127.0.0.1 and localhost that it has signed (RFC 5280
 * §4.1). Strict clients reject a self-signed server certificate.
 */
import { generateKeyPairSync, sign } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface KeyPairFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

export interface CertificateFiles extends KeyPairFiles {
  readonly authorityFile: string;
}

function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  if (length < 0x80) return Buffer.concat([Buffer.of(tag, length), content]);
  if (length < 0x100) return Buffer.concat([Buffer.of(tag, 0x81, length), content]);
  return Buffer.concat([Buffer.of(tag, 0x82, length >> 8, length & 0xff), content]);
}

const sequence = (...parts: readonly Uint8Array[]): Buffer => der(0x30, ...parts);
const oid = (hex: string): Buffer => der(0x06, Buffer.from(hex, 'hex'));
const octets = (value: Uint8Array): Buffer => der(0x04, value);
const yes = der(0x01, Buffer.of(0xff));

const CURVE = { namedCurve: 'P-256' } as const;
const ecdsaWithSha256 = sequence(oid('2a8648ce3d040302'));
const commonName = (text: string): Buffer =>
  sequence(der(0x31, sequence(oid('550403'), der(0x0c, Buffer.from(text)))));
const utcTime = (date: Date): Buffer =>
  der(0x17, Buffer.from(date.toISOString().replace(/^\d\d|[-:T]|\.\d+/g, '')));
const validity = (notAfter = new Date('2049-12-31T23:59:59Z')): Buffer =>
  sequence(utcTime(new Date('2020-01-01T00:00:00Z')), utcTime(notAfter));

/** basicConstraints CA, keyUsage keyCertSign: both critical. */
const ofAuthority = sequence(
  sequence(oid('551d13'), yes, octets(sequence(yes))),
  sequence(oid('551d0f'), yes, octets(der(0x03, Buffer.of(2, 0b0000_0100)))),
);
/** subjectAltName, extendedKeyUsage serverAuth. */
const ofServer = sequence(
  sequence(
    oid('551d11'),
    octets(sequence(der(0x82, Buffer.from('localhost')), der(0x87, Buffer.of(127, 0, 0, 1)))),
  ),
  sequence(oid('551d25'), octets(sequence(oid('2b06010505070301')))),
);
/** extendedKeyUsage clientAuth. */
const ofClient = sequence(sequence(oid('551d25'), octets(sequence(oid('2b06010505070302')))));

interface Subject {
  readonly name: string;
  readonly serial: number;
  readonly publicKey: KeyObject;
  readonly extensions: Buffer;
  readonly notAfter?: Date | undefined;
}

function certificate(subject: Subject, issuerName: string, issuerKey: KeyObject): string {
  const body = sequence(
    der(0xa0, der(0x02, Buffer.of(2))),
    der(0x02, Buffer.of(subject.serial)),
    ecdsaWithSha256,
    commonName(issuerName),
    validity(subject.notAfter),
    commonName(subject.name),
    subject.publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, subject.extensions),
  );
  const signature = der(0x03, Buffer.of(0), sign('sha256', body, issuerKey));
  const base64 = sequence(body, ecdsaWithSha256, signature).toString('base64');
  const lines = base64.replaceAll(/(.{64})(?=.)/g, '$1\n');
  return `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----\n`;
}

/** Writes the CA certificate, the server certificate and the server's key into the directory, as PEM files. */
export function writeCertificates(directory: string): CertificateFiles {
  return writeCertificatesOf(directory, []).server;
}

/**
 * Like `writeCertificates`, but also writes a client certificate for each of the names in `clients`. All but the CA's
 * certificate expire at `notAfter`, if that is given.
 */
export function writeCertificatesOf(
  directory: string,
  clients: readonly string[],
  notAfter?: Date,
): { readonly server: CertificateFiles; readonly clients: ReadonlyMap<string, KeyPairFiles> } {
  const authority = generateKeyPairSync('ec', CURVE);
  const authorityFile = join(directory, 'authority.pem');
  const issue = (subject: Subject): string =>
    certificate(subject, 'kv test authority', authority.privateKey);
  const { publicKey } = authority;
  const ofItself = { name: 'kv test authority', serial: 1, publicKey, extensions: ofAuthority };
  writeFileSync(authorityFile, issue(ofItself));
  const write = (file: string, name: string, serial: number, extensions: Buffer): KeyPairFiles => {
    const pair = generateKeyPairSync('ec', CURVE);
    const certFile = join(directory, `${file}.pem`);
    const keyFile = join(directory, `${file}-key.pem`);
    writeFileSync(
      certFile,
      issue({ name, serial, publicKey: pair.publicKey, extensions, notAfter }),
    );
    writeFileSync(keyFile, pair.privateKey.export({ type: 'pkcs8', format: 'pem' }));
    return { certFile, keyFile };
  };
  return {
    server: { authorityFile, ...write('server', 'localhost', 2, ofServer) },
    clients: new Map(
      clients.map((name, at) => [name, write(`client-${name}`, name, 3 + at, ofClient)]),
    ),
  };
}
