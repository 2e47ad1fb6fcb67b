/**
 * Decides whether a member has founded its cluster for the second time, because it has lost its data. It does no I/O.
 *
 * A founder that lists other members asks them before it starts. One that founded the cluster alone, and was then joined by others, knows
 * of no member to ask, and derives the same member ID and cluster ID from its flags again. But the others keep connecting to it, and a
 * cluster that has only ever had one member cannot get a request from a second one.
 */
import { findFingerprint, findIdentityRow } from '@kv/mvcc/internal';
import { toIndex } from '@kv/raft';
import { decodeConfChange } from '@kv/raft/codec';
import type { MemberId } from '../../ports/ids.js';
import type { Storage } from '../../startup/storage.js';
import type { Membership } from '../../state/membership.js';

const READ_BYTES_MAX: number = 1024 * 1024;

/** The guard begins as `alone`. The other states are final, and in `refused` no request of a peer may reach the member. */
export type LoneFounderState = 'alone' | 'grown' | 'refused';

/** What the founder has applied when a request arrives. */
interface FounderView {
  readonly memberId: bigint;
  readonly memberCount: () => number;
  readonly isRemoved: (id: MemberId) => boolean;
}

/** What a member's data directory says about its cluster when it starts. */
export interface FounderPast {
  readonly memberId: bigint;
  /** Every member that the store or the WAL has ever named, including those that were removed. */
  readonly everyId: readonly bigint[];
  /** Whether the operator has chosen these data, by a restore, a takeover or a forced start. Old peers may then call, and prove nothing. */
  readonly isChosen: boolean;
}

/** Reads the past of a member that has not started yet. */
export function pastOf({ store, log, identity }: Storage, membership: Membership): FounderPast {
  const { index } = store.consistentIndex;
  const everyId = [...membership.members().map(({ id }) => id), ...membership.removedIds()];
  // After a power failure, only the WAL may know that the cluster has grown.
  for (let next = index + 1; next <= log.lastIndex();) {
    const entries = log.entries(toIndex(next), toIndex(log.lastIndex() + 1), READ_BYTES_MAX);
    for (const { type, data } of entries) {
      if (type === 'confChange') everyId.push(decodeConfChange(data).nodeId);
    }
    next += entries.length;
  }
  // The second part of a fingerprint is the revision at which the store began.
  const beganEmpty = index === 0 || findFingerprint(store)?.split('-')[1] === '1';
  const isChosen = !beganEmpty || findIdentityRow(store).forcedIndex !== undefined;
  return { memberId: identity.memberId, everyId, isChosen };
}

export const loneFounder = {
  /** Whether the member has founded an empty cluster, and has been its only member since. That holds at any start, whatever the flags are now. */
  needsGuard({ memberId, everyId, isChosen }: FounderPast): boolean {
    return !isChosen && everyId.length > 0 && everyId.every((id) => id === memberId);
  },

  /** Returns the state after a request to a peer URL. `sender` is set if that is a Raft request with the founder's cluster ID. */
  step(state: LoneFounderState, sender: MemberId | undefined, view: FounderView): LoneFounderState {
    if (state !== 'alone') return state;
    // A sole member applies an addition before anyone can learn the new ID. In a larger cluster it may lag, and then unknown senders are normal.
    if (view.memberCount() > 1) return 'grown';
    const isFormerPeer =
      sender !== undefined && sender !== view.memberId && !view.isRemoved(sender);
    return isFormerPeer ? 'refused' : 'alone';
  },
};
