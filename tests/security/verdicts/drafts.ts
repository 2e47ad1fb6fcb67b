/** Certificates whose every field a test can change before they are signed. */
import { constants, createHash, generateKeyPairSync, sign, type KeyObject } from 'node:crypto';
import { Tag, der, pemOf } from '@kv/rpc';

const GENERATORS = {
  rsa: () => generateKeyPairSync('rsa', { modulusLength: 2048 }),
  rsa1024: () => generateKeyPairSync('rsa', { modulusLength: 1024 }),
  rsa768: () => generateKeyPairSync('rsa', { modulusLength: 768 }),
  p256: () => generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  p384: () => generateKeyPairSync('ec', { namedCurve: 'P-384' }),
  ed25519: () => generateKeyPairSync('ed25519'),
  ed448: () => generateKeyPairSync('ed448'),
};
export type KeyType = 'rsa' | 'rsa1024' | 'rsa768' | 'p256' | 'p384' | 'ed25519' | 'ed448';

export interface Draft {
  name: Uint8Array;
  /** Drafts with the same type and slot have the same key. */
  keyType: KeyType;
  keySlot: number;
  serial: Uint8Array;
  /** The validity, in days from now. */
  days: readonly [from: number, until: number];
  /** Absent for a self-signed certificate. */
  issuer?: Draft | undefined;
  extensions: Record<string, Uint8Array | undefined>;
  hasSubjectKeyId: boolean;
  authorityKeyId: 'none' | 'key' | 'key and serial' | 'wrong';
  hash?: 'sha1' | 'sha224' | 'sha256' | 'sha384';
  pssSaltBytes?: number;
  isVersion1?: boolean;
  hasBadSignature?: boolean;
}

const pool = new Map<string, { privateKey: KeyObject; spki: Buffer }>();

/** All cases share a few keys, because generating one takes far longer than a handshake. */
export function keyOf({ keyType, keySlot }: Draft): { privateKey: KeyObject; spki: Buffer } {
  const id = `${keyType} ${String(keySlot)}`;
  const known = pool.get(id);
  if (known !== undefined) return known;
  const { privateKey, publicKey } = GENERATORS[keyType]();
  const key = { privateKey, spki: publicKey.export({ type: 'spki', format: 'der' }) };
  pool.set(id, key);
  return key;
}

export const sequence = (...parts: readonly Uint8Array[]): Uint8Array =>
  der(Tag.sequence, ...parts);
export const oid = (hex: string): Uint8Array => der(Tag.oid, Buffer.from(hex, 'hex'));
export const bytes = (tag: number, ...values: readonly number[]): Uint8Array =>
  der(tag, Buffer.from(values));
export const text = (tag: number, value: string): Uint8Array => der(tag, Buffer.from(value));
export const dns = (name: string): Uint8Array => text(0x82, name);
export const ip = (...values: readonly number[]): Uint8Array => bytes(0x87, ...values);
const YES = bytes(Tag.boolean, 0xff);
const NULL = bytes(0x05);

export const nameOf = (...commonNames: readonly string[]): Uint8Array =>
  sequence(
    ...commonNames.map((each) => der(Tag.set, sequence(oid('550403'), text(Tag.utf8String, each)))),
  );

export const extension = (id: string, value: Uint8Array, isCritical = false): Uint8Array =>
  sequence(oid(id), ...(isCritical ? [YES] : []), der(Tag.octetString, value));

const USAGES = {
  sign: 0x80,
  encipherKey: 0x20,
  encipherData: 0x10,
  certSign: 4,
  crlSign: 2,
} as const;
export const keyUsage = (...usages: readonly (keyof typeof USAGES)[]): Uint8Array =>
  extension(
    '551d0f',
    bytes(
      Tag.bitString,
      0,
      usages.reduce((all, each) => all | USAGES[each], 0),
    ),
    true,
  );

const PURPOSES = {
  server: '2b06010505070301',
  client: '2b06010505070302',
  email: '2b06010505070304',
  any: '551d2500',
} as const;
export const purposes = (...names: readonly (keyof typeof PURPOSES)[]): Uint8Array =>
  extension('551d25', sequence(...names.map((name) => oid(PURPOSES[name]))));

export const authority = (pathLength?: number): Uint8Array =>
  extension(
    '551d13',
    sequence(YES, ...(pathLength === undefined ? [] : [bytes(Tag.integer, pathLength)])),
    true,
  );
export const NO_AUTHORITY: Uint8Array = extension('551d13', sequence(), true);
export const altNames = (...names: readonly Uint8Array[]): Uint8Array =>
  extension('551d11', sequence(...names));

export function timeIn(days: number): Uint8Array {
  const digits = new Date(Date.now() + days * 86_400_000).toISOString().replace(/\.\d+|[-:T]/g, '');
  return digits < '2050' ? text(Tag.utcTime, digits.slice(2)) : text(Tag.generalizedTime, digits);
}

function signerOf(draft: Draft): { algorithm: Uint8Array; signed: (body: Uint8Array) => Buffer } {
  const { issuer = draft, hash = 'sha256', pssSaltBytes: saltLength } = draft;
  const key = keyOf(issuer).privateKey;
  if (issuer.keyType.startsWith('ed')) {
    const algorithm = sequence(oid(issuer.keyType === 'ed448' ? '2b6571' : '2b6570'));
    return { algorithm, signed: (body) => sign(null, body, key) };
  }
  const signed = (body: Uint8Array): Buffer => sign(hash, body, key);
  if (key.asymmetricKeyType === 'ec') {
    const end = { sha1: '01', sha224: '0301', sha256: '0302', sha384: '0303' }[hash];
    return { algorithm: sequence(oid(`2a8648ce3d04${end}`)), signed };
  }
  if (saltLength === undefined || hash !== 'sha256') {
    const end = { sha1: '05', sha224: '0e', sha256: '0b', sha384: '0c' }[hash];
    return { algorithm: sequence(oid(`2a864886f70d0101${end}`), NULL), signed };
  }
  const sha256 = sequence(oid('608648016503040201'), NULL);
  const mask = sequence(oid('2a864886f70d010108'), sha256);
  const parameters = sequence(
    der(0xa0, sha256),
    der(0xa1, mask),
    der(0xa2, bytes(Tag.integer, saltLength)),
  );
  return {
    algorithm: sequence(oid('2a864886f70d01010a'), parameters),
    signed: (body) =>
      sign(hash, body, { key, saltLength, padding: constants.RSA_PKCS1_PSS_PADDING }),
  };
}

function keyIds(draft: Draft): Uint8Array[] {
  const { issuer = draft, authorityKeyId: kind } = draft;
  const idOf = (of: Draft): Buffer => createHash('sha1').update(keyOf(of).spki).digest();
  const parts = [der(0x80, kind === 'wrong' ? Buffer.alloc(20, 7) : idOf(issuer))];
  if (kind === 'key and serial')
    parts.push(der(0xa1, der(0xa4, (issuer.issuer ?? issuer).name)), der(0x82, issuer.serial));
  return [
    ...(draft.hasSubjectKeyId ? [extension('551d0e', der(Tag.octetString, idOf(draft)))] : []),
    ...(kind === 'none' ? [] : [extension('551d23', sequence(...parts))]),
  ];
}

function withSignature(draft: Draft, body: Uint8Array): Uint8Array {
  const { algorithm, signed } = signerOf(draft);
  const signature = signed(draft.hasBadSignature === true ? body.subarray(1) : body);
  return sequence(body, algorithm, der(Tag.bitString, Buffer.of(0), signature));
}

const issued = new WeakMap<Draft, string>();

/** Returns the certificate in PEM format. A draft is signed only once, so later changes to it have no effect. */
export function issue(draft: Draft): string {
  const known = issued.get(draft);
  if (known !== undefined) return known;
  const extensions = [
    ...Object.values(draft.extensions).filter((each) => each !== undefined),
    ...keyIds(draft),
  ];
  const isPlain = draft.isVersion1 === true;
  const body = sequence(
    ...(isPlain ? [] : [der(Tag.explicit0, bytes(Tag.integer, 2))]),
    der(Tag.integer, draft.serial),
    signerOf(draft).algorithm,
    (draft.issuer ?? draft).name,
    sequence(...draft.days.map(timeIn)),
    draft.name,
    keyOf(draft).spki,
    ...(isPlain ? [] : [der(Tag.explicit3, sequence(...extensions))]),
  );
  const pem = pemOf('CERTIFICATE', withSignature(draft, body));
  issued.set(draft, pem);
  return pem;
}

/** It is as long as a random one, so that one list revokes it in the chains of all CAs and roles. */
export const REVOKED_SERIAL: Uint8Array = Buffer.from('00deaddeaddeaddead', 'hex');

/** Returns a DER-encoded list that revokes {@link REVOKED_SERIAL}. */
export function revocationList(root: Draft): Uint8Array {
  const entries = sequence(sequence(der(Tag.integer, REVOKED_SERIAL), timeIn(-1)));
  const { algorithm } = signerOf(root);
  return withSignature(
    root,
    sequence(bytes(Tag.integer, 1), algorithm, root.name, timeIn(-1), timeIn(9), entries),
  );
}
