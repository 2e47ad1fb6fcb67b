/**
 * Internal entry point. Issues X.509 certificates (RFC 5280 §4.1): the library encodes them, and Node signs them.
 *
 * The library takes about 0.1 s and 14 MB to load, so no other module of this package imports this one. It is an optional
 * peer dependency, which the package that imports this module must declare.
 */
import { randomBytes, sign, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';
import { pemOf } from '../tls/pem.js';

/** The name of a subject or an issuer, which has a single attribute. */
export type Name = { readonly commonName: string } | { readonly organization: string };

export type Purpose = 'server' | 'client';

/** A signature algorithm: its hash for Node, and its identifier for the certificate. */
export interface Algorithm {
  readonly hash: string | null;
  readonly algorithm: string;
  readonly parameters?: null;
}

export const ECDSA_WITH_SHA256: Algorithm = { hash: 'sha256', algorithm: '1.2.840.10045.4.3.2' };

const PURPOSES = { server: x509.id_kp_serverAuth, client: x509.id_kp_clientAuth } as const;

export function nameOf(name: Name): x509.Name {
  const [type, utf8String] =
    'commonName' in name ? ['2.5.4.3', name.commonName] : ['2.5.4.10', name.organization];
  const value = new x509.AttributeValue({ utf8String });
  const attribute = new x509.AttributeTypeAndValue({ type, value });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

/** DER stores an integer in two's complement, so a positive one may need a zero in front. */
export const serialNumberOf = (hex: string): ArrayBuffer =>
  Uint8Array.from(Buffer.from(/^[89a-f]/.test(hex) ? `00${hex}` : hex, 'hex')).buffer;

export const keyInfoOf = (publicKey: KeyObject): x509.SubjectPublicKeyInfo =>
  AsnConvert.parse(publicKey.export({ type: 'spki', format: 'der' }), x509.SubjectPublicKeyInfo);

export const extension = (extnID: string, value: unknown, critical = false): x509.Extension =>
  new x509.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) });

export const purposesExtension = (purposes: readonly Purpose[]): x509.Extension =>
  extension(
    x509.id_ce_extKeyUsage,
    new x509.ExtendedKeyUsage(purposes.map((each) => PURPOSES[each])),
  );

/** Returns the extension that lists these names and IP addresses, or none if there are no hosts. */
export function hostExtensions(hosts: readonly string[]): x509.Extension[] {
  const names = [...new Set(hosts)].map(
    (host) =>
      new x509.GeneralName(isIP(host) === 0 ? { dNSName: host } : { iPAddress: plain(host) }),
  );
  if (names.length === 0) return [];
  return [extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names))];
}

/** Writes an IPv6 address in hexadecimal groups, because the library does not read the notation `::ffff:1.2.3.4`. */
const plain = (address: string): string =>
  isIP(address) === 4 ? address : new URL(`http://[${address}]`).hostname.slice(1, -1);

export interface CertificateFields {
  /** In hexadecimal. The default is a random one. */
  readonly serial?: string | undefined;
  readonly subject: x509.Name;
  readonly keyInfo: x509.SubjectPublicKeyInfo;
  readonly issuer: x509.Name;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly extensions: readonly x509.Extension[];
}

/** RFC 5280 §4.1.2.5.2 forbids fractions of a second. */
const dateOf = (ms: number): Date => new Date(Math.floor(ms / 1000) * 1000);

/** Returns the certificate in PEM format. */
export function signCertificate(
  fields: CertificateFields,
  issuerKey: KeyObject,
  { hash, ...identifier }: Algorithm,
): string {
  const signatureAlgorithm = new x509.AlgorithmIdentifier(identifier);
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: serialNumberOf(fields.serial ?? `40${randomBytes(15).toString('hex')}`),
    signature: signatureAlgorithm,
    issuer: fields.issuer,
    validity: new x509.Validity({
      notBefore: dateOf(fields.fromMs),
      notAfter: dateOf(fields.untilMs),
    }),
    subject: fields.subject,
    subjectPublicKeyInfo: fields.keyInfo,
    extensions: new x509.Extensions([...fields.extensions]),
  });
  const signature = sign(hash, new Uint8Array(AsnConvert.serialize(tbsCertificate)), issuerKey);
  const signatureValue = Uint8Array.from(signature).buffer;
  const certificate = new x509.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue });
  return pemOf('CERTIFICATE', new Uint8Array(AsnConvert.serialize(certificate)));
}

export interface CertificateRequest extends Pick<
  CertificateFields,
  'serial' | 'fromMs' | 'untilMs'
> {
  readonly subject: Name;
  readonly publicKey: KeyObject;
  readonly issuer: Name;
  /** An ECDSA key. */
  readonly issuerKey: KeyObject;
  /** The names and IP addresses for which the certificate is valid. */
  readonly hosts: readonly string[];
  /** If absent, the key may be used for anything. */
  readonly keyUsages?: readonly (keyof typeof x509.KeyUsageFlags)[];
  /** If absent, the certificate is valid for any purpose. */
  readonly purposes?: readonly Purpose[];
}

/** Returns, in PEM format, a certificate that is a CA and serves hosts too, so that a peer can trust it directly. */
export function issueCertificate(request: CertificateRequest): string {
  const { keyUsages, purposes } = request;
  const usage = keyUsages?.reduce((flags, name) => flags | x509.KeyUsageFlags[name], 0);
  const fields = {
    ...request,
    subject: nameOf(request.subject),
    keyInfo: keyInfoOf(request.publicKey),
    issuer: nameOf(request.issuer),
    extensions: [
      ...(usage === undefined
        ? []
        : [extension(x509.id_ce_keyUsage, new x509.KeyUsage(usage), true)]),
      ...(purposes === undefined ? [] : [purposesExtension(purposes)]),
      extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true }), true),
      ...hostExtensions(request.hosts),
    ],
  };
  return signCertificate(fields, request.issuerKey, ECDSA_WITH_SHA256);
}
