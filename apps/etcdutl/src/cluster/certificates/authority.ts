/** Creates a CA, or checks that an existing one can serve a cluster. */
import { createPrivateKey, type KeyObject, type X509Certificate } from 'node:crypto';
import {
  CertificateError,
  describeCertificate,
  hasSigned,
  readCertificates,
  type Authority,
  type Credentials,
} from './credentials.js';
import { issueMember, type Lifetime } from './issue.js';
import { DAY_MS, signNewKey } from './sign.js';

const DAYS_DEFAULT = 3650;

export function createAuthority({
  name,
  nowMs,
  days = DAYS_DEFAULT,
}: { readonly name: string } & Lifetime): Authority {
  const untilMs = nowMs + days * DAY_MS;
  const { cert, key } = signNewKey({ commonName: name, hosts: [], usages: [], nowMs, untilMs });
  return { cert, key, trusted: cert, expiresMs: describeCertificate(cert).expiresMs };
}

function readKey(pem: string): KeyObject {
  if (/BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: *4,ENCRYPTED/.test(pem)) {
    throw new CertificateError(
      "the CA's key is encrypted; decrypt it with `openssl pkey -in FILE -out NEW_FILE`",
    );
  }
  try {
    return createPrivateKey(pem);
  } catch (cause) {
    throw new CertificateError("the CA's key file contains no private key in PEM format", {
      cause,
    });
  }
}

/** Returns the certificate and those of its issuers that are among `others`, from the bottom up. */
function chainFrom(
  certificate: X509Certificate,
  others: readonly X509Certificate[],
): X509Certificate[] {
  const rest = others.filter((each) => each !== certificate);
  const issuer = [certificate, ...rest].find((each) => hasSigned(each, certificate));
  return issuer === undefined || issuer === certificate
    ? [certificate]
    : [certificate, ...chainFrom(issuer, rest)];
}

function checkDates({ subject, validFromDate, validToDate }: X509Certificate, nowMs: number): void {
  const which = `the certificate of the CA "${subject.replaceAll('\n', ', ')}"`;
  if (nowMs >= validToDate.getTime())
    throw new CertificateError(`${which} expired at ${validToDate.toISOString()}`);
  if (nowMs < validFromDate.getTime()) {
    throw new CertificateError(
      `${which} is not valid before ${validFromDate.toISOString()}; check this machine's clock`,
    );
  }
}

/** `cert` may hold a chain in any order. The result omits unrelated certificates and any other text, such as a key in the same file. */
export function loadAuthority({
  cert,
  key,
  nowMs,
}: Credentials & { readonly nowMs: number }): Authority {
  // A bundle may still have the earlier certificate of a renewed CA.
  const all = readCertificates(cert, "the CA's certificate file").toSorted(
    (a, b) => b.validToDate.getTime() - a.validToDate.getTime(),
  );
  const privateKey = readKey(key);
  const own = all.find((each) => each.checkPrivateKey(privateKey));
  if (own === undefined)
    throw new CertificateError("the CA's key does not belong to the CA's certificate");
  const chain = chainFrom(own, all);
  for (const each of chain) checkDates(each, nowMs);
  if (!own.ca) {
    throw new CertificateError(
      "the CA's certificate may not sign others: it needs the basic constraint CA:TRUE and the key usage keyCertSign",
    );
  }
  const authority = {
    cert: chain.join(''),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    trusted: own.toString(),
    expiresMs: Math.min(...chain.map(({ validToDate }) => validToDate.getTime())),
  };
  // Issuing a certificate checks the type of the key and the constraints, before the caller writes anything.
  issueMember(authority, { hosts: [], nowMs });
  return authority;
}
