/** Makes a key and its certificate (RFC 5280 §4). The library encodes the certificate, and Node does the cryptography. */
import {
  X509Certificate,
  createHash,
  generateKeyPairSync,
  randomBytes,
  sign,
  type KeyObject,
} from 'node:crypto';
import { isIP } from 'node:net';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';
import { CertificateError, type Credentials } from './credentials.js';

export const DAY_MS = 86_400_000;

export type Usage = 'server' | 'client';

export interface Subject {
  readonly commonName?: string | undefined;
  readonly hosts: readonly string[];
  readonly usages: readonly Usage[];
  readonly nowMs: number;
  readonly untilMs: number;
  /** In hexadecimal. The default is a random one. */
  readonly serial?: string | undefined;
}

interface Issuer {
  readonly certificate: X509Certificate;
  readonly key: KeyObject;
}

/** A machine whose clock was set in the wrong time zone still accepts a new certificate. */
export const BACKDATED_MS: number = DAY_MS;
const LAST_DATE_MS = Date.UTC(9999, 11, 31);
/** RFC 5280, appendix A.1. */
const COMMON_NAME = /^\P{Cc}{1,64}$/u;
const ATTRIBUTES = { commonName: '2.5.4.3', organization: '2.5.4.10' } as const;
const PURPOSES = { server: x509.id_kp_serverAuth, client: x509.id_kp_clientAuth } as const;

/** The kinds of key that both Go and OpenSSL verify, with their signature algorithms (RFC 4055, 5758 and 8410). */
const ALGORITHMS: Readonly<
  Record<string, { hash: string | null; algorithm: string; parameters?: null }>
> = {
  rsa: { hash: 'sha256', algorithm: '1.2.840.113549.1.1.11', parameters: null },
  prime256v1: { hash: 'sha256', algorithm: '1.2.840.10045.4.3.2' },
  secp384r1: { hash: 'sha384', algorithm: '1.2.840.10045.4.3.3' },
  secp521r1: { hash: 'sha512', algorithm: '1.2.840.10045.4.3.4' },
  ed25519: { hash: null, algorithm: '1.3.101.112' },
};
/** OpenSSL's default security level refuses shorter keys. */
const RSA_BITS_MIN = 2048;

export function algorithmOf(key: KeyObject): (typeof ALGORITHMS)[string] {
  const { namedCurve, modulusLength } = key.asymmetricKeyDetails ?? {};
  const kind = namedCurve ?? key.asymmetricKeyType ?? 'unknown';
  const found = ALGORITHMS[kind];
  if (found !== undefined && (modulusLength ?? Infinity) >= RSA_BITS_MIN) return found;
  const size = modulusLength === undefined ? '' : ` with ${modulusLength} bits`;
  throw new CertificateError(
    `the CA's key is of the type ${kind}${size}; use RSA with at least ${RSA_BITS_MIN} bits, P-256, P-384, P-521 or Ed25519`,
  );
}

function nameOf(commonName: string | undefined): x509.Name {
  if (commonName !== undefined && !COMMON_NAME.test(commonName)) {
    throw new CertificateError(
      `${JSON.stringify(commonName)} cannot be the name in a certificate, which must have 1 to 64 printable characters`,
    );
  }
  const attribute = new x509.AttributeTypeAndValue({
    type: commonName === undefined ? ATTRIBUTES.organization : ATTRIBUTES.commonName,
    value: new x509.AttributeValue({ utf8String: commonName ?? 'etcd' }),
  });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

function alternativeNameOf(host: string): x509.GeneralName {
  if (isIP(host) !== 0 && !host.includes('%')) return new x509.GeneralName({ iPAddress: host });
  if (/^(\*\.)?[\w-]+(\.[\w-]+)*$/.test(host)) return new x509.GeneralName({ dNSName: host });
  throw new CertificateError(
    `${JSON.stringify(host)} is not a host name or IP address that a certificate can hold`,
  );
}

export const extension = (extnID: string, value: unknown, critical = false): x509.Extension =>
  new x509.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) });

/** RFC 7093 §2, method 1. */
const idOf = ({ subjectPublicKey }: x509.SubjectPublicKeyInfo): Uint8Array =>
  Uint8Array.from(
    createHash('sha256').update(new Uint8Array(subjectPublicKey)).digest().subarray(0, 20),
  );

function authorityExtensions(): x509.Extension[] {
  const { digitalSignature, keyCertSign, cRLSign } = x509.KeyUsageFlags;
  return [
    extension(
      x509.id_ce_basicConstraints,
      new x509.BasicConstraints({ cA: true, pathLenConstraint: 0 }),
      true,
    ),
    extension(
      x509.id_ce_keyUsage,
      new x509.KeyUsage(digitalSignature | keyCertSign | cRLSign),
      true,
    ),
  ];
}

/** OpenSSL finds the issuer by this ID, and CAs compute theirs in different ways. */
export function authorityKeyExtension(issuer: x509.TBSCertificate): x509.Extension {
  const stated = issuer.extensions?.find(
    ({ extnID }) => extnID === x509.id_ce_subjectKeyIdentifier,
  );
  const keyIdentifier =
    stated === undefined
      ? new x509.KeyIdentifier(idOf(issuer.subjectPublicKeyInfo))
      : AsnConvert.parse(stated.extnValue, x509.KeyIdentifier);
  return extension(
    x509.id_ce_authorityKeyIdentifier,
    new x509.AuthorityKeyIdentifier({ keyIdentifier }),
  );
}

function leafExtensions({ hosts, usages }: Subject, issuer: x509.TBSCertificate): x509.Extension[] {
  const names = new x509.SubjectAlternativeName([...new Set(hosts)].map(alternativeNameOf));
  return [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints(), true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature), true),
    extension(
      x509.id_ce_extKeyUsage,
      new x509.ExtendedKeyUsage(usages.map((usage) => PURPOSES[usage])),
    ),
    authorityKeyExtension(issuer),
    ...(hosts.length === 0 ? [] : [extension(x509.id_ce_subjectAltName, names)]),
  ];
}

/** DER stores an integer in two's complement, so a positive one may need a zero in front. */
export const serialNumberOf = (hex: string): ArrayBuffer =>
  Uint8Array.from(Buffer.from(/^[89a-f]/.test(hex) ? `00${hex}` : hex, 'hex')).buffer;

/** Without an issuer, the result is a self-signed CA. */
export function signNewKey(subject: Subject, issuer?: Issuer): Credentials {
  const { nowMs, untilMs } = subject;
  if (!(untilMs > nowMs && untilMs <= LAST_DATE_MS))
    throw new CertificateError(
      'a certificate must expire in the future, and before the year 10000',
    );
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const signingKey = issuer?.key ?? privateKey;
  const { hash, ...identifier } = algorithmOf(signingKey);
  const algorithm = new x509.AlgorithmIdentifier(identifier);
  const above = issuer && AsnConvert.parse(issuer.certificate.raw, x509.Certificate).tbsCertificate;
  const name = nameOf(subject.commonName);
  const keyInfo = AsnConvert.parse(
    publicKey.export({ type: 'spki', format: 'der' }),
    x509.SubjectPublicKeyInfo,
  );
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: serialNumberOf(subject.serial ?? `40${randomBytes(15).toString('hex')}`),
    signature: algorithm,
    issuer: above?.subject ?? name,
    validity: new x509.Validity({
      notBefore: new Date(nowMs - BACKDATED_MS),
      notAfter: new Date(untilMs),
    }),
    subject: name,
    subjectPublicKeyInfo: keyInfo,
    extensions: new x509.Extensions([
      ...(above === undefined ? authorityExtensions() : leafExtensions(subject, above)),
      extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(idOf(keyInfo))),
    ]),
  });
  const signature = sign(hash, new Uint8Array(AsnConvert.serialize(tbsCertificate)), signingKey);
  const certificate = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm: algorithm,
    signatureValue: Uint8Array.from(signature).buffer,
  });
  return {
    cert: new X509Certificate(new Uint8Array(AsnConvert.serialize(certificate))).toString(),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  };
}
