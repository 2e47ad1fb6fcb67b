/**
 * The checks of `--strict-reconfig-check` (etcd v3.7.1 server/etcdserver/server.go `mayAddMember`, `mayRemoveMember`,
 * `mayPromoteMember`). The member that receives a membership change runs them on its own view of the cluster, before it
 * proposes anything. After the change, a quorum of members must have started, and a quorum must be connected to this
 * member.
 */
import type { StrictProblem } from '../../pipeline/membership-failures.js';
import type { MemberId } from '../../ports/ids.js';
import type { MemberRecord } from '../../ports/member-record.js';
import type { Membership } from '../../state/membership.js';

/**
 * A member counts as connected once its connection has been up for this long without a break (etcd's HealthInterval).
 */
export const HEALTHY_MS = 5000;

/** One member's view of the cluster, on which the strict reconfiguration check decides. */
export interface StrictView {
  readonly membership: Pick<Membership, 'members' | 'find'>;
  readonly self: MemberId;
  readonly nowMs: number;
  /** Returns the monotonic time since which a member has been connected, or undefined while it is not connected. */
  readonly connectedSinceMs: (id: MemberId) => number | undefined;
}

/**
 * Checks the addition of a member. The new member may never start, so the existing voters alone must make up the
 * enlarged quorum.
 */
export function mayAdd(view: StrictView, isLearner: boolean): StrictProblem | undefined {
  const voters = votersOf(view);
  const isFirstAddition = voters.length === 1 && startedCount(voters) === 1;
  const needed = quorumOf(voters.length + 1);
  if (!isLearner && !isFirstAddition && startedCount(voters) < needed) return 'notEnoughStarted';
  if (voters.length === 1) return undefined;
  return connectedCount(view, voters) < needed ? 'unhealthy' : undefined;
}

export function mayRemove(view: StrictView, id: MemberId): StrictProblem | undefined {
  if (view.membership.find(id)?.isLearner === true) return undefined;
  const voters = votersOf(view);
  const left = voters.filter((voter) => voter.id !== id);
  if (startedCount(left) < quorumOf(left.length)) return 'notEnoughStarted';
  // An unreachable member is not part of the quorum that works now, so removing it cannot break that quorum.
  if (id !== view.self && view.connectedSinceMs(id) === undefined) return undefined;
  const needed = 1 + Math.floor((voters.length - 1) / 2);
  return connectedCount(view, voters) - 1 < needed ? 'unhealthy' : undefined;
}

/**
 * Checks the promotion of a learner. The learner counts as started, because otherwise it could not be in sync with the
 * leader.
 */
export function mayPromote(view: Pick<StrictView, 'membership'>): StrictProblem | undefined {
  const voters = votersOf(view);
  return startedCount(voters) + 1 < quorumOf(voters.length + 1) ? 'notEnoughStarted' : undefined;
}

const quorumOf = (voters: number): number => Math.floor(voters / 2) + 1;

const votersOf = ({ membership }: Pick<StrictView, 'membership'>): readonly MemberRecord[] =>
  membership.members().filter((member) => !member.isLearner);

/**
 * Counts the members that have started. A member publishes its name when it starts, so one without a name has never
 * started.
 */
const startedCount = (members: readonly MemberRecord[]): number =>
  members.filter(({ name }) => name !== '').length;

function connectedCount(view: StrictView, members: readonly MemberRecord[]): number {
  const before = view.nowMs - HEALTHY_MS;
  return members.filter(({ id }) => {
    if (id === view.self) return true;
    const sinceMs = view.connectedSinceMs(id);
    return sinceMs !== undefined && sinceMs < before;
  }).length;
}
