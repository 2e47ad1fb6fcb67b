/** Makes a key and its certificate (RFC 5280 §4), for a cluster's CA, a member or a client. */
import { createHash, generateKeyPairSync, type KeyObject, type X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import {
  ECDSA_WITH_SHA256,
  extension,
  hostExtensions,
  keyInfoOf,
  nameOf,
  purposesExtension,
  signCertificate,
  type Algorithm,
} from '@kv/rpc/certificates';
import { AsnConvert } from '@peculiar/asn1-schema';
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

/** The kinds of key that both Go and OpenSSL verify, with their signature algorithms (RFC 4055, 5758 and 8410). */
const ALGORITHMS: Readonly<Record<string, Algorithm>> = {
  rsa: { hash: 'sha256', algorithm: '1.2.840.113549.1.1.11', parameters: null },
  prime256v1: ECDSA_WITH_SHA256,
  secp384r1: { hash: 'sha384', algorithm: '1.2.840.10045.4.3.3' },
  secp521r1: { hash: 'sha512', algorithm: '1.2.840.10045.4.3.4' },
  ed25519: { hash: null, algorithm: '1.3.101.112' },
};
/** OpenSSL's default security level refuses shorter keys. */
const RSA_BITS_MIN = 2048;

export function algorithmOf(key: KeyObject): Algorithm {
  const { namedCurve, modulusLength } = key.asymmetricKeyDetails ?? {};
  const kind = namedCurve ?? key.asymmetricKeyType ?? 'unknown';
  const found = ALGORITHMS[kind];
  if (found !== undefined && (modulusLength ?? Infinity) >= RSA_BITS_MIN) return found;
  const size = modulusLength === undefined ? '' : ` with ${modulusLength} bits`;
  throw new CertificateError(
    `the CA's key is of the type ${kind}${size}; use RSA with at least ${RSA_BITS_MIN} bits, P-256, P-384, P-521 or Ed25519`,
  );
}

function subjectOf(commonName: string | undefined): x509.Name {
  if (commonName !== undefined && !COMMON_NAME.test(commonName)) {
    throw new CertificateError(
      `${JSON.stringify(commonName)} cannot be the name in a certificate, which must have 1 to 64 printable characters`,
    );
  }
  return nameOf(commonName === undefined ? { organization: 'etcd' } : { commonName });
}

function checkHost(host: string): void {
  if (isIP(host) !== 0 && !host.includes('%')) return;
  if (/^(\*\.)?[\w-]+(\.[\w-]+)*$/.test(host)) return;
  throw new CertificateError(
    `${JSON.stringify(host)} is not a host name or IP address that a certificate can hold`,
  );
}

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
  hosts.forEach(checkHost);
  return [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints(), true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature), true),
    purposesExtension(usages),
    authorityKeyExtension(issuer),
    ...hostExtensions(hosts),
  ];
}

/** Without an issuer, the result is a self-signed CA. */
export function signNewKey(subject: Subject, issuer?: Issuer): Credentials {
  const { nowMs, untilMs } = subject;
  if (!(untilMs > nowMs && untilMs <= LAST_DATE_MS))
    throw new CertificateError(
      'a certificate must expire in the future, and before the year 10000',
    );
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const signingKey = issuer?.key ?? privateKey;
  const algorithm = algorithmOf(signingKey);
  const above = issuer && AsnConvert.parse(issuer.certificate.raw, x509.Certificate).tbsCertificate;
  const name = subjectOf(subject.commonName);
  const keyInfo = keyInfoOf(publicKey);
  const fields = {
    serial: subject.serial,
    subject: name,
    keyInfo,
    issuer: above?.subject ?? name,
    fromMs: nowMs - BACKDATED_MS,
    untilMs,
    extensions: [
      ...(above === undefined ? authorityExtensions() : leafExtensions(subject, above)),
      extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(idOf(keyInfo))),
    ],
  };
  return {
    cert: signCertificate(fields, signingKey, algorithm),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  };
}
