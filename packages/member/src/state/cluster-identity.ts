/**
 * The identity of the cluster as this member's store knows it, and the rules by which log entries set it. `replication/DESIGN.md`
 * ("The identity of a founding") explains why two members of one cluster never store different identities.
 *
 * Unlike the rest of the replicated state, the row may be missing on some members, because etcd and older releases skip
 * it. No outcome of a request depends on it.
 */
import { findIdentityRow, recordIdentityRow } from '@kv/mvcc/internal';
import type { MvccStore, WriteTxn } from '@kv/mvcc';
import type { IdentityRow } from '@kv/mvcc/internal';
import type { MemberId } from '../ports/ids.js';
import type { IdentitySetCommand, MemberAttributesSetCommand } from '../requests/command.js';
import { memberListOf } from '../requests/identity-codec.js';
import type { Membership } from './membership.js';

/** The entry that is being applied, and the member that applies it. A replay outside a member has no `self`. */
export interface IdentityScope {
  readonly txn: WriteTxn;
  readonly index: number;
  readonly self: MemberId | undefined;
  readonly changed: () => void;
}

export class ClusterIdentity {
  readonly #store: MvccStore;
  readonly #membership: Membership;
  #row: IdentityRow = {};
  /**
   * The last identity in the entries that precede this member's own addition. It is stored only with that addition,
   * because until then a later entry may replace it. It is not kept across a restart, after which an older release could
   * skip that later entry.
   */
  #beforeJoining: string | undefined;

  constructor(store: MvccStore, membership: Membership) {
    this.#store = store;
    this.#membership = membership;
  }

  get current(): string | undefined {
    return this.#row.current;
  }

  /** See `IdentityRow.former`. */
  get former(): string | undefined {
    return this.#row.former;
  }

  /**
   * Whether the cluster was founded or restored, and no member has published client URLs since. Every release keeps the
   * membership alike, so all members agree on which entry ends this state, whichever release applied the earlier ones.
   */
  get isBeingFounded(): boolean {
    const membership = this.#membership;
    return (
      membership.removedIds().length === 0 &&
      membership.members().every(({ clientUrls }) => clientUrls.length === 0)
    );
  }

  /** Reads the row, at the start and after a snapshot has replaced the store. */
  load(): void {
    this.#row = findIdentityRow(this.#store);
    this.#beforeJoining = undefined;
  }

  /** Takes the identity that the first founder to publish has offered. Call it before the attributes are set. */
  publishing(scope: IdentityScope, { identity, memberId }: MemberAttributesSetCommand): void {
    if (identity === undefined || !this.isBeingFounded) return;
    if (this.#membership.find(memberId) !== undefined) this.#take(scope, identity);
  }

  /** Takes the identity that a leader has decided, unless the members have changed since it asked them. */
  set(scope: IdentityScope, { identity, members }: IdentitySetCommand): void {
    if (members === memberListOf(this.#membership.members())) this.#take(scope, identity);
  }

  /** Called after a change of the membership, which may have added this member. */
  membershipChanged(scope: IdentityScope): void {
    if (this.#beforeJoining !== undefined) this.#take(scope, this.#beforeJoining);
  }

  #take({ txn, index, self, changed }: IdentityScope, identity: string): void {
    if (self === undefined) return;
    if (index <= (this.#row.forcedIndex ?? 0)) return;
    const isMember = this.#membership.find(self) !== undefined;
    this.#beforeJoining = isMember ? undefined : identity;
    if (!isMember || identity === this.#row.current) return;
    this.#row = { ...this.#row, current: identity };
    recordIdentityRow(txn, this.#row);
    changed();
  }
}
