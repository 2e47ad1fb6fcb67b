/**
 * Permission checks for watches. etcd checks only when a watcher is created. Here a watcher is also cancelled when its
 * user loses permission to read its keys, with the same reason as a refused creation.
 */
import type { AuthState, UserPermissions } from '@kv/auth';
import type { KeyRange } from '@kv/mvcc';
import { watchCancelReasons } from '@kv/proto/errors';
import type { StreamCall } from '@kv/rpc';
import type { WatchStream } from '@kv/watch';
import type { PermissionProblem } from '../../requests/outcome.js';
import { rangeProblem } from '../../state/permissions.js';
import type { Access, AccessView } from './access.js';
import type { Identity } from './identities.js';

/** A watch stream that may carry the identity of its caller. */
export type WatchingCall = StreamCall & {
  readonly identity?: Identity;
  /** Called when the creation of a watcher is refused, so that the audit log can record it. */
  refused?(range: KeyRange, reason: string): void;
};

/** A Watch call, together with its stream in the watch hub, which holds the call's watchers. */
export interface AccessedWatch {
  readonly call: WatchingCall;
  readonly stream: WatchStream;
}

/**
 * The cancel reason for each permission problem. As in etcd, a problem without a reason of its own is reported as
 * "permission denied".
 */
const REASONS: Readonly<Record<PermissionProblem, string>> = {
  userEmpty: watchCancelReasons.userEmpty,
  userNotFound: watchCancelReasons.permissionDenied,
  permissionDenied: watchCancelReasons.permissionDenied,
  authOldRevision: watchCancelReasons.authOldRevision,
};

type WatchView = AccessView & { readonly auth: Pick<AuthState, 'permissionsOf'> };

export class WatchAccess {
  readonly #view: WatchView;
  readonly #access: Pick<Access, 'identities' | 'onChange'>;
  /**
   * The watch streams to check again when users or roles change. They share one set and one callback, because a closure
   * for each stream would take more memory than a watcher does.
   */
  readonly #followed = new Set<AccessedWatch>();
  /**
   * For each stream, permissions that are known to allow all of its watchers. As long as its user keeps at least these, no watcher needs
   * to be checked, so a change costs nothing for the watchers of users who lose nothing. A stream that has not asked for a watcher yet
   * needs `nothing`.
   */
  readonly #sufficient = new WeakMap<WatchingCall, UserPermissions | 'nothing'>();

  constructor(view: WatchView, access: Pick<Access, 'identities' | 'onChange'>) {
    this.#view = view;
    this.#access = access;
    access.onChange(() => {
      for (const watch of [...this.#followed]) this.#review(watch);
    });
  }

  /** All open watch streams. The list is a copy. */
  get streams(): readonly AccessedWatch[] {
    return [...this.#followed];
  }

  /** Returns the reason why this caller may not create a watcher on the range, or undefined if that is allowed. */
  refusal(call: WatchingCall, range: KeyRange): string | undefined {
    const { auth } = this.#view;
    const { identity } = call;
    const isChecked = auth.isEnabled && typeof identity === 'object';
    const now = isChecked ? auth.permissionsOf(identity.user) : undefined;
    const known = this.#sufficient.get(call);
    // The known permissions need not cover a watcher that is admitted under other ones, or without a check.
    if (now !== undefined && known === 'nothing') this.#sufficient.set(call, now);
    else if (known !== now) this.#sufficient.delete(call);
    if (!auth.isEnabled) return undefined;
    const reason = this.#refusal(call, range);
    if (reason !== undefined) call.refused?.(range, reason);
    return reason;
  }

  #refusal({ identity }: WatchingCall, range: KeyRange): string | undefined {
    if (identity === 'invalidAuthToken') return watchCancelReasons.invalidAuthToken;
    const caller = typeof identity === 'object' ? identity : undefined;
    const problem = rangeProblem(range, 'read', caller, this.#view);
    return problem && REASONS[problem];
  }

  /**
   * Registers a stream without watchers until {@link unfollow}. After each change of users or roles, its watchers that have lost
   * permission are cancelled.
   */
  follow(watch: AccessedWatch): void {
    this.#followed.add(watch);
    this.#sufficient.set(watch.call, 'nothing');
  }

  unfollow(watch: AccessedWatch): void {
    this.#followed.delete(watch);
  }

  #review({ call, stream }: AccessedWatch): void {
    if (!this.#view.auth.isEnabled) return;
    const { identity } = call;
    if (typeof identity === 'object') this.#endForbidden(call, stream, identity.user);
    // The stream has no identity, because its watchers were created before authentication was enabled.
    else this.#endUnknown(call, stream);
  }

  #endUnknown(call: WatchingCall, stream: WatchStream): void {
    this.#access.identities.find(call, (identity) => {
      if (call.cancelled || !this.#view.auth.isEnabled) return;
      if (typeof identity === 'string') stream.revokeWhere(() => watchCancelReasons[identity]);
      else if (identity.authRevision < this.#view.auth.revision) {
        stream.revokeWhere(() => REASONS.authOldRevision);
      } else this.#endForbidden(call, stream, identity.user);
    });
  }

  /**
   * Cancels the watchers whose keys the user may not read. Only the user's name is checked, because a watcher outlives
   * the token with which it was created.
   */
  #endForbidden(call: WatchingCall, stream: WatchStream, user: string): void {
    const before = this.#sufficient.get(call);
    if (before === 'nothing') return;
    const now = this.#view.auth.permissionsOf(user);
    if (now === undefined) this.#sufficient.delete(call);
    else this.#sufficient.set(call, now);
    if (before !== undefined && now?.includes('read', before) === true) return;
    stream.revokeWhere((range) =>
      now?.may('read', range) === true ? undefined : watchCancelReasons.permissionDenied,
    );
  }
}
