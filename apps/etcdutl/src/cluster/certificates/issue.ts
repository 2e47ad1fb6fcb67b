/** Issues the certificates of members and users. None outlives its CA. */
import { createPrivateKey } from 'node:crypto';
import { TrustedAuthorities, certificatesIn, verifyChain } from '@kv/rpc/tls';
import {
  CertificateError,
  hasSigned,
  readCertificates,
  type Authority,
  type Credentials,
} from './credentials.js';
import { BACKDATED_MS, DAY_MS, signNewKey, type Subject } from './sign.js';

export interface Lifetime {
  readonly nowMs: number;
  readonly days?: number | undefined;
}

export const DAYS_DEFAULT = 365;

function issue(
  authority: Authority,
  subject: Pick<Subject, 'commonName' | 'hosts' | 'usages' | 'serial'>,
  { nowMs, days = DAYS_DEFAULT }: Lifetime,
): Credentials {
  const issuers = readCertificates(authority.cert);
  const untilMs = Math.min(nowMs + days * DAY_MS, authority.expiresMs);
  const leaf = signNewKey(
    { ...subject, nowMs, untilMs },
    { certificate: issuers[0], key: createPrivateKey(authority.key) },
  );
  const cert = leaf.cert + issuers.filter((each) => !hasSigned(each, each)).join('');
  // The members' own verifier applies the constraints of the whole chain now, instead of at the first connection.
  const authorities = new TrustedAuthorities(String(issuers.at(-1)));
  for (const usage of subject.usages) {
    const verdict = verifyChain({ chain: certificatesIn(cert), authorities, usage, nowMs });
    if (!verdict.ok)
      throw new CertificateError(
        `the CA cannot issue a valid ${usage} certificate: ${verdict.reason}`,
      );
  }
  return { cert, key: leaf.key };
}

/** A member is both a server and a client of its peers. */
export function issueMember(
  authority: Authority,
  { commonName, hosts, ...lifetime }: Pick<Subject, 'commonName' | 'hosts'> & Lifetime,
): Credentials {
  return issue(authority, { commonName, hosts, usages: ['server', 'client'] }, lifetime);
}

/** The common name is the user's name. The certificate is not valid for a server. */
export function issueUser(
  authority: Authority,
  {
    name,
    serial,
    ...lifetime
  }: { readonly name: string | undefined } & Pick<Subject, 'serial'> & Lifetime,
): Credentials {
  return issue(authority, { commonName: name, hosts: [], usages: ['client'], serial }, lifetime);
}

/** Returns the `days` with which this certificate was issued, or fewer if its CA expires sooner. */
export function daysOf(cert: string): number {
  const [{ validFromDate, validToDate }] = readCertificates(cert);
  const ms = validToDate.getTime() - validFromDate.getTime() - BACKDATED_MS;
  return Math.max(1, Math.round(ms / DAY_MS));
}
