/** Decides which members `member prune` removes next. */
import type { Member } from '@kv/proto/cluster';

/** One pair of `--keep`. */
export interface Kept {
  readonly name: string;
  readonly peerUrl: string;
}

export type Plan =
  | { readonly type: 'done' }
  | { readonly type: 'wait'; readonly reason: string }
  /** The cluster may refuse a member and accept a later one, such as one that is down. */
  | { readonly type: 'remove'; readonly candidates: readonly Member[] };

/** A member that has not started has no name, and one that was moved has another URL. Either match keeps it. */
const matches = ({ name, peerUrl }: Kept, member: Member): boolean =>
  member.name === name || member.peerURLs.includes(peerUrl);

export function planRemoval(
  members: readonly Member[],
  keep: readonly Kept[],
  leader: bigint,
): Plan {
  const surplus = members.filter((member) => !keep.some((kept) => matches(kept, member)));
  if (surplus.length === 0) return { type: 'done' };
  // This catches a mistyped list and the wrong cluster. It also keeps the cluster from ending up smaller than the list.
  const isVoter = (kept: Kept): boolean =>
    members.some((member) => matches(kept, member) && !member.isLearner && member.name !== '');
  const missing = new Set(keep.filter((kept) => !isVoter(kept)).map(({ name }) => name));
  if (missing.size > 0) {
    const reason = `--keep names ${[...missing].join(', ')}, but the cluster has no such voter that has started`;
    return { type: 'wait', reason };
  }
  // The leader goes last, so that its successor is a member that stays.
  const rankOf = ({ ID, isLearner }: Member): number => (isLearner ? 0 : ID === leader ? 2 : 1);
  return { type: 'remove', candidates: surplus.toSorted((a, b) => rankOf(a) - rankOf(b)) };
}
