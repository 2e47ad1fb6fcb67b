/** Reports which other members this member is connected to. */
import type { Membership } from '../state/membership.js';
import type { MemberId } from '../ports/ids.js';
import type { PeerTransport } from '../ports/peer-transport.js';
import type { Leadership } from './leadership.js';

export class Connectivity {
  readonly #self: MemberId;
  readonly #membership: Pick<Membership, 'members' | 'others'>;
  readonly #peers: Pick<PeerTransport, 'connectedSinceMs'>;

  constructor(
    self: MemberId,
    membership: Pick<Membership, 'members' | 'others'>,
    peers: Pick<PeerTransport, 'connectedSinceMs'>,
  ) {
    this.#self = self;
    this.#membership = membership;
    this.#peers = peers;
  }

  /** Returns the number of other members that are currently connected. */
  connectedCount(): number {
    const others = this.#membership.others(this.#self);
    return others.filter(({ id }) => this.#peers.connectedSinceMs(id) !== undefined).length;
  }

  /**
   * Returns whether this member has had the connections that a proposal needs, without interruption since `startedMs`.
   * A leader needs a quorum of voters, and a follower needs its leader. The result is true if no leader is known.
   */
  connectedSince(
    startedMs: number,
    leadership: Pick<Leadership, 'leaderId' | 'isLeader'>,
  ): boolean {
    const connected = (id: MemberId): boolean => {
      const sinceMs = this.#peers.connectedSinceMs(id);
      return sinceMs !== undefined && sinceMs <= startedMs;
    };
    const { leaderId, isLeader } = leadership;
    if (!isLeader) return leaderId === 0n || connected(leaderId);
    const voters = this.#membership.members().filter((member) => !member.isLearner);
    const reached = voters.filter((member) => member.id === this.#self || connected(member.id));
    return reached.length >= Math.floor(voters.length / 2) + 1;
  }
}
