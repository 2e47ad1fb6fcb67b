/** A certificate authority for tests (RFC 5280, section 4.1). It needs no other program. */
import { generateKeyPairSync, randomBytes, sign, type KeyObject } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { isIPv4 } from 'node:net';
import { join } from 'node:path';

export interface TlsFiles {
  readonly authorityFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

export interface IssueOptions {
  /** By default, the certificate is valid for both. */
  readonly usage?: 'server' | 'client' | undefined;
  /** Names and IPv4 addresses. The default is `localhost` and 127.0.0.1, and none for a client. */
  readonly hosts?: readonly string[] | undefined;
  /** With false, the name is the subject's organization, so the certificate identifies no user. */
  readonly hasCommonName?: boolean | undefined;
  readonly notAfter?: Date | undefined;
  /** The files are `FILE.pem` and `FILE-key.pem`. The default is the common name. */
  readonly file?: string | undefined;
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

const nameOf = (text: string, isCommonName = true): Buffer =>
  sequence(
    der(0x31, sequence(oid(isCommonName ? '550403' : '55040a'), der(0x0c, Buffer.from(text)))),
  );
const utcTime = (date: Date): Buffer =>
  der(0x17, Buffer.from(date.toISOString().replace(/^\d\d|[-:T]|\.\d+/g, '')));
const validity = (notAfter = new Date('2049-12-31T23:59:59Z')): Buffer =>
  sequence(utcTime(new Date('2020-01-01T00:00:00Z')), utcTime(notAfter));

/** basicConstraints CA, keyUsage keyCertSign: both critical. */
const ofAuthority = sequence(
  sequence(oid('551d13'), yes, octets(sequence(yes))),
  sequence(oid('551d0f'), yes, octets(der(0x03, Buffer.of(2, 0b0000_0100)))),
);

/** Returns extendedKeyUsage and subjectAltName. */
function extensionsOf({
  usage,
  hosts = usage === 'client' ? [] : ['localhost', '127.0.0.1'],
}: IssueOptions): Buffer {
  const purposes = { server: oid('2b06010505070301'), client: oid('2b06010505070302') };
  const chosen = usage === undefined ? Object.values(purposes) : [purposes[usage]];
  const names = hosts.map((host) =>
    isIPv4(host)
      ? der(0x87, Buffer.from(host.split('.').map(Number)))
      : der(0x82, Buffer.from(host)),
  );
  return sequence(
    sequence(oid('551d25'), octets(sequence(...chosen))),
    ...(names.length === 0 ? [] : [sequence(oid('551d11'), octets(sequence(...names)))]),
  );
}

export type KeyType = 'P-256' | 'RSA';

const SIGNATURE_WITH_SHA256 = {
  'P-256': sequence(oid('2a8648ce3d040302')),
  RSA: sequence(oid('2a864886f70d01010b'), der(0x05)),
};

const generateKeys = (type: KeyType): { publicKey: KeyObject; privateKey: KeyObject } =>
  type === 'RSA'
    ? generateKeyPairSync('rsa', { modulusLength: 2048 })
    : generateKeyPairSync('ec', { namedCurve: type });

/** Files are replaced atomically, as renewal tools do. A second authority in the same directory can therefore renew a running member. */
export class Authority {
  /** The authority's own certificate. */
  readonly file: string;
  readonly #directory: string;
  readonly #name: string;
  readonly #keyType: KeyType;
  readonly #key: KeyObject;

  constructor(
    directory: string,
    {
      name = 'authority',
      keyType = 'P-256',
      notAfter,
    }: { readonly name?: string; readonly keyType?: KeyType; readonly notAfter?: Date } = {},
  ) {
    const { publicKey, privateKey } = generateKeys(keyType);
    this.#directory = directory;
    this.#name = name;
    this.#keyType = keyType;
    this.#key = privateKey;
    mkdirSync(directory, { recursive: true });
    this.file = this.#write(name, this.#sign(name, publicKey, ofAuthority, { notAfter }));
  }

  /** Writes a new key and a certificate with this common name. */
  issue(name: string, options: IssueOptions = {}): TlsFiles {
    const { publicKey, privateKey } = generateKeys(this.#keyType);
    const { file = name } = options;
    return {
      authorityFile: this.file,
      keyFile: this.#write(`${file}-key`, privateKey.export({ type: 'pkcs8', format: 'pem' })),
      certFile: this.#write(file, this.#sign(name, publicKey, extensionsOf(options), options)),
    };
  }

  #sign(
    name: string,
    publicKey: KeyObject,
    extensions: Buffer,
    { notAfter, hasCommonName }: IssueOptions = {},
  ): string {
    const algorithm = SIGNATURE_WITH_SHA256[this.#keyType];
    const version = der(0xa0, der(0x02, Buffer.of(2)));
    const serial = der(0x02, Buffer.of(1), randomBytes(8));
    const key = publicKey.export({ type: 'spki', format: 'der' });
    const body = sequence(
      version,
      serial,
      algorithm,
      nameOf(this.#name),
      validity(notAfter),
      nameOf(name, hasCommonName),
      key,
      der(0xa3, extensions),
    );
    const signature = der(0x03, Buffer.of(0), sign('sha256', body, this.#key));
    const lines = sequence(body, algorithm, signature)
      .toString('base64')
      .replaceAll(/(.{64})(?=.)/g, '$1\n');
    return `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----\n`;
  }

  #write(file: string, pem: string): string {
    const path = join(this.#directory, `${file}.pem`);
    writeFileSync(`${path}.next`, pem);
    renameSync(`${path}.next`, path);
    return path;
  }
}
