/** Decides how a member without data enters a cluster that is running, once it is clear that no repair will give it an id. */
import { hexOf } from '@kv/base';
import type { Move } from './moves.js';
import { isAdded } from './seen-cluster.js';
import { cannotRepair, hasRunBefore, instanceWasRemoved, isSurplus, wasRemoved } from './texts.js';
import type { MemberStep, SeenCluster } from './types.js';

export function enter(move: Move, { clusterId, members, place }: SeenCluster): MemberStep {
  const { flags, memory } = move;
  const { entry } = flags;
  if (memory.damage !== undefined) {
    return move.refuse(cannotRepair(memory.damage.reason, 'the cluster has no such member'));
  }
  const joins = entry.type === 'found' && entry.joins === true;
  // A learner without a name may be the one that this directory has added before a crash. Only the procedure of `--join` can tell.
  const mayBeOwn = place === undefined || (place.isLearner && isAdded(place));
  if (entry.type === 'join' || (joins && mayBeOwn)) {
    if (place === undefined && memory.instance === 'spent') {
      return move.refuse(instanceWasRemoved(clusterId));
    }
    if (place === undefined && memory.instance === 'surplus') {
      return move.refuse(isSurplus(flags, clusterId));
    }
    const { failedJoin } = memory;
    const wasBlocked = failedJoin?.peerUrls !== undefined;
    const mayRetry = failedJoin === undefined || (wasBlocked && place === undefined);
    if (!mayRetry) return move.end({ type: 'giveUp' });
    const message = 'this member was removed from its cluster, so it joins as a new member';
    const told =
      place === undefined && move.hasRun
        ? move.doing({ type: 'log', level: 'warn', message })
        : move;
    return told.waiting('the member is about to join the cluster').join();
  }
  if (place === undefined && (move.hasRun || entry.type === 'found')) {
    return move.refuse(wasRemoved(flags, clusterId));
  }
  if (entry.type === 'listed' || place === undefined) return move.end({ type: 'joinListed' });
  if (!isAdded(place) || place.id === move.ownId || place.id === entry.memberId) {
    return move.refuse(hasRunBefore(flags, place.id));
  }
  // The same cluster id shows that the flags describe this cluster, although its members have changed since it was founded.
  if (clusterId !== entry.clusterId && !joins) return move.end({ type: 'joinListed' });
  const listed = members.map(({ id, peerUrls }) => ({
    name: id === place.id ? flags.name : hexOf(id),
    peerUrls,
  }));
  return move.end({ type: 'joinListed', members: listed });
}
