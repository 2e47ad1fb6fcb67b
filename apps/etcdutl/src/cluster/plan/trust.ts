/** Compares the CAs and the revocations that a machine has with those of a member's folder. */
import { readRevocationLists } from '@kv/rpc/tls';
import { describeCertificate, splitBundle } from '../certificates/credentials.js';
import { fileNamedBy, type MemberCopy } from '../model/member-copy.js';
import { REVOKED_FILE } from '../model/member-folder.js';
import type { Facts } from './facts.js';

export interface TrustChange {
  /** A member checks a CA only when a connection opens, so only a restart ends the connections of a dropped one. */
  readonly dropsCa: boolean;
  /** Whether no CA of the peers stays, as after `replace-ca --at-once`. The operator has accepted the downtime. */
  readonly dropsAllCas: boolean;
  readonly newlyRevoked: number;
  /** The serial numbers that the folder would make valid again. */
  readonly unrevoked: readonly string[];
  /** Whether the folder revokes the certificate with which the member runs. */
  readonly revokesOwn: boolean;
}

const CA_VARIABLES = ['ETCD_PEER_TRUSTED_CA_FILE', 'ETCD_TRUSTED_CA_FILE'];
const LIST_VARIABLES = ['ETCD_PEER_CRL_FILE', 'ETCD_CLIENT_CRL_FILE'];

const serialsIn = (file: Buffer | undefined): string[] =>
  ((file && readRevocationLists(file)) ?? []).flatMap(({ serials }) => [...serials]);

const without = (a: ReadonlySet<string>, b: ReadonlySet<string>): string[] =>
  [...a].filter((each) => !b.has(each));

export function trustChangeOf(copy: MemberCopy, { installed, files }: Facts): TrustChange {
  const pathOf = (variable: string): string => installed?.settings.get(variable) ?? '';
  const present = (variable: string): Buffer | undefined => files.get(pathOf(variable));
  const [ofPeers = [], ofClients = []] = CA_VARIABLES.map((variable) => {
    // A file that the operator keeps on the machine is not part of the change.
    const next = fileNamedBy(copy, variable);
    const kept = splitBundle(next);
    return next ? splitBundle(present(variable)).map((each) => kept.includes(each)) : [];
  });
  const dropsAllCas = ofPeers.length > 0 && !ofPeers.includes(true);
  const lists = LIST_VARIABLES.map((variable) => ({
    isOurs: pathOf(variable).endsWith(REVOKED_FILE),
    before: new Set(serialsIn(present(variable))),
    after: new Set(serialsIn(fileNamedBy(copy, variable))),
  }));
  const lifted = lists.flatMap(({ isOurs, before, after }) =>
    isOurs ? without(before, after) : [],
  );
  const [own] = splitBundle(present('ETCD_PEER_CERT_FILE'));
  return {
    dropsCa: [...ofPeers, ...ofClients].includes(false),
    dropsAllCas,
    newlyRevoked: new Set(lists.flatMap(({ before, after }) => without(after, before))).size,
    unrevoked: dropsAllCas ? [] : [...new Set(lifted)],
    revokesOwn:
      own !== undefined && lists.some(({ after }) => after.has(describeCertificate(own).serial)),
  };
}
