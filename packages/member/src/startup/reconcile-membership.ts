/**
 * Makes the stored membership agree with Raft's own configuration before Raft starts from it. This changes nothing in a store that only we
 * have written; `state/etcd-roster.ts` explains why a store from etcd needs it.
 *
 * The members are rebuilt as etcd 3.5 does at every start: from the snapshot at which the log begins, and the entries up to the store's
 * consistent index. The `confState` row cannot replace that, because `etcdutl snapshot restore` leaves the previous cluster in it.
 *
 * The repair need not be synced. It is repeated at each start until we take a snapshot of our own, which checkpoints the store first.
 */
import { hexOf, textOf, utf8, type Logger } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import type { ConfState } from '@kv/raft';
import type { MemberId } from '../ports/ids.js';
import { memberToJson } from '../ports/member-record.js';
import { confStateFromJson, confStateOf, confStateToJson } from '../state/conf-state.js';
import { assertReachable, rosterOf } from '../state/etcd-roster.js';
import { Membership, type Roster } from '../state/membership.js';
import { decodeV2Store } from '../state/v2-store.js';
import type { LogStart } from './log-start.js';
import { replayMembership } from './replay-membership.js';

/** Returns the membership as of the store's consistent index. Throws MemberError `damaged_data`, and then has changed nothing. */
export function reconcileMembership(store: MvccStore, log: LogStart, logger: Logger): Membership {
  const stored = new Membership(Infinity);
  stored.load((name) => store.bucket(name));
  const { consistentIndex } = store;
  if (consistentIndex.index === 0) return stored;

  const recorded = confStateFromJson(textOf(store.confState ?? new Uint8Array(0)));
  const entries = log.entries.filter(({ index }) => index <= consistentIndex.index);
  const roster = rebuild({ ...log, entries }, stored, recorded);
  const confState = confStateOf(roster.members);
  const isRosterRight = textOfRoster(roster) === textOfRoster(stored.roster());
  if (isRosterRight && isSame(confState, recorded)) return stored;

  assertReachable(roster);
  const before = confStateOf(stored.members());
  const txn = store.begin();
  stored.replace(roster, (name) => txn.bucket(name));
  txn.setConsistentIndex(consistentIndex, utf8(confStateToJson(confState)));
  txn.end();
  const level = isSame(before, confState) ? 'info' : 'warn';
  logger.log(level, "repaired the stored membership from Raft's configuration", {
    voters: confState.voters.map(hexOf),
    learners: confState.learners.map(hexOf),
    'stored-voters': before.voters.map(hexOf),
    'stored-learners': before.learners.map(hexOf),
  });
  return stored;
}

function rebuild({ snapshot, entries }: LogStart, stored: Membership, recorded: ConfState): Roster {
  let base: Roster = { members: [], removed: [] };
  if (snapshot !== undefined) {
    const { confState } = snapshot.meta;
    const v2 = decodeV2Store(snapshot.data);
    if (v2 === undefined) return withPromotions(stored, [...confState.voters, ...recorded.voters]);
    const described = { members: [...v2.members, ...stored.members()], removed: v2.removed };
    base = rosterOf(confState, described);
  }
  const { members, removed } = replayMembership(base, entries, stored, recorded);
  const allRemoved = new Set([...removed, ...stored.removedIds()]);
  return {
    members,
    removed: [...allRemoved].filter((id) => members.every((member) => member.id !== id)),
  };
}

/**
 * Repairs the membership when the log begins at one of our own snapshots, which has no v2 store to rebuild from. The
 * `members` bucket is then the base, but it can lack promotions, if an early takeover copied it from etcd without a
 * repair. A voter never becomes a learner again, so any member that was a voter in an earlier configuration is marked
 * as a voter.
 */
function withPromotions(stored: Membership, voters: readonly MemberId[]): Roster {
  const members = stored
    .members()
    .map((member) => (voters.includes(member.id) ? { ...member, isLearner: false } : member));
  return { members, removed: stored.removedIds() };
}

function textOfRoster({ members, removed }: Roster): string {
  return [...members.map(memberToJson), ...removed.map(hexOf)].sort().join();
}

function isSame(a: ConfState, b: ConfState): boolean {
  const text = (ids: readonly MemberId[]): string => ids.map(hexOf).sort().join();
  return text(a.voters) === text(b.voters) && text(a.learners) === text(b.learners);
}
