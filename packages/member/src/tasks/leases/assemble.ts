/** Builds the parts that expire leases, renew them and report their remaining time. */
import { askLeaderParts } from '../../context/ask-leader.js';
import type { MemberContext } from '../../context/context.js';
import { whenCaughtUp } from '../../context/when-caught-up.js';
import { checkpointMode } from './checkpoint-mode.js';
import { LeaseEngine } from './lease-engine.js';
import { LeaseQuestions } from './lease-questions.js';
import { PrimaryAnswers } from './primary-answers.js';

export interface LeaseParts {
  /** Expires and checkpoints leases while this member is the leader. */
  readonly engine: LeaseEngine;
  /** Serves renewals and time-to-live requests while this member is the leader. */
  readonly primary: PrimaryAnswers;
  /** Sends renewals and time-to-live requests to the leader, which may be this member. */
  readonly questions: LeaseQuestions;
}

export function assembleLeases(context: MemberContext): LeaseParts {
  const { config, ports, replica, state, storage } = context;
  const engine = new LeaseEngine({
    lessor: state.lessor,
    auth: state.auth,
    proposer: replica.proposer,
    readIndex: replica.readIndex,
    clock: ports.clock,
    metrics: ports.metrics,
    heartbeatIntervalMs: config.heartbeatIntervalMs,
    electionTimeoutMs: config.electionTimeoutMs,
    checkpointMode: () =>
      checkpointMode(state.membership.others(storage.identity.memberId), ports.peers),
    checkpointIntervalMs: config.leaseCheckpointIntervalMs,
    lastTickMs: () => replica.lastTickMs,
    blockedMs: () => (replica.appliedIndex.index < replica.commitIndex ? replica.diskWaitMs : 0),
    isFrozen: () => state.following.isOn,
  });
  const primary = new PrimaryAnswers({
    engine,
    lessor: state.lessor,
    whenCaughtUp: (then) => {
      whenCaughtUp(context, then);
    },
  });
  const questions = new LeaseQuestions({ ...askLeaderParts(context), primary });
  return { engine, primary, questions };
}
