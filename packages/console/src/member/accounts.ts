/** Reads users and roles. A user without the role `root` may read only itself and its own roles. */
import { adminOf } from '@kv/client/browser-admin';
import { permissionsOf, type Permission } from '@kv/ctl/browser';
import { isAuthEnabled } from './grants.js';
import { inTurns } from './in-turns.js';
import type { Session } from './session.js';

export interface Accounts {
  readonly isEnabled: boolean;
  readonly users: readonly { readonly name: string; readonly roles: readonly string[] }[];
  readonly roles: readonly { readonly name: string; readonly permissions: readonly Permission[] }[];
  /** The numbers of users and roles whose names match, which may exceed those that were read. */
  readonly userCount: number;
  readonly roleCount: number;
}

/** Each of these requests goes through the Raft log, so only the first `wanted` matching users and roles are read. */
export async function readAccounts(
  session: Session,
  filter: string,
  wanted: number,
  signal: AbortSignal,
): Promise<Accounts> {
  const { client, user = '' } = session;
  const { auth } = adminOf(client);
  const isEnabled = await isAuthEnabled(client, signal);
  const [allUsers, allRoles] = session.grants.value.isRoot
    ? await Promise.all([auth.users.list({ signal }), auth.roles.list({ signal })])
    : [[user], await auth.users.get(user, { signal })];
  const matches = (name: string): boolean => name.toLowerCase().includes(filter.toLowerCase());
  const [users, roles] = [allUsers.filter(matches), allRoles.filter(matches)];
  return {
    isEnabled,
    users: await inTurns(users.slice(0, wanted), async (name) => ({
      name,
      roles: await auth.users.get(name, { signal }),
    })),
    roles: await inTurns(roles.slice(0, wanted), async (name) => ({
      name,
      permissions: await permissionsOf(client.raw, name),
    })),
    userCount: users.length,
    roleCount: roles.length,
  };
}
