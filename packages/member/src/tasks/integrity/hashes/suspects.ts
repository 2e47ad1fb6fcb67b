/**
 * Decides from hashes which members have a corrupt store, by etcd's three comparisons: at start-up, periodic, and of
 * compaction hashes (v3.7.1 etcdserver/corrupt.go). These are pure functions. Their callers collect the hashes and act
 * on the result.
 */
import type { MemberId } from '../../../ports/ids.js';
import type { PeerHashResult } from './peer-hash.js';
import type { StoreHash } from './store-hash.js';

export interface Suspect {
  readonly id: MemberId;
  readonly reason: string;
}

/**
 * Member id 0 in an alarm stands for the whole cluster. It is used when the members differ and it is unknown which are
 * right.
 */
const WHOLE_CLUSTER = 0n as MemberId;

type PeerHash = Extract<PeerHashResult, { readonly type: 'hash' }>;

const hashesOf = (peers: readonly PeerHashResult[]): readonly PeerHash[] =>
  peers.filter((peer) => peer.type === 'hash');

/**
 * Returns the members whose hash at this member's revision differs from its own, although they have the same compact
 * revision.
 */
export function initialSuspects(
  own: StoreHash,
  peers: readonly PeerHashResult[],
): readonly Suspect[] {
  return hashesOf(peers)
    .filter((peer) => peer.hash !== own.hash && peer.compactRevision === own.compactRevision)
    .map(({ id }) => ({ id, reason: 'found different hash values from remote peer' }));
}

/**
 * Returns the first suspect member in the leader's periodic check. `before` is the leader's hash at the revision for
 * which it asked the others. `after` is its hash after a later linearizable read, so no healthy follower can have
 * reported a higher revision.
 */
export function periodicSuspect(
  self: MemberId,
  before: StoreHash,
  after: StoreHash,
  peers: readonly PeerHashResult[],
): Suspect | undefined {
  const same =
    after.hashRevision === before.hashRevision && after.compactRevision === before.compactRevision;
  if (same && after.hash !== before.hash) return { id: self, reason: 'found hash mismatch' };
  for (const peer of hashesOf(peers)) {
    const reason = whySuspect(before, after, peer);
    if (reason !== undefined) return { id: peer.id, reason };
  }
  return undefined;
}

function whySuspect(before: StoreHash, after: StoreHash, peer: PeerHash): string | undefined {
  if (peer.revision > after.revision) {
    return "revision from follower must be less than or equal to leader's";
  }
  if (peer.compactRevision > after.compactRevision) {
    return "compact revision from follower must be less than or equal to leader's";
  }
  if (peer.compactRevision === before.compactRevision && peer.hash !== before.hash) {
    return 'same compact revision then hashes must match';
  }
  return undefined;
}

/** The result of comparing the members' hashes of one compaction. */
export type CompactionVerdict =
  /** All members have the same hash. */
  | { readonly type: 'agreed' }
  /**
   * No two hashes differ, but some members returned no comparable hash. An older compaction may give a definite result.
   */
  | { readonly type: 'undecided' }
  | { readonly type: 'differ'; readonly suspects: readonly Suspect[] };

/**
 * Compares the members' hashes of one compaction. The suspects are the members whose hash differs from the majority's.
 * If no hash has a majority, the suspect is member 0, which stands for the whole cluster.
 */
export function compactionVerdict(
  self: MemberId,
  own: Pick<StoreHash, 'hash' | 'compactRevision'>,
  peers: readonly PeerHashResult[],
): CompactionVerdict {
  const membersOf = new Map<number, MemberId[]>([[own.hash, [self]]]);
  let counted = 0;
  for (const peer of hashesOf(peers)) {
    if (peer.compactRevision !== own.compactRevision) continue;
    counted += 1;
    const known = membersOf.get(peer.hash);
    if (known === undefined) membersOf.set(peer.hash, [peer.id]);
    else known.push(peer.id);
  }
  if (membersOf.size === 1) return { type: counted === peers.length ? 'agreed' : 'undecided' };
  const quorum = Math.floor((peers.length + 1) / 2) + 1;
  const groups = [...membersOf.values()];
  const reason = 'Detected compaction hash mismatch';
  if (!groups.some((ids) => ids.length >= quorum)) {
    return { type: 'differ', suspects: [{ id: WHOLE_CLUSTER, reason }] };
  }
  const suspects = groups.filter((ids) => ids.length < quorum).flat();
  return { type: 'differ', suspects: suspects.map((id) => ({ id, reason })) };
}
