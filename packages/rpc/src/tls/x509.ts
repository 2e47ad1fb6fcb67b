/** Reads the fields of an X.509 certificate (RFC 5280 §4) that verification needs and that Node does not expose. */
import { X509Certificate } from 'node:crypto';
import { pemOf } from './pem.js';
import { Tag, readDer, type DerValue } from './der.js';

/** The tags of the kinds of GeneralName. */
export const NameKind = { email: 0x81, dns: 0x82, uri: 0x86, ip: 0x87, directory: 0xa4 } as const;

/** Object identifiers are kept as the hex digits of their encoding. */
export const Purpose = {
  server: '2b06010505070301',
  client: '2b06010505070302',
  any: '551d2500',
} as const;

interface Extensions {
  keyUsage?: number;
  isAuthority?: boolean;
  pathLengthMax?: number | undefined;
  purposes?: readonly string[];
  names?: readonly DerValue[];
  constraints?: NameConstraints;
  policies?: readonly string[];
  policyMappings?: readonly (readonly [issuer: string, subject: string])[];
  requireExplicitPolicy?: number | undefined;
  inhibitPolicyMapping?: number | undefined;
  inhibitAnyPolicy?: number | undefined;
  /** The bits of Netscape's certificate type, if that extension is critical. */
  netscapeType?: number;
  hasUnhandledCritical?: boolean;
}

export interface NameConstraints {
  readonly permitted: readonly DerValue[];
  readonly excluded: readonly DerValue[];
  readonly isCritical: boolean;
}

export interface Certificate extends Readonly<Extensions> {
  /** Node's view of the certificate, which does the cryptography. */
  readonly native: X509Certificate;
  readonly version: number;
  /** Both names are in the form of {@link comparableName}. */
  readonly subject: string;
  readonly issuer: string;
  readonly fromMs: number;
  readonly untilMs: number;
  /** The signature algorithm or, for RSA-PSS, its hash function. */
  readonly algorithm: string;
  /** The subject, key and alternative names. A chain in which they repeat has a loop. */
  readonly identity: string;
}

export const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
export const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

function malformed(): never {
  throw new Error('x509: malformed certificate');
}

const contentOf = (value: DerValue | undefined, tag: number): Uint8Array =>
  value?.tag === tag ? value.content : malformed();
const partsOf = (value: DerValue | undefined, tag: number = Tag.sequence): readonly DerValue[] =>
  readDer(contentOf(value, tag)) ?? malformed();
const oidOf = (value: DerValue | undefined): string => hex(contentOf(value, Tag.oid));
const tagged = (values: readonly DerValue[], tag: number): DerValue | undefined =>
  values.find((value) => value.tag === tag);
const isTrue = (value: DerValue | undefined): boolean =>
  value?.tag === Tag.boolean && value.content.some((byte) => byte !== 0);

function countOf(value: DerValue | undefined): number | undefined {
  if (value === undefined) return undefined;
  if ((value.content[0] ?? 0x80) >= 0x80) malformed();
  return value.content.reduce((sum, byte) => sum * 256 + byte, 0);
}

function timeOf(value: DerValue | undefined): number {
  const { tag, content } = value ?? malformed();
  const text = latin1(content);
  const century = tag !== Tag.utcTime ? '' : text < '50' ? '20' : '19';
  const form = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(Z|[+-]\d{4})$/;
  const [, ...parts] = form.exec(century + text) ?? malformed();
  const [seconds = '00', zone = ''] = parts.slice(5);
  const ms = Date.parse(
    `${parts.slice(0, 3).join('-')}T${parts.slice(3, 5).join(':')}:${seconds}${zone}`,
  );
  return Number.isNaN(ms) ? malformed() : ms;
}

export const lowerAscii = (text: string): string =>
  text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());

const BMP_STRING = 0x1e;

function attributeOf(attribute: DerValue): string {
  const [type, { tag, content } = malformed()] = partsOf(attribute);
  const bytes = Buffer.from(content);
  const text =
    tag === BMP_STRING
      ? bytes.swap16().toString('utf16le')
      : bytes.toString(tag === Tag.utf8String ? 'utf8' : 'latin1');
  return `${oidOf(type)}=${lowerAscii(text)
    .replace(/[ \t-\r]+/g, ' ')
    .replace(/^ | $/g, '')}`;
}

/**
 * Returns a distinguished name without regard to string types, case and spacing (RFC 5280 §7.1). The result for a name starts with
 * the result for each name above it in the directory tree.
 */
export const comparableName = (name: DerValue | undefined): string =>
  partsOf(name)
    .map((set) => JSON.stringify(partsOf(set, Tag.set).map(attributeOf).sort()))
    .join('');

const TEXT_KINDS: readonly number[] = [NameKind.email, NameKind.dns, NameKind.uri];

function checkedName(name: DerValue | undefined, addressLengths: readonly number[]): DerValue {
  const { tag, content } = name ?? malformed();
  if (tag === NameKind.ip && !addressLengths.includes(content.length)) malformed();
  if (TEXT_KINDS.includes(tag) && content.some((byte) => byte >= 0x80)) malformed();
  return { tag, content };
}

function subtreesOf(list: DerValue | undefined): readonly DerValue[] {
  if (list === undefined) return [];
  return partsOf(list, list.tag).map((subtree) => checkedName(partsOf(subtree)[0], [8, 32]));
}

type Reader = (value: DerValue | undefined, isCritical: boolean) => Extensions;

/** Returns a reader for an extension that has no bearing on the verdict, provided that it is well-formed and not critical. */
const informative =
  (tag: number): Reader =>
  (value, isCritical) =>
    isCritical || value?.tag !== tag ? malformed() : {};

const READERS: Readonly<Record<string, Reader>> = {
  // subjectKeyIdentifier, authorityKeyIdentifier and authorityInfoAccess
  '551d0e': informative(Tag.octetString),
  '551d23': informative(Tag.sequence),
  '2b06010505070101': informative(Tag.sequence),
  // cRLDistributionPoints, which etcd does not follow
  '551d1f': (value) => informative(Tag.sequence)(value, false),
  '551d0f': (value) => {
    const [, first = 0, second = 0] = contentOf(value, Tag.bitString);
    return { keyUsage: first | (second << 8) };
  },
  '551d11': (value) => ({ names: partsOf(value).map((name) => checkedName(name, [4, 16])) }),
  '551d13': (value) => ({
    isAuthority: isTrue(partsOf(value)[0]),
    pathLengthMax: countOf(tagged(partsOf(value), Tag.integer)),
  }),
  '551d1e': (value, isCritical) => {
    const permitted = subtreesOf(tagged(partsOf(value), 0xa0));
    const excluded = subtreesOf(tagged(partsOf(value), 0xa1));
    if (permitted.length + excluded.length === 0) malformed();
    return { constraints: { permitted, excluded, isCritical } };
  },
  '551d20': (value) => ({ policies: partsOf(value).map((policy) => oidOf(partsOf(policy)[0])) }),
  '551d21': (value) => ({
    policyMappings: partsOf(value).map((pair) => [
      oidOf(partsOf(pair)[0]),
      oidOf(partsOf(pair)[1]),
    ]),
  }),
  '551d24': (value) => ({
    requireExplicitPolicy: countOf(tagged(partsOf(value), 0x80)),
    inhibitPolicyMapping: countOf(tagged(partsOf(value), 0x81)),
  }),
  '551d25': (value) => ({ purposes: partsOf(value).map(oidOf) }),
  '6086480186f8420101': (value, isCritical) =>
    isCritical ? { netscapeType: contentOf(value, Tag.bitString)[1] ?? 0 } : {},
  '551d36': (value) => ({ inhibitAnyPolicy: countOf(value ?? malformed()) }),
};

function extensionsOf(field: DerValue | undefined): Extensions {
  const result: Extensions = {};
  const seen = new Set<string>();
  for (const extension of field ? partsOf(partsOf(field, Tag.explicit3)[0]) : []) {
    const parts = partsOf(extension);
    const id = oidOf(parts[0]);
    if (seen.has(id)) malformed();
    seen.add(id);
    const isCritical = isTrue(parts[1]);
    const read = READERS[id];
    const value = contentOf(parts.at(-1), Tag.octetString);
    if (read !== undefined) Object.assign(result, read(readDer(value)?.[0], isCritical));
    else if (isCritical) result.hasUnhandledCritical = true;
  }
  return result;
}

const RSA_PSS = '2a864886f70d01010a';

function algorithmOf(field: DerValue | undefined): string {
  const [id, parameters] = partsOf(field);
  const hash = oidOf(id) === RSA_PSS && tagged(partsOf(parameters), Tag.explicit0);
  return oidOf(hash ? partsOf(partsOf(hash, Tag.explicit0)[0])[0] : id);
}

/** Returns the version, and the fields of TBSCertificate that follow it. */
function bodyOf(raw: Uint8Array): { version: number; fields: readonly DerValue[] } {
  const fields = partsOf(partsOf(readDer(raw)?.[0])[0]);
  if (fields[0]?.tag !== Tag.explicit0) return { version: 1, fields };
  const version = 1 + (countOf(partsOf(fields[0], Tag.explicit0)[0]) ?? malformed());
  return version > 3 ? malformed() : { version, fields: fields.slice(1) };
}

/** Reads only the subject, which is far cheaper than {@link parseCertificate}. Throws if the certificate is malformed. */
export const subjectOf = (raw: Uint8Array): string => comparableName(bodyOf(raw).fields[4]);

/** Throws if the DER-encoded certificate is malformed. */
export function parseCertificate(raw: Uint8Array): Certificate {
  const { version, fields } = bodyOf(raw);
  const [, algorithm, issuer, validity, subject, key, ...rest] = fields;
  const extensions = version === 3 ? extensionsOf(tagged(rest, Tag.explicit3)) : {};
  const [from, until] = partsOf(validity);
  return {
    ...extensions,
    native: nativeCertificate(raw),
    version,
    subject: comparableName(subject),
    issuer: comparableName(issuer),
    fromMs: timeOf(from),
    untilMs: timeOf(until),
    algorithm: algorithmOf(algorithm),
    identity: [subject, key, ...(extensions.names ?? [])]
      .map((part) => hex((part ?? malformed()).content))
      .join(),
  };
}

/**
 * Node looks for PEM before it tries DER. Given the bare bytes, it would return a certificate that is embedded as text in an extension,
 * and that certificate's signature would then vouch for the fields of the outer one.
 */
export function nativeCertificate(raw: Uint8Array): X509Certificate {
  const native = new X509Certificate(pemOf('CERTIFICATE', raw));
  return native.raw.equals(raw) ? native : malformed();
}
