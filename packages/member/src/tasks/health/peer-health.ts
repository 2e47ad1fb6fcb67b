/** Reads from the facts what is known about the peers, without regard to this member's own symptoms. */
import { hexOf } from '@kv/base';
import type { MemberId } from '../../ports/ids.js';
import type { Facts, PeerFacts } from './facts.js';

/** Whether the peers can have a quorum without this member, if those that `isOut` selects take no part in it. */
export function mayHaveQuorum(
  { peers, quorum }: Facts,
  isOut: (peer: PeerFacts) => boolean,
): boolean {
  return peers.filter((peer) => !isOut(peer)).length >= quorum;
}

/** Whether this member's requests cannot avoid a link that loses packets. */
export function dependsOnLossyLink(facts: Facts, leader: MemberId | undefined): boolean {
  const lossy = facts.peers.filter(({ loss }) => loss === 'lossy');
  const soundVoters = facts.peers.length - lossy.length + 1;
  return soundVoters < facts.quorum || lossy.some(({ id }) => id === leader);
}

/**
 * Whether a quorum of the peers has reported since `sinceMs` that it is healthy, and doubts no link but the one to `self`. Both ends of a
 * link see its loss, so only this tells which end is to blame.
 */
export function havePeersSoundLinks(facts: Facts, self: MemberId, sinceMs: number): boolean {
  return mayHaveQuorum(facts, ({ response }) => {
    if (response?.report?.isHealthy !== true || response.askedMs < sinceMs) return true;
    return response.report.doubtedPeers?.every((id) => id === hexOf(self)) !== true;
  });
}
