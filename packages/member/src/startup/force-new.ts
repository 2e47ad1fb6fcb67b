/**
 * Implements `--force-new-cluster`, with which a member continues alone after its cluster has permanently lost its
 * quorum. The other members are removed by appending ordinary configuration changes to the log (etcd v3.7.1 etcdserver/bootstrap.go,
 * server/storage/util.go `CreateConfigChangeEnts`). `force-completion.ts` applies them.
 *
 * etcd drops the entries after the member's commit index. We keep them, up to the first membership change. The commit
 * index is not synced on its own, so those entries may include the last acknowledged writes. Keeping the others is also
 * correct, because no client was told that they had failed.
 */
import { utf8 } from '@kv/base';
import { EMPTY_HARD_STATE, toIndex } from '@kv/raft';
import type { ConfChange, Entry, HardState, LogIndex } from '@kv/raft';
import { decodeConfChange, encodeConfChange } from '@kv/raft/codec';
import type { Recovered } from '@kv/wal';
import type { MemberId } from '../ports/ids.js';
import { memberToJson, promotionToJson, type MemberRecord } from '../ports/member-record.js';

/** The peer URL that this member gets if it must be added to its own cluster. etcd uses the same value. */
const UNKNOWN_PEER_URL = 'http://localhost:2380';
const NO_CONTEXT: Uint8Array = new Uint8Array(0);

export interface ForcedStart {
  /** The recovered log, including the appended configuration changes. */
  readonly recovered: Recovered;
  /**
   * The configuration changes to append. They overwrite any dropped entries, and must be synced before the member
   * starts.
   */
  readonly appended: readonly Entry[];
  readonly hardState: HardState;
}

/** Returns the member that an entry of a forced start removes. Any other removal has the ID of the request that asked for it. */
export function forcedRemovalIn({ type, data }: Entry): MemberId | undefined {
  const change = type === 'confChange' ? decodeConfChange(data) : undefined;
  return change?.type === 'removeNode' && change.id === 0n ? change.nodeId : undefined;
}

/** The members in the store, and the index of the last entry that the store has applied. */
export interface StoredMembers {
  readonly members: readonly MemberRecord[];
  readonly applied: LogIndex;
}

/** Returns the log and hard state with which the member `self` starts as the only member of its cluster. */
export function forceNewCluster(
  self: MemberId,
  recovered: Recovered,
  stored: StoredMembers,
): ForcedStart {
  const { hardState = EMPTY_HARD_STATE, snapshot, entries } = recovered;
  const committed = Math.max(hardState.commit, stored.applied, snapshot.index);
  const change = entries.find(({ index, type }) => index > committed && type !== 'normal');
  const kept = change === undefined ? entries : entries.filter(({ index }) => index < change.index);
  const last = kept.at(-1)?.index ?? snapshot.index;
  const changes = changesTo(self, stored, kept);
  const appended = changes.map((each, n): Entry => ({
    term: hardState.term,
    index: toIndex(last + 1 + n),
    type: 'confChange',
    data: encodeConfChange(each),
  }));
  const forced = { ...hardState, commit: toIndex(last + appended.length) };
  return {
    recovered: { ...recovered, entries: [...kept, ...appended], hardState: forced },
    appended,
    hardState: forced,
  };
}

/**
 * Returns the configuration changes that leave `self` as the only member. If `self` is not a voter, it is added or
 * promoted first, because Raft never allows a configuration without voters.
 */
function changesTo(
  self: MemberId,
  { members, applied }: StoredMembers,
  kept: readonly Entry[],
): readonly ConfChange[] {
  const voting = new Map(members.map(({ id, isLearner }) => [id, !isLearner]));
  for (const { index, type, data } of kept) {
    if (index <= applied || type !== 'confChange') continue;
    const change = decodeConfChange(data);
    if (change.type === 'removeNode') voting.delete(change.nodeId);
    else if (change.type === 'addNode') voting.set(change.nodeId, true);
    else if (change.type === 'addLearnerNode') voting.set(change.nodeId, false);
  }
  const changes: ConfChange[] = [];
  const votes = voting.get(self);
  if (votes !== true) {
    const record = { id: self, peerUrls: [UNKNOWN_PEER_URL], isLearner: false };
    const context =
      votes === false
        ? promotionToJson(self)
        : memberToJson({ ...record, name: '', clientUrls: [] });
    changes.push({ id: 0n, type: 'addNode', nodeId: self, context: utf8(context) });
  }
  const others = [...voting.keys()].filter((id) => id !== self);
  for (const nodeId of others.toSorted((a, b) => (a < b ? -1 : 1))) {
    changes.push({ id: 0n, type: 'removeNode', nodeId, context: NO_CONTEXT });
  }
  return changes;
}
