/** Joins the plans of the members into one for the cluster: their order, and what only the whole shows. It does no I/O. */
import type { Message } from '../model/message.js';
import { configOf, variableFor, type Settings } from '../model/settings.js';
import type { MemberPlan } from './member-plan.js';

export interface ClusterPlan {
  /** In the order in which they are installed. */
  readonly members: readonly MemberPlan[];
  readonly refusals: readonly { readonly name?: string; readonly message: Message }[];
  /** Whether a member may have to wait for later ones, as in a founding, in a restore, or without a quorum. */
  readonly expectsWaiting: boolean;
}

/** Each member uses these when it applies log entries, so different values let their data differ. */
const EQUAL = ['maxLearners', 'electionTimeoutMs', 'heartbeatIntervalMs'] as const;

/**
 * A member that is down adds to the quorum, unless it hangs and will not be restarted. One whose certificate is revoked needs its new one
 * before the others refuse the old.
 */
function rankOf(
  { name, action, isReady, revokesOwn, isLeader }: MemberPlan,
  hung: readonly string[],
): number {
  if (action === 'keep' && hung.includes(name)) return 4;
  if (!isReady) return 0;
  return revokesOwn ? 1 : isLeader ? 3 : 2;
}

/** `settings` has those of all members in the folder, also if only some are planned. */
export function planCluster(
  plans: readonly MemberPlan[],
  settings: ReadonlyMap<string, Settings>,
  hung: readonly string[] = [],
): ClusterPlan {
  const members = plans.toSorted((a, b) => rankOf(a, hung) - rankOf(b, hung));
  const unequal = EQUAL.flatMap((key) => {
    const name = variableFor(key);
    const values = [...settings].map(([member, own]) => [member, configOf(own)[key]]);
    if (new Set(values.map(([, value]) => value)).size < 2) return [];
    const list = values.map((pair) => pair.join(' has ')).join(', ');
    return [
      { message: [`${name} must be equal on all members, but ${list}. Use "kvutl cluster set"`] },
    ];
  });
  const ofMembers = members.flatMap(({ name, refusals, quorumCost }, index) => {
    const earlier = members
      .slice(0, index)
      .filter((each) => each.isInMaintenance !== true)
      .map((each) => each.name);
    const missing = quorumCost?.missing.filter((each) => !earlier.includes(each)) ?? [];
    const costs = quorumCost && missing.length > quorumCost.spare ? [quorumCost.message] : [];
    return (refusals.length > 0 ? refusals : costs).map((message) => ({ name, message }));
  });
  return {
    members,
    refusals: [...unequal, ...ofMembers],
    expectsWaiting:
      members.some(({ dropsAllCas }) => dropsAllCas) || !members.some(({ isReady }) => isReady),
  };
}
