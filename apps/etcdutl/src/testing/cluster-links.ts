/** Decides who accepts whom in the model of a cluster. The results are cached, because the model asks after every step. */
import { readRevocationLists } from '@kv/rpc/tls';
import { describeCertificate, isIssuedBy } from '../cluster/certificates/index.js';
import { REVOKED_FILE } from '../cluster/model/member-folder.js';

export interface Tls {
  readonly ca: string;
  readonly cert: string;
  readonly revoked?: readonly string[];
}

const verdicts = new Map<string, boolean>();
const serials = new Map<string, string>();

export function serialOf(cert: string): string {
  const serial = serials.get(cert) ?? describeCertificate(cert).serial;
  serials.set(cert, serial);
  return serial;
}

/** `list` is in base64, as in a draft. */
export const revokedIn = (list: string = ''): string[] =>
  (readRevocationLists(Buffer.from(list, 'base64')) ?? []).flatMap((each) => [...each.serials]);

export const tlsOf = (read: (name: string) => string): Tls => ({
  ca: read('ca.crt'),
  cert: read('member.crt'),
  revoked: revokedIn(read(REVOKED_FILE)),
});

export function trusts({ ca, revoked = [] }: Tls, { cert }: Tls): boolean {
  const verdict =
    verdicts.get(ca + cert) ?? ca.split(/(?=-----BEGIN)/).some((one) => isIssuedBy(cert, one));
  verdicts.set(ca + cert, verdict);
  return verdict && !revoked.includes(serialOf(cert));
}

export const areLinked = (a: Tls | undefined, b: Tls | undefined): boolean =>
  a !== undefined && b !== undefined && trusts(a, b) && trusts(b, a);
