/** Transfers leadership to another member, and waits until this member sees the target as the leader. */
import type { Clock } from '../ports/clock.js';
import type { MemberId } from '../ports/ids.js';
import type { MemberRecord } from '../ports/member-record.js';
import type { Replica } from './replica.js';

export type TransferringReplica = Pick<Replica, 'transferLeader' | 'leadership'>;

/**
 * Asks Raft to transfer leadership, checks every `pollMs` whether the target has become the leader, and then calls
 * `done`. Returns a function that stops the polling.
 */
export function transferLeadership(
  replica: TransferringReplica,
  target: MemberId,
  clock: Clock,
  pollMs: number,
  done: () => void,
): () => void {
  replica.transferLeader(target);
  const timer = clock.every(pollMs, () => {
    if (replica.leadership.leaderId !== target) return;
    timer.cancel();
    done();
  });
  return () => {
    timer.cancel();
  };
}

/** Returns the voter that has been connected for the longest time, or undefined if no voter is connected. */
export function findSuccessor(
  voters: readonly MemberRecord[],
  connectedSinceMs: (id: MemberId) => number | undefined,
): MemberId | undefined {
  let found: MemberId | undefined;
  let foundSinceMs = Infinity;
  for (const { id } of voters) {
    const sinceMs = connectedSinceMs(id);
    if (sinceMs === undefined || sinceMs >= foundSinceMs) continue;
    found = id;
    foundSinceMs = sinceMs;
  }
  return found;
}
