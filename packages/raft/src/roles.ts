/** The transitions between roles (Raft figure 4). Nothing else writes `Core.role`. */
import type { Core } from './core.js';
import { invariant } from './invariant.js';
import { appendEntries } from './replication.js';
import { NONE, NO_DATA, toIndex, toTerm, type NodeId, type Term } from './types.js';

/** Follows `leader` (0n while it is unknown) in `term`. */
export function becomeFollower(core: Core, term: Term, leader: NodeId): void {
  reset(core, term);
  core.leader = leader;
  core.role = 'follower';
  core.observe({ type: 'becameFollower', at: core.id, term: core.term });
}

/**
 * Enters a later term whose leader is not known yet. The election timer keeps running, because only a leader or a
 * granted vote restarts it (Raft §5.2, figure 2). Otherwise members that cannot win could keep the one that can from
 * ever campaigning.
 */
export function followNobody(core: Core, term: Term): void {
  const isTiming = core.role !== 'leader';
  reset(core, term, isTiming);
  core.role = 'follower';
  core.observe({ type: 'becameFollower', at: core.id, term: core.term });
}

/** Starts a pre-vote, which changes neither the term nor the vote (thesis §9.6). */
export function becomePreCandidate(core: Core): void {
  invariant(core.role !== 'leader', 'a leader does not campaign');
  core.tracker.resetVotes();
  core.leader = NONE;
  core.role = 'preCandidate';
  core.observe({ type: 'becamePreCandidate', at: core.id, term: core.term });
}

/** Begins a term and votes for itself. */
export function becomeCandidate(core: Core): void {
  invariant(core.role !== 'leader', 'a leader does not campaign');
  reset(core, toTerm(core.term + 1));
  core.recordVote(core.id);
  core.role = 'candidate';
  core.observe({ type: 'becameCandidate', at: core.id, term: core.term });
}

/**
 * Becomes the leader, and appends an empty entry. Only by committing that entry does the leader learn the commit index
 * (Raft §8).
 */
export function becomeLeader(core: Core): void {
  invariant(core.role === 'candidate', 'only a candidate becomes the leader', { role: core.role });
  reset(core, core.term);
  core.leader = core.id;
  core.role = 'leader';
  core.tracker.get(core.id)?.startAsLeader();
  // The entries that are not applied yet may contain a configuration change. Finding out would mean reading them all,
  // whereas waiting until they are applied costs little.
  core.pendingConfIndex = core.log.lastIndex();
  const appended = appendEntries(core, [{ type: 'normal', data: NO_DATA }]);
  invariant(appended !== undefined, 'an empty entry is never refused for its size');
  core.observe({ type: 'becameLeader', at: core.id, term: core.term });
}

/** Resets the volatile state on entering any role except pre-candidate. */
function reset(core: Core, term: Term, keepsElectionTimer = false): void {
  core.enterTerm(term);
  core.leader = NONE;
  if (!keepsElectionTimer) {
    core.electionElapsed = 0;
    core.forgetElectionTimeout();
  }
  core.heartbeatElapsed = 0;
  core.transferee = NONE;
  core.tracker.reset(core.id, core.log.lastIndex());
  core.pendingConfIndex = toIndex(0);
  core.uncommittedBytes = 0;
  core.reads.clear();
}
