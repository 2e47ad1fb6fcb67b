/**
 * A naive model of users, roles and permissions, and of how each auth request changes them. It is simple enough to
 * verify by reading, and shares no code with `@kv/auth`.
 */
import type { InternalRaftRequest } from '@kv/proto/internal';
import { keyText } from './key-model.js';

export type Access = 'read' | 'write';

/** A permission, with its key range in the same form as in a request. */
export interface Grant {
  /** The permission type: 0 for read, 1 for write, 2 for both. */
  readonly type: number;
  readonly key: string;
  readonly end: string;
}

export interface AccessState {
  readonly isEnabled: boolean;
  readonly revision: number;
  /** The names of each user's roles. */
  readonly users: ReadonlyMap<string, readonly string[]>;
  readonly roles: ReadonlyMap<string, readonly Grant[]>;
}

export const nobodyYet: AccessState = {
  isEnabled: false,
  revision: 1,
  users: new Map(),
  roles: new Map(),
};

const ROOT = 'root';

export function isRoot(state: AccessState, user: string): boolean {
  return state.users.get(user)?.includes(ROOT) === true;
}

/**
 * Returns whether a user has the given access to all keys from `start` to `end`, which have the same form as in a
 * request. A gap in the permissions can begin only at `start` or where some permission ends, so it is enough to test
 * those keys.
 */
export function may(
  state: AccessState,
  user: string,
  access: Access,
  [start, end]: readonly [string, string],
): boolean {
  if (isRoot(state, user)) return true;
  const grants = (state.users.get(user) ?? [])
    .flatMap((role) => state.roles.get(role) ?? [])
    .filter(({ type }) => type === 2 || type === (access === 'read' ? 0 : 1));
  const isAllowed = (key: string): boolean =>
    grants.some((grant) => key >= grant.key && isBefore(key, limitOf(grant.key, grant.end)));
  const limit = limitOf(start, end);
  const edges = grants.flatMap((grant) => limitOf(grant.key, grant.end) ?? []);
  return [start, ...edges.filter((edge) => edge > start && isBefore(edge, limit))].every(isAllowed);
}

/** Returns the first key after a range, or undefined if the range has no upper bound. */
function limitOf(key: string, end: string): string | undefined {
  if (end === '') return `${key}\0`;
  return end === '\0' ? undefined : end;
}

function isBefore(key: string, limit: string | undefined): boolean {
  return limit === undefined || key < limit;
}

/**
 * Returns the state after a request. It returns the same object if the request is rejected or does not concern users
 * and roles.
 */
export function after(state: AccessState, request: InternalRaftRequest): AccessState {
  const { users, roles, isEnabled } = state;
  const { authEnable, authDisable, authUserAdd, authUserDelete, authUserChangePassword } = request;
  if (authEnable !== undefined) {
    return !isEnabled && isRoot(state, ROOT) ? { ...state, isEnabled: true } : state;
  }
  if (authDisable !== undefined) return isEnabled ? changed(state, { isEnabled: false }) : state;
  if (authUserAdd !== undefined) {
    const { name } = authUserAdd;
    return users.has(name) ? state : changed(state, { users: new Map([...users, [name, []]]) });
  }
  if (authUserDelete !== undefined) {
    const { name } = authUserDelete;
    if (!users.has(name) || (isEnabled && name === ROOT)) return state;
    return changed(state, { users: without(users, name) });
  }
  if (authUserChangePassword !== undefined) {
    return users.has(authUserChangePassword.name) ? changed(state, {}) : state;
  }
  return afterGrant(state, request) ?? afterRole(state, request, roles) ?? state;
}

/** Applies a request that grants a role to a user or revokes it. Returns undefined for any other request. */
function afterGrant(state: AccessState, request: InternalRaftRequest): AccessState | undefined {
  const { users, roles, isEnabled } = state;
  const { authUserGrantRole, authUserRevokeRole } = request;
  if (authUserGrantRole !== undefined) {
    const { user, role } = authUserGrantRole;
    const before = users.get(user);
    const exists = role === ROOT || roles.has(role);
    if (before === undefined || before.includes(role) || !exists) return state;
    return changed(state, { users: new Map([...users, [user, [...before, role]]]) });
  }
  if (authUserRevokeRole === undefined) return undefined;
  const { name, role } = authUserRevokeRole;
  const before = users.get(name);
  const isNeeded = isEnabled && name === ROOT && role === ROOT;
  if (before?.includes(role) !== true || isNeeded) return state;
  const left = before.filter((each) => each !== role);
  return changed(state, { users: new Map([...users, [name, left]]) });
}

function afterRole(
  state: AccessState,
  request: InternalRaftRequest,
  roles: AccessState['roles'],
): AccessState | undefined {
  const { authRoleAdd, authRoleDelete, authRoleGrantPermission, authRoleRevokePermission } =
    request;
  if (authRoleAdd !== undefined) {
    const { name } = authRoleAdd;
    return roles.has(name) ? state : changed(state, { roles: new Map([...roles, [name, []]]) });
  }
  if (authRoleDelete !== undefined) {
    const { role } = authRoleDelete;
    if (!roles.has(role) || (state.isEnabled && role === ROOT)) return state;
    const users = [...state.users].map(
      ([name, names]) => [name, names.filter((each) => each !== role)] as const,
    );
    return changed(state, { roles: without(roles, role), users: new Map(users) });
  }
  if (authRoleGrantPermission !== undefined) {
    const { name, perm } = authRoleGrantPermission;
    const before = roles.get(name);
    if (before === undefined || perm === undefined) return state;
    const grant = { type: perm.permType, key: keyText(perm.key), end: keyText(perm.rangeEnd) };
    return changed(state, { roles: new Map([...roles, [name, withGrant(before, grant)]]) });
  }
  if (authRoleRevokePermission === undefined) return undefined;
  const { role, key, rangeEnd } = authRoleRevokePermission;
  const before = roles.get(role) ?? [];
  const [start, end] = [keyText(key), keyText(rangeEnd)];
  const left = before.filter((grant) => grant.key !== start || grant.end !== end);
  if (left.length === before.length) return state;
  return changed(state, { roles: new Map([...roles, [role, left]]) });
}

/**
 * Adds a permission as etcd does. etcd compares only with the first permission that has the same start key, so a later
 * one with the same range is duplicated and not replaced.
 */
function withGrant(grants: readonly Grant[], grant: Grant): readonly Grant[] {
  const first = grants.findIndex(({ key }) => key === grant.key);
  return grants[first]?.end === grant.end ? grants.with(first, grant) : [...grants, grant];
}

function changed(state: AccessState, change: Partial<AccessState>): AccessState {
  return { ...state, ...change, revision: state.revision + 1 };
}

function without<T>(map: ReadonlyMap<string, T>, name: string): ReadonlyMap<string, T> {
  return new Map([...map].filter(([each]) => each !== name));
}
