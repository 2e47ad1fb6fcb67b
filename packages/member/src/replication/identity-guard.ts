/**
 * Refuses peers that belong to another founding of this cluster. They can have the same cluster ID, member IDs and
 * starting state, but their log is another one. See DESIGN.md ("The identity of a founding").
 */
import type { Clock, Logger } from '@kv/base';
import { identitiesDiffer, identityIn, NO_IDENTITY } from '../ports/cluster-identity.js';
import type { MemberId } from '../ports/ids.js';
import type { ClusterIdentity } from '../state/cluster-identity.js';
import type { Membership } from '../state/membership.js';

export interface IdentityGuardParts {
  readonly self: MemberId;
  readonly identity: Pick<ClusterIdentity, 'current' | 'former'>;
  readonly membership: Pick<Membership, 'find' | 'isRemoved'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
  /** Ends the connections with the peers that `isStale` selects, so that identities are exchanged again. */
  readonly reconnect: (isStale: (id: MemberId) => boolean) => void;
}

/** How long a peer counts as refused. One that is still running connects again twice a second. */
const REFUSAL_VALID_MS = 5000;
/** The interval at which the refusal of one peer is logged again. */
const LOG_INTERVAL_MS = 60_000;
/** Beyond this many peers, only members are remembered. Otherwise senders with ever new ids could use up the memory. */
const PEERS_MAX = 64;

const HINT: string =
  'two clusters were founded or restored with the same flags, and each has its own data. Find out which one holds the data that ' +
  'you need, for example with "kvctl get --consistency=s" at a member of each. Then stop the members of the other one, and keep ' +
  'their data directories, because those may hold the only copy of acknowledged writes. "Resolve a fork" in the manual has the further steps';

interface Refusal {
  readonly atMs: number;
  readonly loggedMs: number;
}

export class IdentityGuard {
  readonly #parts: IdentityGuardParts;
  /** What each peer sent last: an identity, or `NO_IDENTITY`. Members of etcd and of older releases are missing. */
  readonly #announced = new Map<MemberId, string>();
  readonly #refusals = new Map<MemberId, Refusal>();

  constructor(parts: IdentityGuardParts) {
    this.#parts = parts;
  }

  /** Returns the identity that a peer sent last, `NO_IDENTITY`, or undefined if its release is not known to handle identities. */
  announcedBy(id: MemberId): string | undefined {
    return this.#announced.get(id);
  }

  /** The number of peers that were refused in the last seconds. */
  get refusedCount(): number {
    const sinceMs = this.#parts.clock.monotonicMs() - REFUSAL_VALID_MS;
    return [...this.#refusals.values()].filter(({ atMs }) => atMs >= sinceMs).length;
  }

  /** Records what a peer has sent, and returns whether the member may talk to it. See `PeerReceiver.admits`. */
  admits(id: MemberId, announced: string | undefined): boolean {
    const { identity, membership } = this.#parts;
    const isRemembered =
      this.#announced.has(id) ||
      this.#announced.size < PEERS_MAX ||
      membership.find(id) !== undefined;
    if (announced === undefined) this.#announced.delete(id);
    else if (isRemembered) this.#announced.set(id, identityIn(announced) ?? NO_IDENTITY);
    if (!identitiesDiffer(identity.current, announced)) return true;
    // The members that --force-new-cluster has removed must learn of it and exit, or they would go on as a second cluster.
    // The transport tells them so, and accepts nothing from them.
    if (announced === identity.former && membership.isRemoved(id)) return true;
    if (this.#announced.has(id)) this.#noteRefusal(id);
    return false;
  }

  /** Like `admits`, for an identity that a peer reports while its connections are open. They end if it is refused. */
  reported(id: MemberId, announced: string): void {
    if (!this.admits(id, announced)) this.#parts.reconnect((other) => other === id);
  }

  /** Called when this member's identity may have changed. The peers that it admitted before must be checked again. */
  ownChanged(): void {
    const { identity, reconnect } = this.#parts;
    reconnect((id) => identitiesDiffer(identity.current, this.#announced.get(id)));
  }

  #noteRefusal(id: MemberId): void {
    const { self, identity, clock, logger } = this.#parts;
    const atMs = clock.monotonicMs();
    const last = this.#refusals.get(id);
    const isLogged = last !== undefined && atMs - last.loggedMs < LOG_INTERVAL_MS;
    if (last === undefined && this.#refusals.size >= 2 * PEERS_MAX) this.#refusals.clear();
    this.#refusals.set(id, { atMs, loggedMs: isLogged ? last.loggedMs : atMs });
    if (isLogged) return;
    logger.log('error', 'refused a peer of another founding of this cluster', {
      'local-member-id': self,
      'local-cluster-identity': identity.current ?? NO_IDENTITY,
      'remote-peer-id': id,
      'remote-cluster-identity': this.#announced.get(id) ?? NO_IDENTITY,
      hint: HINT,
    });
  }
}
