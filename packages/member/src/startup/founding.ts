/**
 * Computes the initial state of a new cluster. Every founding member derives the same ids and the same first log
 * entries from its flags: one configuration change that adds each founder (etcd v3.7.1 server/etcdserver/bootstrap.go).
 * The result is an ordinary log, so the member then starts exactly as it would after a restart.
 */
import { hexOf, utf8 } from '@kv/base';
import { Metadata } from '@kv/proto/internal';
import { toIndex, toTerm, NONE } from '@kv/raft';
import type { Entry, HardState, Term } from '@kv/raft';
import { encodeConfChange } from '@kv/raft/codec';
import { MemberError } from '../ports/errors.js';
import type { ClusterId, MemberId } from '../ports/ids.js';
import type { MemberConfig } from '../ports/member-config.js';
import { clusterIdOf, foundingMemberId } from './identity.js';
import { memberToJson, type MemberRecord } from '../ports/member-record.js';

export interface Identity {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
}

/** The settings that all founding members share, plus the name that says which of them this member is. */
export type FounderConfig = Pick<MemberConfig, 'name' | 'initialCluster' | 'initialClusterToken'>;

export interface Founding extends Identity {
  /** The founding members, in ascending order of id. */
  readonly founders: readonly MemberRecord[];
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
}

export const FIRST_TERM: Term = toTerm(1);

/**
 * Computes the member id, the cluster id and the first log entries from the configuration. Throws MemberError
 * `config_mismatch` if the configuration is inconsistent.
 */
export function foundingOf(config: FounderConfig): Founding {
  const { initialCluster, initialClusterToken: token } = config;
  const own = initialCluster.find((member) => member.name === config.name);
  if (own === undefined) {
    throw new MemberError(
      'config_mismatch',
      `couldn't find local name "${config.name}" in the initial cluster configuration`,
    );
  }
  const founders = initialCluster.map(({ name, peerUrls }): MemberRecord => ({
    id: foundingMemberId(peerUrls, token),
    peerUrls: peerUrls.toSorted(),
    isLearner: false,
    name,
    clientUrls: [],
  }));
  const ascending = founders.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  for (const [n, member] of ascending.entries()) {
    if (member.id === ascending[n + 1]?.id) {
      throw new MemberError(
        'config_mismatch',
        `members "${member.name}" and "${ascending[n + 1]?.name ?? ''}" have the same peer URLs`,
      );
    }
  }
  const entries = ascending.map((member, n): Entry => ({
    term: FIRST_TERM,
    index: toIndex(n + 1),
    type: 'confChange',
    data: encodeConfChange({
      id: 0n,
      type: 'addNode',
      nodeId: member.id,
      context: utf8(memberToJson(member)),
    }),
  }));
  return {
    memberId: foundingMemberId(own.peerUrls, token),
    clusterId: clusterIdOf(ascending.map((member) => member.id)),
    founders: ascending,
    entries,
    hardState: { term: FIRST_TERM, vote: NONE, commit: toIndex(entries.length) },
  };
}

/**
 * Encodes the metadata at the start of each WAL segment: the ids of the member and the cluster that the WAL belongs to.
 */
export function encodeIdentity({ memberId, clusterId }: Identity): Uint8Array {
  return Metadata.encode({ NodeID: memberId, ClusterID: clusterId }).finish();
}

export function decodeIdentity(metadata: Uint8Array): Identity {
  const { NodeID, ClusterID } = Metadata.decode(metadata);
  return { memberId: (NodeID ?? 0n) as MemberId, clusterId: (ClusterID ?? 0n) as ClusterId };
}

/** Formats a member id and a cluster id for a message. */
export function describeIdentity({ memberId, clusterId }: Identity): string {
  return `member ${hexOf(memberId)} of cluster ${hexOf(clusterId)}`;
}

/** Returns the ID of the cluster that these settings found or restore. */
export const foundingClusterId = (config: FounderConfig): ClusterId => foundingOf(config).clusterId;
