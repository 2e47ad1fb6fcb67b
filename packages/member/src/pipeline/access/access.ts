/**
 * The access check that runs before a handler while authentication is enabled. It identifies the caller and decides
 * whether that user may call the method. While authentication is disabled, none of this runs.
 */
import type { AuthState } from '@kv/auth';
import type { MemoryBudget } from '@kv/load';
import type { UnaryCall } from '@kv/rpc';
import type { PermissionProblem } from '../../requests/outcome.js';
import { adminProblem, type PermissionView } from '../../state/permissions.js';
import type { Requirement } from './access-rules.js';
import type { Identities, Identity } from './identities.js';
import { NOTHING_TO_CANCEL, type Cancel } from './tokens.js';
import type { UnconfirmedLogins } from './unconfirmed-logins.js';

export interface AccessView extends PermissionView {
  readonly auth: PermissionView['auth'] & Pick<AuthState, 'isEnabled'>;
  readonly following?: { readonly isOn: boolean };
}

/** The reason why the access check refuses a request before it reaches its handler. */
export type AccessProblem = PermissionProblem | 'invalidAuthToken';

/** The result of the access check: the caller's identity and, if the request is refused, the reason. */
export interface Admitted {
  readonly identity: Identity;
  readonly problem: AccessProblem | undefined;
}

const ANONYMOUS: Admitted = { identity: 'userEmpty', problem: undefined };

export class Access {
  readonly identities: Identities;
  readonly unconfirmed: UnconfirmedLogins;
  /** The memory budget that is charged for requests while they wait for their token to be verified. */
  readonly budget: MemoryBudget;
  readonly #view: AccessView;
  readonly #changed = new Set<() => void>();

  constructor(
    view: AccessView,
    identities: Identities,
    unconfirmed: UnconfirmedLogins,
    budget: MemoryBudget,
  ) {
    this.budget = budget;
    this.#view = view;
    this.identities = identities;
    this.unconfirmed = unconfirmed;
  }

  get auth(): AccessView['auth'] {
    return this.#view.auth;
  }

  get isEnabled(): boolean {
    return this.#view.auth.isEnabled;
  }

  /** Returns the reason why this caller does not meet a method's requirement, or undefined if the caller does. */
  problem(identity: Identity, declared: Requirement): AccessProblem | undefined {
    if (declared === 'nothing') return undefined;
    // A follower serves only root. Its permissions come from a snapshot, so the source may have revoked any of them since.
    const requirement = this.#view.following?.isOn === true ? 'root' : declared;
    if (requirement === 'noted') return undefined;
    if (identity === 'invalidAuthToken') return identity;
    if (identity === 'userEmpty') return requirement === 'valid' ? undefined : identity;
    // Only a signed token can carry an older auth revision than the member's. The token does not show whether a later
    // change concerned its user, so any change of users or roles makes it outdated.
    if (identity.authRevision < this.#view.auth.revision) return 'authOldRevision';
    return requirement === 'root' ? adminProblem(identity, this.#view) : undefined;
  }

  /**
   * Identifies the caller and checks the requirement. Calls `then` synchronously unless a token must be verified first.
   */
  admit(
    call: Pick<UnaryCall, 'metadata' | 'peer'>,
    requirement: Requirement,
    then: (admitted: Admitted) => void,
  ): Cancel {
    if (requirement === 'nothing' || !this.isEnabled) {
      then(ANONYMOUS);
      return NOTHING_TO_CANCEL;
    }
    return this.identities.find(call, (identity) => {
      then({ identity, problem: this.problem(identity, requirement) });
    });
  }

  /** Checks a token that did not arrive in the metadata of a gRPC request, such as the token of an HTTP request. */
  admitToken(
    token: string | undefined,
    requirement: 'user' | 'root',
    then: (problem: AccessProblem | undefined) => void,
  ): Cancel {
    if (this.isEnabled && token !== undefined) {
      return this.identities.ofToken(token, (identity) => {
        // The requests that require root here, a promotion and a repair, change the membership.
        const isRefused = requirement === 'root' && this.unconfirmed.has(token);
        then(isRefused ? 'invalidAuthToken' : this.problem(identity, requirement));
      });
    }
    then(this.isEnabled ? 'userEmpty' : undefined);
    return NOTHING_TO_CANCEL;
  }

  /** Registers a callback for every change of users, roles or permissions. Returns a function that unregisters it. */
  onChange(callback: () => void): Cancel {
    this.#changed.add(callback);
    return () => {
      this.#changed.delete(callback);
    };
  }

  changed(): void {
    for (const callback of [...this.#changed]) callback();
  }
}
