/**
 * Chooses the simulated administrator's next change to users, roles or permissions. Some of the changes are
 * deliberately invalid.
 */
import {
  AuthDisableRequest,
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  authService,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
  type UnaryMethod,
} from '@kv/proto';
import type { Chance } from './chance.js';
import { isRoot, type AccessState } from './checkers/access-state.js';

/** Sends one request to the Auth service. */
export type Ask = <Request, Response>(
  method: UnaryMethod<Request, Response>,
  request: Request,
) => void;

const ROOT = 'root';
const ROLES: readonly string[] = ['r1', 'r2', 'r3', 'r4'];
/**
 * The key ranges for permissions. They include adjacent and overlapping ranges, single keys, and the whole key space.
 */
const RANGES: readonly (readonly [key: string, end: string])[] = [
  ['\0', '\0'],
  ['\0', '\0'],
  ['a', 'b'],
  ['b', 'c'],
  ['a', ''],
  ['b', ''],
  ['a\0', '\0'],
  ['c', '\xff'],
  ['\xff', '\0'],
  ['__proto__', ''],
];

/** Requests one random change. `users` are the clients' user names, and each user's password is its name. */
export function askForChange(
  state: AccessState,
  users: readonly string[],
  chance: Chance,
  ask: Ask,
): void {
  const user = chance.pick(users);
  const role = chance.pick(ROLES);
  const dice = chance.below(100);
  if (!state.users.has(ROOT)) addUser(ROOT, ask);
  else if (!isRoot(state, ROOT)) grantRole(ROOT, ROOT, ask);
  else if (!state.isEnabled && dice < 20) {
    ask(authService.authEnable, AuthEnableRequest.create());
  } else if (dice < 22) ask(authService.authDisable, AuthDisableRequest.create());
  // Deleting `root` must be refused while access control is enabled.
  else if (dice < 24) ask(authService.userDelete, AuthUserDeleteRequest.create({ name: ROOT }));
  else if (dice < 27) ask(authService.userDelete, AuthUserDeleteRequest.create({ name: user }));
  else if (dice < 30) ask(authService.roleDelete, AuthRoleDeleteRequest.create({ role }));
  else if (dice < 34) {
    const request = AuthUserChangePasswordRequest.create({ name: user, password: user });
    ask(authService.userChangePassword, request);
  } else if (!state.users.has(user)) addUser(user, ask);
  else if (!state.roles.has(role)) {
    ask(authService.roleAdd, AuthRoleAddRequest.create({ name: role }));
  } else if (dice >= 60) changePermission(state, role, chance, ask);
  else if (dice < 50 && state.users.get(user)?.includes(role) === true) {
    ask(authService.userRevokeRole, AuthUserRevokeRoleRequest.create({ name: user, role }));
  } else grantRole(user, role, ask);
}

function addUser(name: string, ask: Ask): void {
  ask(authService.userAdd, AuthUserAddRequest.create({ name, password: name }));
}

function grantRole(user: string, role: string, ask: Ask): void {
  ask(authService.userGrantRole, AuthUserGrantRoleRequest.create({ user, role }));
}

function changePermission(state: AccessState, role: string, chance: Chance, ask: Ask): void {
  const grants = state.roles.get(role) ?? [];
  if (grants.length > 0 && chance.happens(0.4)) {
    const { key, end } = chance.pick(grants);
    const range = { key: bytes(key), rangeEnd: bytes(end) };
    const request = AuthRoleRevokePermissionRequest.create({ role, ...range });
    ask(authService.roleRevokePermission, request);
    return;
  }
  const [key, end] = chance.pick(RANGES);
  const permType = chance.pick([0, 1, 2, 2, 2] as const);
  const perm = { permType, key: bytes(key), rangeEnd: bytes(end) };
  const request = AuthRoleGrantPermissionRequest.create({ name: role, perm });
  ask(authService.roleGrantPermission, request);
}

function bytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
