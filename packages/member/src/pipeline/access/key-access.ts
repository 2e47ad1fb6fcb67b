/**
 * Permission checks on keys for requests that do not go through the Raft log. Writes are authorized when they are
 * applied, by `state/permissions.ts`, which also holds the rules used here. Each check returns the reason for a
 * refusal, or undefined if the access is allowed. While authentication is disabled, everything is allowed.
 */
import type { Key, KeyRange } from '@kv/mvcc';
import type { LeaseId } from '@kv/lease';
import type { Command, TxnCommand } from '../../requests/command.js';
import {
  adminProblem,
  commandProblem,
  leaseProblem,
  rangeProblem,
  txnProblem,
} from '../../state/permissions.js';
import type { AccessProblem, AccessView } from './access.js';
import type { Identifiable } from '../caller.js';
import type { Identities } from './identities.js';

type Problem = AccessProblem | undefined;

export class KeyAccess {
  readonly #view: AccessView;
  readonly #identities: Pick<Identities, 'known'>;

  constructor(view: AccessView, identities: Pick<Identities, 'known'>) {
    this.#view = view;
    this.#identities = identities;
  }

  /** Checks that the caller may read the key range. */
  range(call: Identifiable, range: KeyRange): Problem {
    if (!this.#view.auth.isEnabled) return undefined;
    return (
      this.#refresh(call) ??
      rangeProblem(range, 'read', call.caller, this.#view) ??
      this.#newer(call)
    );
  }

  /** Checks that the call has a user whose credentials are still valid. */
  caller(call: Identifiable): Problem {
    if (!this.#view.auth.isEnabled) return undefined;
    return this.#refresh(call) ?? (call.caller === undefined ? 'userEmpty' : this.#newer(call));
  }

  /** Checks that the caller may run a read-only transaction. */
  txn(call: Identifiable, command: TxnCommand): Problem {
    if (!this.#view.auth.isEnabled) return undefined;
    return this.#refresh(call) ?? txnProblem(command, call.caller, this.#view) ?? this.#newer(call);
  }

  /** Runs the permission check that the applier would run on this command, against the current users and roles. */
  command(call: Identifiable, command: Command): Problem {
    if (!this.#view.auth.isEnabled) return undefined;
    return this.#refresh(call) ?? commandProblem(command, call.caller, this.#view);
  }

  /**
   * Checks that the caller may renew a lease. That needs write permission on the lease's keys, because a renewal keeps
   * them alive.
   */
  renewal(call: Identifiable, id: LeaseId): Problem {
    if (!this.#view.auth.isEnabled) return undefined;
    return this.#refresh(call) ?? leaseProblem(id, 'write', call.caller, this.#view);
  }

  /** Checks that the caller may read all keys that are attached to these leases. */
  leases(call: Identifiable, ids: readonly LeaseId[]): Problem {
    if (!this.#view.auth.isEnabled) return undefined;
    const ended = this.#refresh(call);
    if (ended !== undefined) return ended;
    for (const id of ids) {
      const problem = leaseProblem(id, 'read', call.caller, this.#view);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  /** Checks that the caller may read each of these keys, which a response about a lease is going to list. */
  keys(call: Identifiable, keys: readonly Key[]): Problem {
    if (!this.#view.auth.isEnabled) return undefined;
    const ended = this.#refresh(call);
    if (ended !== undefined) return ended;
    if (adminProblem(call.caller, this.#view) === undefined) return undefined;
    for (const key of keys) {
      const problem = rangeProblem({ type: 'single', key }, 'read', call.caller, this.#view);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  /**
   * Identifies the caller again if users or roles have changed since the request arrived, so that the check uses the
   * current auth revision. Returns a refusal if the token has become invalid or outdated.
   */
  #refresh(call: Identifiable): Problem {
    const { caller } = call;
    if (caller !== undefined && caller.authRevision >= this.#view.auth.revision) return undefined;
    const identity = this.#identities.known(call);
    if (identity === 'invalidAuthToken') return identity;
    if (typeof identity === 'object') call.caller = identity;
    const isOld = call.caller !== undefined && call.caller.authRevision < this.#view.auth.revision;
    return isOld ? 'authOldRevision' : undefined;
  }

  /**
   * Refuses a signed token whose auth revision is newer than this member's. The member has not applied all changes that
   * preceded the login, so it would check the read against outdated permissions.
   */
  #newer({ caller }: Identifiable): Problem {
    const isNewer = caller !== undefined && caller.authRevision > this.#view.auth.revision;
    return isNewer ? 'authOldRevision' : undefined;
  }
}
