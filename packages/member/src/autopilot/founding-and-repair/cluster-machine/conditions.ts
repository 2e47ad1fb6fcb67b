/** The conditions under which the leader may repair a member. Each returns the reason for waiting, or undefined if there is none. */
import { formatDuration, hexOf } from '@kv/base';
import type { MemberId } from '../../../ports/ids.js';
import { silentMs } from './observed.js';
import type { ClusterState, ClusterView } from './types.js';

/** An id is given up only after it has shown no sign of life for this many election timeouts. */
const SILENT_ELECTIONS = 5;

export const repairConditions = {
  /** The other voters must be a healthy majority, counted as if the damaged member still had its vote. */
  lacksMajority({ members }: ClusterView, damagedId: MemberId): string | undefined {
    const voters = members.filter(({ isLearner }) => !isLearner);
    const unhealthy = voters.filter(
      ({ id, isConnected, hasFinding }) => id === damagedId || !isConnected || hasFinding,
    );
    if (2 * unhealthy.length < voters.length) return undefined;
    const names = unhealthy.map(({ id }) => hexOf(id)).join(', ');
    return `the healthy voters are no majority: of ${voters.length}, these are down or damaged: ${names}`;
  },

  wouldLoseWrites({ members }: ClusterView, id: MemberId): string | undefined {
    return members.some((member) => member.id === id && member.holdsLostWrites === true)
      ? `member ${hexOf(id)} holds committed writes that the others have lost, and a repair would discard them`
      : undefined;
  },

  /** The leader's store is the source of a repair, so a majority must have had the same data at or after this log index. */
  lacksAgreement(agreedIndex: number, index: number): string | undefined {
    return agreedIndex >= index
      ? undefined
      : 'the leader is comparing its store with those of the other voters';
  },

  /** What must hold, beside a majority, before a member loses its id. */
  cannotReplace(state: ClusterState, view: ClusterView, id: MemberId): string | undefined {
    const neededMs = SILENT_ELECTIONS * view.config.electionTimeoutMs;
    const isConnected = view.members.some((member) => member.id === id && member.isConnected);
    if (!isConnected && silentMs(state, view, id) >= neededMs) {
      return repairConditions.lacksPlace(view, id);
    }
    const needed = formatDuration(BigInt(neededMs) * 1_000_000n);
    return `the old ID ${hexOf(id)} must show no sign of life for ${needed}`;
  },

  lacksPlace({ members, config }: ClusterView, leavingId?: MemberId): string | undefined {
    const learners = members.filter(({ id, isLearner }) => isLearner && id !== leavingId);
    if (learners.length < config.maxLearners) return undefined;
    const names = learners.map(({ id }) => hexOf(id)).join(', ');
    return `the member returns as a learner, but --max-learners is ${config.maxLearners}, and the learners are [${names}]`;
  },
};
