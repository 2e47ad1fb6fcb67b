/**
 * Creates users and roles for tests by proposing log entries. Roles are written as `{ reader: ['r a-c', 'w x'] }`, and
 * users as `{ ann: ['reader'] }`.
 */
import {
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
} from '@kv/proto';
import type { Caller } from '../src/requests/caller.js';
import { AuthField } from '../src/requests/auth-codec.js';
import type { DirectMember } from './direct-member.js';

const NO_BYTES = new Uint8Array(0);
const TYPES: Readonly<Record<string, 0 | 1 | 2>> = { r: 0, w: 1, rw: 2 };

/**
 * Parses a permission: `r a` reads the key a, `w a-c` writes the range from a to c, and `rw a-` reads and writes all
 * keys from a on.
 */
function permissionOf(text: string) {
  const [type = '', keys = ''] = text.split(' ');
  const [key = '', end] = keys.split('-');
  const rangeEnd = Buffer.from(end === undefined ? '' : end === '' ? '\0' : end, 'latin1');
  return { permType: TYPES[type] ?? 0, key: Buffer.from(key, 'latin1'), rangeEnd };
}

/** Adds the roles, the users and a `root` user to a new member, and then enables authentication. */
export function addUsers(
  member: Pick<DirectMember, 'request'>,
  roles: Readonly<Record<string, readonly string[]>>,
  users: Readonly<Record<string, readonly string[]>>,
): void {
  const run = (field: AuthField, request: Uint8Array): void => {
    const outcome = member.request(field, request);
    if (outcome.type !== 'auth') throw new Error(JSON.stringify(outcome));
  };
  for (const [name, permissions] of Object.entries(roles)) {
    run(AuthField.roleAdd, AuthRoleAddRequest.encode({ name }).finish());
    for (const text of permissions) {
      const request = { name, perm: permissionOf(text) };
      run(AuthField.roleGrantPermission, AuthRoleGrantPermissionRequest.encode(request).finish());
    }
  }
  for (const [name, granted] of Object.entries({ root: ['root'], ...users })) {
    const user = { name, password: '', hashedPassword: '', options: undefined };
    run(AuthField.userAdd, AuthUserAddRequest.encode(user).finish());
    for (const role of granted) {
      const request = AuthUserGrantRoleRequest.encode({ user: name, role }).finish();
      run(AuthField.userGrantRole, request);
    }
  }
  run(AuthField.authEnable, NO_BYTES);
}

/** Returns the identity of `user` as if it had authenticated at the current auth revision. */
export function as(user: string, member: DirectMember): Caller {
  return { user, authRevision: member.state.auth.revision };
}
