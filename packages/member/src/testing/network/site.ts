/** The types that describe a member of the in-memory network and its process. */
import type { LocalMember, PeerReceiver } from '../../ports/peer-transport.js';
import type { PeerFeatures } from '../../ports/peer-features.js';
import type { AskedMember } from '../ask-member.js';
import type { Actor } from '../time/actor.js';
import type { MachineClock } from '../time/machine-clock.js';

/** One run of a member's process, from its start to its exit. */
export interface Host {
  readonly actor: Actor;
  readonly clock: Pick<MachineClock, 'monotonicAt'>;
  /** The member that answers peer requests. It is undefined until the member has opened. */
  readonly member: AskedMember | undefined;
  /** The texts with which the process responds to a GET request until then, by path. */
  readonly earlyTexts?: ReadonlyMap<string, string>;
}

/** A member whose peer transport has started. */
export interface Site<H extends Host> {
  readonly host: H;
  readonly local: LocalMember;
  readonly receiver: PeerReceiver;
  /** The features that this member knows its peers to support. */
  readonly features: PeerFeatures;
  /** The simulated time at which the transport started. */
  readonly sinceMs: number;
  /** The number of messages in flight to this member. */
  incoming: number;
  /** Whether this member has been notified of its removal from the cluster. */
  isRemoved: boolean;
}
