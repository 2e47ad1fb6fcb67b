/**
 * Checks that this member and its peers started from the same data, by comparing fingerprints of their starting states.
 * The starting state is the data to which the log is applied: an empty store, or a restored backup. Raft guarantees
 * equal logs, but equal logs produce equal data only from equal starting states. DESIGN.md ("A common starting state")
 * explains why the check is sufficient.
 */
import { hexOf, type Clock, type Logger } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import { emptyFingerprint, findFingerprint } from '@kv/mvcc/internal';
import type { Message } from '@kv/raft';
import { MemberError } from '../ports/errors.js';
import type { MemberId } from '../ports/ids.js';
import type { MemberRecord } from '../ports/member-record.js';

export interface StartingStateParts {
  readonly self: MemberId;
  readonly store: Pick<MvccStore, 'bucket' | 'consistentIndex'>;
  /** Whether the log held any entry when the member started. */
  readonly hasEntries: boolean;
  readonly members: () => readonly MemberRecord[];
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Logger;
  /** Ends the connections with the peers that `isStale` selects, so that fingerprints are exchanged again. */
  readonly reconnect: (isStale: (id: MemberId) => boolean) => void;
}

/**
 * How long a peer's differing fingerprint counts towards the majority that makes this member exit. A refused peer that
 * is still running reconnects twice a second. One that has gone quiet may have been stopped and restored again since.
 */
const MISMATCH_VALID_MS = 5000;
/** The interval at which a persistent fingerprint mismatch with one peer is logged again. */
const LOG_INTERVAL_MS = 60_000;
/**
 * The limit on remembered peer fingerprints. Beyond it, only those of known cluster members are added. Without it, an
 * unknown peer could use up memory by claiming ever new ids.
 */
const FINGERPRINTS_MAX = 64;

const ADVICE: string =
  'Do not delete a data directory before you know which state is the right one. If it is that of the majority, run ' +
  '"kvctl member remove" and "kvctl member add" for the member that differs, and start it with an empty data directory and ' +
  '--initial-cluster-state=existing. Otherwise stop all members and restore each of them from the same snapshot file, with the ' +
  'same tool and flags';

interface Mismatch {
  readonly fingerprint: string;
  readonly receivedMs: number;
  readonly loggedMs: number;
}

export class StartingState {
  readonly #parts: StartingStateParts;
  #fingerprint: string | undefined;
  /**
   * Whether this member was added to a running cluster and has not yet begun to receive entries or a snapshot from a
   * leader.
   */
  #isBlank: boolean;
  /** Whether some peers may still think that this member has no fingerprint, and so do not compare their data with it. */
  #isUnannounced = false;
  /** The fingerprint that each peer sent most recently. */
  readonly #peerFingerprints = new Map<MemberId, string>();
  readonly #mismatches = new Map<MemberId, Mismatch>();

  constructor(parts: StartingStateParts) {
    this.#parts = parts;
    const { store, hasEntries } = parts;
    const isEmpty = store.consistentIndex.index === 0;
    this.#isBlank = isEmpty && !hasEntries;
    // The store records the fingerprint of the empty starting state only when it applies entry 1. But an empty store
    // whose log already has entries will replay them from entry 1, so its starting state is already decided.
    this.#fingerprint = isEmpty && hasEntries ? emptyFingerprint : findFingerprint(store);
  }

  /** The fingerprint of this member's starting state, or undefined if the starting state is unknown. */
  get fingerprint(): string | undefined {
    return this.#fingerprint;
  }

  /**
   * Records a peer's fingerprint and returns whether Raft messages may be exchanged with it. A peer is refused only if
   * both sides have a fingerprint and the two differ. See `PeerReceiver.admits`.
   */
  admits(id: MemberId, fingerprint: string | undefined): boolean {
    if (fingerprint === undefined) this.#peerFingerprints.delete(id);
    else if (this.#peerFingerprints.has(id) || this.#hasRoomFor(id))
      this.#peerFingerprints.set(id, fingerprint);
    const own = this.#fingerprint;
    if (own === undefined || fingerprint === undefined || fingerprint === own) {
      this.#mismatches.delete(id);
      return true;
    }
    if (this.#peerFingerprints.has(id)) this.#noteMismatch(id, fingerprint, own);
    return false;
  }

  /**
   * Whether the peer is known to have started from this member's state, so that its data and its memory of this member can serve as
   * evidence. That is stricter than `admits`: a restore reuses the member ids, so a peer without a fingerprint may be left over from
   * the cluster that the restore has replaced.
   */
  isSharedWith(id: MemberId): boolean {
    const ofPeer = this.#peerFingerprints.get(id) ?? emptyFingerprint;
    return this.#isBlank || ofPeer === (this.#fingerprint ?? emptyFingerprint);
  }

  /**
   * Called before Raft sees a message. A newly added member adopts a fingerprint as soon as a leader begins to send it
   * entries or a snapshot. If it waited until that data is stored, a leader with another fingerprint could append its
   * own entries on top of the data in the meantime.
   */
  receiving(message: Message): void {
    if (!this.#isBlank) return;
    if (message.type === 'MsgSnap') this.#change(this.#peerFingerprints.get(message.from));
    else if (message.type === 'MsgApp' && message.entries[0]?.index === 1) {
      this.#change(emptyFingerprint);
    }
  }

  /**
   * Called after a snapshot has replaced the store. The member takes over the new store's fingerprint, or has none if
   * that store has none.
   */
  storeReplaced(): void {
    this.#change(findFingerprint(this.#parts.store));
    // Peers learn a fingerprint only when they connect. Reconnecting any earlier would have disturbed the transfer.
    if (this.#isUnannounced) this.#parts.reconnect(() => true);
    this.#isUnannounced = false;
  }

  /**
   * Returns the error with which this member must exit if a majority of the voters share a fingerprint that differs
   * from its own. Otherwise returns undefined.
   */
  findOutvoted(): MemberError | undefined {
    const own = this.#fingerprint;
    if (this.#mismatches.size === 0 || own === undefined) return undefined;
    const { self, members, clock } = this.#parts;
    const voters = members().filter(({ isLearner }) => !isLearner);
    const sinceMs = clock.monotonicMs() - MISMATCH_VALID_MS;
    const fingerprintOf = (id: MemberId): string | undefined => {
      const mismatch = id === self ? undefined : this.#mismatches.get(id);
      return mismatch !== undefined && mismatch.receivedMs >= sinceMs
        ? mismatch.fingerprint
        : undefined;
    };
    for (const { fingerprint } of this.#mismatches.values()) {
      const group = voters.filter(({ id }) => fingerprintOf(id) === fingerprint);
      if (group.length <= voters.length / 2) continue;
      const names = group.map(({ id, name }) => (name === '' ? hexOf(id) : name)).join(', ');
      return new MemberError(
        'damaged_data',
        `this member started from another state than the majority of its cluster: it ${describe(own)}, but the majority ` +
          `(${names}) ${describe(fingerprint)}. ${ADVICE}`,
      );
    }
    return undefined;
  }

  #hasRoomFor(id: MemberId): boolean {
    return (
      this.#peerFingerprints.size < FINGERPRINTS_MAX ||
      this.#parts.members().some((m) => m.id === id)
    );
  }

  #noteMismatch(id: MemberId, fingerprint: string, own: string): void {
    const { self, clock, logger } = this.#parts;
    const receivedMs = clock.monotonicMs();
    const last = this.#mismatches.get(id);
    const isLogged =
      last?.fingerprint === fingerprint && receivedMs - last.loggedMs < LOG_INTERVAL_MS;
    this.#mismatches.set(id, {
      fingerprint,
      receivedMs,
      loggedMs: isLogged ? last.loggedMs : receivedMs,
    });
    if (isLogged) return;
    logger.log('error', 'refused a peer that started from another state', {
      'local-member-id': self,
      'local-member-fingerprint': own,
      'remote-peer-id': id,
      'remote-peer-fingerprint': fingerprint,
      hint: `this member ${describe(own)}, but the peer ${describe(fingerprint)}. ${ADVICE}`,
    });
  }

  #change(fingerprint: string | undefined): void {
    this.#isBlank = false;
    if (fingerprint === this.#fingerprint) return;
    this.#fingerprint = fingerprint;
    this.#isUnannounced = fingerprint !== undefined && fingerprint !== emptyFingerprint;
    this.#mismatches.clear();
    // Open connections were admitted under the old fingerprint, so they must be checked again. That is unnecessary if
    // this member now has no fingerprint, because it then admits every peer.
    if (fingerprint !== undefined)
      this.#parts.reconnect((id) => this.#peerFingerprints.get(id) !== fingerprint);
  }
}

function describe(fingerprint: string): string {
  if (fingerprint === emptyFingerprint) return 'began with an empty store';
  const [, revision = 'unknown'] = fingerprint.split('-');
  return `was restored at revision ${revision} (fingerprint ${fingerprint})`;
}
