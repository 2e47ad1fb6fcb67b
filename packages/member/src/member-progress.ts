/** Explains why a loaded member is not ready: it restores a snapshot, replays its log, has no leader, or has withdrawn. */
import { hexOf } from '@kv/base';
import { wireTexts } from '@kv/proto/errors';
import type { MemberParts } from './assemble.js';
import { WITHDRAWN_HINT } from './autopilot/founding-and-repair/member-machine/texts.js';
import type { MemberRecord } from './ports/member-record.js';
import type { StartPhase, StartProgress } from './ports/start-progress.js';
import { FINDING_TEXTS } from './tasks/integrity/finding.js';

/** A member that has this many committed entries left to apply is replaying its log, and not merely busy. */
const REPLAY_ENTRIES_MIN = 1000;

const UNCONNECTED_HINT =
  'check that those members run, and that this one can reach their peer URLs. A running member reports at /readyz what it is waiting for';

export function withdrawnProgress(loss: Error): StartProgress {
  return { phase: 'withdrawn', reason: loss.message, hint: WITHDRAWN_HINT };
}

/** Returns undefined if the member follows a leader and has nothing to catch up on. */
export function progressOf(parts: MemberParts): StartProgress | undefined {
  const { replica } = parts;
  if (parts.integrity.findings.own?.kind === 'conflict') {
    const { problem, remedy } = FINDING_TEXTS.conflict;
    return { phase: 'starting', reason: `it ${problem}`, hint: remedy };
  }
  const { commitIndex, appliedIndex, snapshotProgress } = replica;
  if (snapshotProgress !== undefined) return snapshotProgress;
  if (commitIndex - appliedIndex.index >= REPLAY_ENTRIES_MIN) {
    const reason = `it has applied entry ${appliedIndex.index} of ${commitIndex} in its log`;
    return { phase: 'restoring', reason };
  }
  if (replica.leadership.leaderId !== 0n) return undefined;
  const phase = leaderlessPhase(parts);
  const missing = unconnectedVoters(parts).map(
    ({ id, name, peerUrls }) => `${name === '' ? hexOf(id) : name} (${peerUrls.join(', ')})`,
  );
  if (missing.length === 0) return { phase, reason: wireTexts.waitsForLeader };
  const reason = `${wireTexts.waitsForLeader}, and has no connection to ${missing.join(' and ')}`;
  return { phase, reason, hint: UNCONNECTED_HINT };
}

/** The first leader of a cluster sets the cluster version, and a member that was added has no name until it has served. */
function leaderlessPhase({ state, storage }: MemberParts): StartPhase {
  const own = state.membership.find(storage.identity.memberId);
  if (own === undefined || own.name === '') return 'joining';
  return state.membership.clusterVersion === undefined ? 'founding' : 'starting';
}

function unconnectedVoters({ state, storage, ports }: MemberParts): readonly MemberRecord[] {
  const self = storage.identity.memberId;
  const { membership } = state;
  // A member that joins learns the membership only from the leader.
  const others = membership.find(self) === undefined ? storage.introduced : membership.others(self);
  return others.filter(
    ({ id, isLearner }) => !isLearner && ports.peers.connectedSinceMs(id) === undefined,
  );
}
