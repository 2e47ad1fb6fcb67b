/**
 * Finds the members of a cluster in a Raft snapshot of etcd.
 *
 * The `members` bucket of etcd's database cannot be trusted. etcd 3.5.1 to 3.5.19 never updates a row once it exists, so it misses
 * promotions, names and new peer URLs. Members that are no longer in the cluster can stay in it too, and an upgrade to 3.6 carries them
 * along. A member that took its voters from there could acknowledge writes without a majority.
 */
import { hexOf } from '@kv/base';
import type { ConfState } from '@kv/raft';
import type { StoreChanges } from '@kv/snapshot';
import { MemberError } from '../ports/errors.js';
import type { MemberRecord } from '../ports/member-record.js';
import { rowsOf, type Roster } from './membership.js';
import { decodeV2Store } from './v2-store.js';

/**
 * Builds the member list from Raft's configuration, which decides who is a member and who votes. `described` only
 * supplies names and URLs; if it has several records for one id, the first is used. A member without a record gets no
 * peer URLs.
 */
export function rosterOf({ voters, learners }: ConfState, described: Roster): Roster {
  const ids = [...voters, ...learners];
  const members = ids.map((id): MemberRecord => {
    const record = described.members.find((member) => member.id === id);
    const unknown = { id, peerUrls: [], name: '', clientUrls: [] };
    return { ...(record ?? unknown), isLearner: !voters.includes(id) };
  });
  return { members, removed: described.removed.filter((id) => !ids.includes(id)) };
}

/**
 * Throws MemberError `damaged_data` if a member of Raft's configuration has no peer URLs, and so could never be
 * reached.
 */
export function assertReachable({ members }: Roster): void {
  const lost = members.find(({ peerUrls }) => peerUrls.length === 0);
  if (lost === undefined) return;
  throw new MemberError(
    'damaged_data',
    `member ${hexOf(lost.id)} is in Raft's configuration, but etcd has not recorded its peer URLs: ` +
      'use the data of another member, or restore a backup',
  );
}

/**
 * Returns the membership rows to write into the database that an etcd leader sends with a Raft snapshot. Throws
 * MemberError `damaged_data`.
 */
export function membershipBucketsOf(
  confState: ConfState,
  data: Uint8Array,
): NonNullable<StoreChanges['buckets']> {
  const v2 = decodeV2Store(data);
  if (v2 === undefined) return {};
  const roster = rosterOf(confState, v2);
  assertReachable(roster);
  return rowsOf(roster);
}
