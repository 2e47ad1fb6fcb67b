/** The user as whom a member runs on a server. */
import { spawnSync } from 'node:child_process';
import { failure } from '../../../utility.js';
import type { Account } from '../machine.js';
import { runTool } from './tools.js';

export const USER = 'etcd';

/** Members that share a backup folder need the same uid, and useradd would choose by the history of each machine. */
const PREFERRED_UID = 2379;

/** Returns the fields of an entry in a database of the system. A bare container has no `getent`, and then no users either. */
function entryOf(database: 'passwd' | 'group', key: string | number): string[] | undefined {
  const { status, stdout } = spawnSync('getent', [database, String(key)], { encoding: 'utf8' });
  return status === 0 ? stdout.split(':') : undefined;
}

function existingAccount(): Account | undefined {
  const entry = entryOf('passwd', USER);
  return entry && { uid: Number(entry[2]), gid: Number(entry[3]) };
}

/** Returns the user, or else the IDs that it will get. `findOwners` returns the uids of the folders that it has to write. */
export function planAccount(findOwners: () => readonly number[]): Account {
  const existing = existingAccount();
  if (existing !== undefined) return existing;
  const isFree = (uid: number): boolean => uid !== 0 && entryOf('passwd', uid) === undefined;
  let uid = findOwners().find(isFree) ?? PREFERRED_UID;
  while (!isFree(uid)) uid++;
  return { uid, gid: uid };
}

/** Creates the user unless it exists. Only systemd needs a name, so without useradd a container gets the planned numbers. */
export function createAccount(planned: Account, needsName: boolean): Account {
  if (existingAccount() === undefined) {
    const group = entryOf('group', USER) ? ['--gid', USER] : ['--user-group'];
    const noLogin = [
      '--no-create-home',
      '--home-dir',
      '/nonexistent',
      '--shell',
      '/usr/sbin/nologin',
    ];
    const output = runTool('useradd', [
      '--system',
      '--uid',
      String(planned.uid),
      ...group,
      ...noLogin,
      USER,
    ]);
    if (output === undefined && needsName) {
      throw failure(
        `this machine has no useradd. Create the user ${USER} with the uid ${planned.uid}, and repeat the command`,
      );
    }
  }
  return existingAccount() ?? planned;
}
