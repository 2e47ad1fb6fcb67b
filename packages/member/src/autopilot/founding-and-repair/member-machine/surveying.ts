/** Decides what the responses of its peers mean for a member that has no ids of its own. */
import type { MemberId } from '../../../ports/ids.js';
import { ask, pleaOf, unanswered } from './asking.js';
import { enter } from './entering.js';
import {
  followFounding,
  foundBeside,
  foundLate,
  foundUnlessKnown,
  hasUnusedPlace,
} from './founding.js';
import type { Move } from './moves.js';
import { findMismatch, hasPublished, isAdded, isUnrelated, pickCluster } from './seen-cluster.js';
import { NO_DATA_HINT, otherCluster, silenceIn, unfinishedFounding } from './texts.js';
import type { MemberStep, SeenCluster, Sighting, Surveyed } from './types.js';

export function surveyed(
  before: Move,
  { sightings, callers }: Surveyed,
  nonces: readonly string[] | undefined,
): MemberStep {
  const move = before.learning([], callers);
  const { entry } = move.flags;
  const cluster = pickCluster(move, sightings);
  // A peer that has dialled this process meanwhile may know more. But the next survey might reach only a lagging peer, so a founder must
  // not discard the evidence that it has run before.
  const hasNewPeers = move.memory.urls.length > before.memory.urls.length;
  if (hasNewPeers && !rulesOutFounding(move, cluster)) return move.survey();
  if (entry.type === 'found' && entry.isStrict) {
    const isOpen = cluster === undefined || hasUnusedPlace(move, entry, cluster);
    const following = isOpen ? followFounding(move, entry, sightings) : undefined;
    if (following !== undefined) return following;
  }
  if (cluster === undefined) return withoutCluster(move, sightings, nonces);
  // A cluster that has never had a quorum is most likely one founder with wrong flags, so this member is not the one to correct.
  const hasHadQuorum = cluster.isEstablished || cluster.members.some(isAdded);
  if (entry.type === 'found' && !hasHadQuorum && !move.hasRun) {
    const refusal = unfinishedFounding(entry, cluster);
    if (entry.isStrict) return move.waiting(refusal.message, refusal.hint).survey();
    if (cluster.clusterId !== entry.clusterId) return move.refuse(refusal);
  }
  if (isUnrelated(move, cluster)) {
    return entry.type === 'found' && !move.knowsCluster
      ? refuseOther(
          move,
          cluster,
          'a member of --initial-cluster runs in that cluster, which has no member with this peer URL',
        )
      : withoutCluster(move, sightings, undefined);
  }
  const mismatch = findMismatch(move, cluster);
  if (mismatch !== undefined) return refuseOther(move, cluster, mismatch);
  const { place } = cluster;
  if (entry.type !== 'found' || !hasUnusedPlace(move, entry, cluster)) {
    const isFounder = entry.type === 'found' && place?.id === entry.memberId;
    const hasRun = place !== undefined && (hasPublished(place) || isFounder);
    return withCluster(move, cluster, hasRun ? place.id : move.memory.failedJoin?.memberId);
  }
  if (!entry.isStrict) {
    return cluster.isEstablished
      ? move.end({ type: 'found' })
      : foundBeside(move, entry, sightings);
  }
  // The founding had another data directory in this place. That one may have voted, even if the cluster has no record of it.
  // A founding with an initial state is always a strict one, even if the members that remember its nonces are gone.
  const isDecided = sightings.some(
    ({ standing }) =>
      standing?.type === 'founded' &&
      standing.clusterId === entry.clusterId &&
      (standing.nonces.length > 0 || entry.hasInitialState === true),
  );
  return isDecided
    ? withCluster(move, cluster, entry.memberId)
    : foundLate(move, cluster, sightings);
}

function rulesOutFounding(move: Move, cluster: SeenCluster | undefined): boolean {
  const { entry } = move.flags;
  if (entry.type !== 'found' || cluster?.clusterId !== entry.clusterId) return false;
  return !hasUnusedPlace(move, entry, cluster);
}

/** `formerId` is the id of this process's place if a member has run under it. */
function withCluster(
  before: Move,
  cluster: SeenCluster,
  formerId: MemberId | undefined,
): MemberStep {
  const learned = before.learning(cluster.members.flatMap(({ peerUrls }) => peerUrls));
  const move = learned.with({ silentRounds: 0 }).remembering({
    clusterId: cluster.clusterId,
    ...(formerId !== undefined && { formerId }),
    peerUrls: learned.memory.urls,
  });
  if (!move.flags.repairs) return enter(move, cluster);
  return ask(move, { plea: pleaOf(move, cluster.clusterId), cluster });
}

function withoutCluster(
  move: Move,
  sightings: readonly Sighting[],
  nonces: readonly string[] | undefined,
): MemberStep {
  const { entry } = move.flags;
  const { damage, urls } = move.memory;
  if (damage !== undefined) return unanswered(move, damage, (next) => next.survey());
  if (entry.type === 'found') return foundUnlessKnown(move, entry, sightings, nonces);
  if (urls.length > 0) return move.waiting(silenceIn(sightings), NO_DATA_HINT).survey();
  return move.end({ type: entry.type === 'join' ? 'giveUp' : 'joinListed' });
}

function refuseOther(move: Move, cluster: SeenCluster, reason: string): MemberStep {
  const refusal = otherCluster(move.flags, cluster, reason);
  const { failedJoin } = move.memory;
  if (failedJoin === undefined || failedJoin.clusterId === cluster.clusterId) {
    return move.refuse(refusal);
  }
  // The error of the join is what the operator has to fix first.
  const fields = { error: refusal.message, hint: refusal.hint };
  const message = 'autopilot does not repair this member into another cluster';
  return move.doing({ type: 'log', level: 'warn', message, fields }).end({ type: 'giveUp' });
}
