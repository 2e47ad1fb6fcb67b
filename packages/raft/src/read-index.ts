/** Determines the index at which a linearizable read may be served, without writing to the log (thesis §6.4). */
import type { Core } from './core.js';
import { broadcastHeartbeat } from './heartbeat.js';
import type { MsgHeartbeatResp, MsgReadIndex } from './message.js';
import { jointVote } from './quorum/joint.js';
import type { PendingRead, ReadRequest } from './read-queue.js';
import { NONE, NO_TERM } from './types.js';

/**
 * Handles a read request from this member's application or from a follower. If no leader is known, it is dropped, and
 * the requester has to retry.
 */
export function handleReadIndex(core: Core, request: ReadRequest): void {
  if (core.role === 'leader') {
    if (handleAsLeader(core, request)) broadcastHeartbeat(core);
  } else if (core.role === 'follower' && core.leader !== NONE) {
    const { from, context } = request;
    core.send({ type: 'MsgReadIndex', from, to: core.leader, term: NO_TERM, context });
  } else {
    core.observe({ type: 'readIndexDropped', at: core.id, term: core.term });
  }
}

/**
 * Answers a follower's request without heartbeats if the follower and this leader are a quorum, and returns whether it did.
 *
 * A heartbeat response would prove that the follower had no higher term at some time after its read began. The request proves the same.
 * A member sends or forwards it only to the leader of its own term, and terms never fall, so the follower's term was at most ours.
 * No later leader can therefore have committed an entry before the read began.
 */
export function answerWithRequester(core: Core, { from, context }: MsgReadIndex): boolean {
  if (core.role !== 'leader' || from === core.id || !core.hasCommittedInTerm()) return false;
  if (jointVote(core.tracker.config, (id) => id === core.id || id === from) !== 'won') return false;
  answer(core, { from, context, index: core.log.committed });
  return true;
}

/** Returns whether the request waits for the responses to a heartbeat, which the caller must send. */
function handleAsLeader(core: Core, request: ReadRequest): boolean {
  if (core.reads.full) {
    core.observe({ type: 'readIndexDropped', at: core.id, term: core.term });
    return false;
  }
  // R6: a leader does not know the commit index until it has committed an entry of its own term. That also holds for a
  // single voter, whose commit index after a restart may lag behind what it has acknowledged.
  if (!core.hasCommittedInTerm()) {
    core.reads.postpone(request);
    return false;
  }
  const { committed } = core.log;
  if (core.tracker.isOnlyVoter(core.id) || core.config.readIndexMode === 'leaseBased') {
    answer(core, { ...request, index: committed });
    return false;
  }
  core.reads.add(request, committed);
  core.reads.confirmSelf(core.id);
  return true;
}

/**
 * Called when the commit index advances. Once an entry of this term is committed, the postponed reads proceed, and
 * share one heartbeat.
 */
export function readsAfterCommit(core: Core): void {
  let waits = false;
  for (const request of core.reads.takePostponed()) {
    if (handleAsLeader(core, request)) waits = true;
  }
  if (waits) broadcastHeartbeat(core);
}

/** A heartbeat response confirms that the member regarded us as the leader when it responded. */
export function confirmReads(core: Core, message: MsgHeartbeatResp): void {
  if (!core.reads.hasPending || message.context.length === 0) return;
  core.reads.confirm(message.from, message.context);
  for (const read of core.reads.takeConfirmed(core.tracker.config)) answer(core, read);
}

function answer(core: Core, read: PendingRead): void {
  const { from, index, context } = read;
  if (from === core.id) {
    core.readStates.push({ index, context });
    return;
  }
  core.send({ type: 'MsgReadIndexResp', from: core.id, to: from, term: core.term, index, context });
}
