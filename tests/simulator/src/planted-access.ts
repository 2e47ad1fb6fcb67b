/** Planted defects in access control, which make members enforce other permissions than the log defines. */
import { AuthState } from '@kv/auth';
import { KeyAccess } from '@kv/member/internals';
import { replaced } from './sabotage.js';

/** A defect: a permission that a user once had is never revoked, as with a cache that is not invalidated. */
export function rememberedPermissions(): () => void {
  const allowed = new WeakMap<AuthState, Set<string>>();
  return replaced(
    AuthState.prototype,
    'may',
    (may) =>
      function (this: AuthState, ...question) {
        const known = allowed.get(this) ?? new Set();
        allowed.set(this, known);
        const name = JSON.stringify(question);
        if (may.apply(this, question)) known.add(name);
        return known.has(name);
      },
  );
}

/** A defect: a member that starts or installs a snapshot does not load the last role in its store. */
export function forgottenRole(): () => void {
  return replaced(
    AuthState.prototype,
    'load',
    (load) =>
      function (this: AuthState, bucket) {
        load.call(this, (name) => {
          const rows = bucket(name);
          if (name !== 'authRoles') return rows;
          return { get: (key) => rows.get(key), entries: () => [...rows.entries()].slice(0, -1) };
        });
      },
  );
}

/** A defect: Range requests are not authorized. Only requests that go through the log are checked. */
export function openReads(): () => void {
  return replaced(KeyAccess.prototype, 'range', () => () => undefined);
}
