/** Reads users and roles. A user without the role `root` may read only itself and its own roles. */
import { adminOf } from '@kv/client/browser-admin';
import { permissionsOf, type Permission } from '@kv/ctl/browser';
import { countText } from '../data/format.js';
import { isAuthEnabled } from './grants.js';
import { inTurns } from './in-turns.js';
import { forbiddenInPart, gapIf, type Gap, type Listed } from './listed.js';
import type { Session } from './session.js';

export interface Accounts {
  readonly isEnabled: boolean;
  readonly users: Listed<{ readonly name: string; readonly roles: readonly string[] }>;
  readonly roles: Listed<{ readonly name: string; readonly permissions: readonly Permission[] }>;
}

/** Each of these requests goes through the Raft log, so only the first `wanted` matching users and roles are read. */
export async function readAccounts(
  session: Session,
  filter: string,
  wanted: number,
  signal: AbortSignal,
): Promise<Accounts> {
  session.requireLeader('Users and roles');
  const { client, user = '' } = session;
  const { auth } = adminOf(client);
  const isEnabled = await isAuthEnabled(client, signal);
  const [allUsers, allRoles] = session.grants.value.isRoot
    ? await Promise.all([auth.users.list({ signal }), auth.roles.list({ signal })])
    : [[user], await auth.users.get(user, { signal })];
  const matches = (name: string): boolean => name.toLowerCase().includes(filter.toLowerCase());
  const [users, roles] = [allUsers.filter(matches), allRoles.filter(matches)];
  const gapsOf = ({ length }: readonly string[], own: string): Gap[] => [
    ...(session.grants.value.isRoot
      ? []
      : [forbiddenInPart(`You see ${own}. Only the role root sees the others.`)]),
    ...gapIf(
      length > wanted,
      'cutOff',
      `These are the first ${countText(wanted)} of ${countText(length)}.`,
    ),
  ];
  return {
    isEnabled,
    users: {
      items: await inTurns(users.slice(0, wanted), async (name) => ({
        name,
        roles: await auth.users.get(name, { signal }),
      })),
      gaps: gapsOf(users, 'yourself'),
    },
    roles: {
      items: await inTurns(roles.slice(0, wanted), async (name) => ({
        name,
        permissions: await permissionsOf(client.raw, name),
      })),
      gaps: gapsOf(roles, 'your own roles'),
    },
  };
}
