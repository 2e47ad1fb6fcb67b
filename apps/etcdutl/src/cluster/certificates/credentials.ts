/** The types of certificates and keys, and what Node can read from them without the X.509 library. */
import { X509Certificate } from 'node:crypto';
import { SocketAddress, isIPv6 } from 'node:net';
import { certificateBlocks, certificatesIn } from '@kv/rpc/tls';

export interface Credentials {
  /** The certificate, followed by those of its issuers that are needed or known. */
  readonly cert: string;
  /** The private key, in PKCS #8. */
  readonly key: string;
}

export interface Authority extends Credentials {
  /**
   * The CA's own certificate, which the members trust. It omits the CAs above an intermediate, because a certificate named `root` from any
   * other branch of the organization would otherwise control the cluster.
   */
  readonly trusted: string;
  /** When the first certificate of the chain expires. */
  readonly expiresMs: number;
}

/** A certificate, key or name that the operator gave cannot be used. */
export class CertificateError extends Error {
  override readonly name = 'CertificateError';
}

export type Chain = readonly [X509Certificate, ...X509Certificate[]];

/** `what` names the file in errors. */
export function readCertificates(pem: string, what = 'the certificate file'): Chain {
  if (certificateBlocks(pem).some(({ certificate }) => certificate === undefined))
    throw new CertificateError(`${what} contains a damaged certificate`);
  const [first, ...others] = certificatesIn(pem).map((raw) => new X509Certificate(raw));
  if (first === undefined)
    throw new CertificateError(`${what} contains no certificate in PEM format`);
  return [first, ...others];
}

/** Splits a bundle into one normalized text for each certificate. It skips anything else. */
export const splitBundle = (pem: string | Uint8Array = ''): string[] =>
  certificatesIn(Buffer.from(pem).toString()).map((raw) => new X509Certificate(raw).toString());

export const hasSigned = (issuer: X509Certificate, certificate: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

/** Returns whether one of the CAs in `authorities` has signed the first certificate in `pem`. It ignores dates. */
export function isIssuedBy(pem: string, authorities: string): boolean {
  const [certificate] = readCertificates(pem);
  return readCertificates(authorities).some((issuer) => hasSigned(issuer, certificate));
}

export interface Description {
  /** Empty if the certificate has none. */
  readonly commonName: string;
  readonly hosts: readonly string[];
  readonly expiresMs: number;
  /** The SHA-256 hash, as OpenSSL prints it. */
  readonly fingerprint: string;
  /** In lower-case hexadecimal, as a revocation list is read. */
  readonly serial: string;
}

/** Describes the first certificate in `pem`. */
export function describeCertificate(pem: string): Description {
  const [certificate] = readCertificates(pem);
  const names = (certificate.subjectAltName ?? '').matchAll(/(?:^|, )(?:DNS|IP Address):([^,]+)/g);
  return {
    commonName: [certificate.toLegacyObject().subject.CN].flat().at(-1) ?? '',
    hosts: [...names].map(([, address = '']) =>
      isIPv6(address) ? new SocketAddress({ address, family: 'ipv6' }).address : address,
    ),
    expiresMs: certificate.validToDate.getTime(),
    fingerprint: certificate.fingerprint256,
    serial: certificate.serialNumber.toLowerCase(),
  };
}
