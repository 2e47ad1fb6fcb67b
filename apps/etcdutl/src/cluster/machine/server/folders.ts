/** The folders outside its data directory that a member uses, and whether its user can. */
import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, lstatSync, statSync } from 'node:fs';
import { dirname, isAbsolute } from 'node:path';
import { errorOf } from '@kv/base';
import { FLAG_AGAINST_DEBUGGER } from '@kv/base/signals';
import { isInside } from '@kv/mvcc/offline';
import { failure } from '../../../utility.js';
import { DEFAULT_DATA_DIR, PRIVATE_DATA_DIR } from '../../model/places.js';
import { configOf, type Settings } from '../../model/settings.js';
import { holdsData } from '../data.js';
import { giveTree, makeFolder, namesIn, readIfPresent } from '../files.js';
import type { Account, Needs } from '../machine.js';
import { USER } from './account.js';
import { mayBeUnshared } from './mounts.js';

export interface UsedFolder {
  /** The setting that names it. */
  readonly variable: string;
  readonly path: string;
  readonly isWritten: boolean;
  /** The mount point of the backup's folder. The member starts without that mount. */
  readonly mount?: string | undefined;
  /** Whether the backup's folder, unless it has a mount, may be another one than the other members have. */
  readonly mayBeUnshared?: boolean;
}

/** Matches the values that name no path: a bucket, or a stream for a log. */
const NO_PATH = /^(\w+:\/\/.*|default|stderr|stdout|systemd\/journal|\/dev\/.*|)$/;

export function usedFolders(
  { settings, isRestoring }: Pick<Needs, 'settings' | 'isRestoring'>,
  backupMount?: string,
): UsedFolder[] {
  const named = (variable: string, values = [settings.get(variable) ?? '']): UsedFolder[] =>
    values
      .filter((path) => !NO_PATH.test(path))
      .map((path) => {
        if (!isAbsolute(path))
          throw failure(`${variable} must be an absolute path, but is ${path}`);
        return { variable, path, isWritten: true };
      });
  const logs = [
    ...named('ETCD_AUDIT_LOG'),
    ...named('ETCD_LOG_OUTPUTS', settings.get('ETCD_LOG_OUTPUTS')?.split(',')),
  ];
  return [
    ...named('ETCD_BACKUP_DIR').map((each) => ({
      ...each,
      mount: backupMount,
      mayBeUnshared: mayBeUnshared(settings),
    })),
    ...['ETCD_DATA_DIR', 'ETCD_WAL_DIR'].flatMap((variable) => named(variable)),
    ...logs.map((log) => ({ ...log, path: dirname(log.path) })),
    ...(isRestoring ? named('ETCD_INITIAL_RESTORE_FROM') : []).map((each) => ({
      ...each,
      isWritten: false,
    })),
  ].filter(({ path }) => !isInside(DEFAULT_DATA_DIR, path) && !isInside(PRIVATE_DATA_DIR, path));
}

export const ownerOf = (path: string): number | undefined =>
  statSync(path, { throwIfNoEntry: false })?.uid;

/**
 * Prints the first path that the user cannot access. It includes the subfolders of a folder to read or write: even where anyone may write, the
 * backup that a member with another uid has begun is private.
 */
const PROBE = `
const fs = require('node:fs');
const { uid, gid, user, path, mode } = JSON.parse(process.argv[1]);
try { user ? process.initgroups(user, gid) : process.setgroups([]); } catch { process.setgroups([]); }
process.setgid(gid);
process.setuid(uid);
try {
  fs.accessSync(path, mode);
  for (const entry of mode > 4 ? fs.readdirSync(path, { withFileTypes: true }) : []) {
    if (entry.isDirectory() && !/^(lost\\+found|set-aside-|\\.)/.test(entry.name)) fs.accessSync(path + '/' + entry.name, mode);
  }
} catch (error) {
  fs.writeSync(1, error.path);
}`;
const PROBE_MS_MAX = 60_000;
const MODES = { enter: 1, open: 4, read: 5, write: 7 };

export interface Identity extends Account {
  /** Whether the member gets the supplementary groups of its user, as it does under systemd. */
  readonly hasGroups: boolean;
}

/** Asks the kernel as that user, because modes do not show access control lists, read-only mounts, or what a file server decides. */
export function deniedPath(
  who: Identity,
  access: keyof typeof MODES,
  path: string,
): string | undefined {
  const task = JSON.stringify({ ...who, user: who.hasGroups && USER, path, mode: MODES[access] });
  const { status, error, stdout, stderr } = spawnSync(
    process.execPath,
    [FLAG_AGAINST_DEBUGGER, '--eval', PROBE, task],
    {
      encoding: 'utf8',
      timeout: PROBE_MS_MAX,
      killSignal: 'SIGKILL',
    },
  );
  if (status === 0) return stdout || undefined;
  const reason = error?.message ?? /^Error: (.*)/m.exec(stderr)?.[1] ?? stderr;
  throw failure(`cannot test the access of the uid ${who.uid} to ${path}: ${reason}`);
}

/** Returns whether the folder has to be given to the user, which is done only with an empty one of root. Throws if it is unusable. */
export function checkFolder({ variable, path, isWritten }: UsedFolder, who: Identity): boolean {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) {
    const shared = variable === 'ETCD_BACKUP_DIR' ? ' All members must share it.' : '';
    throw failure(
      `the folder ${path} of ${variable} does not exist on this machine.${shared} Mount or create it, and repeat the command`,
    );
  }
  const access = isWritten ? 'write' : 'read';
  const ownerBefore = ownerOf(path);
  const denied = deniedPath(who, access, path);
  if (denied === undefined) return false;
  const problem = `the member runs as the user ${USER} (uid ${who.uid}), who cannot ${access} ${denied} of ${variable}`;
  if (deniedPath(who, 'enter', dirname(path)) !== undefined) {
    throw failure(
      `${problem}. Let that user enter ${dirname(path)} and the folders above it, or choose another folder`,
    );
  }
  const owner = ownerOf(denied) ?? 0;
  // An install on another machine may just have claimed the shared folder.
  if (ownerOf(path) !== ownerBefore) return checkFolder({ variable, path, isWritten }, who);
  if (isWritten && owner === 0 && namesIn(path).every((name) => name === 'lost+found')) return true;
  if (owner === who.uid)
    throw failure(`${problem}. Check its mode, and whether it is mounted read-only`);
  throw failure(
    `${problem}, which belongs to the uid ${owner}. If members on other machines use that uid, give it to ${USER} here too. ` +
      `Otherwise give the member a folder of its own, with "chown -R ${who.uid} FOLDER"`,
  );
}

export function giveFolder(path: string, { uid, gid }: Account): void {
  try {
    chownSync(path, uid, gid);
    chmodSync(path, 0o700);
  } catch (error) {
    throw failure(
      `cannot give ${path} to the user ${USER}: ${errorOf(error).message}. Mount it writable, or give it to the uid ${uid} on its file server`,
    );
  }
}

/**
 * Gives the data directory to the user before systemd sees it. Since version 257, systemd gives a new one, or one of root, to the user nobody,
 * and maps that user to ours only inside the unit. A directory that has another owner keeps it.
 */
export function claimDataDirectory({ uid, gid }: Account): void {
  // systemd moves a real directory to the private place, which must not exist then.
  const isInPlace = lstatSync(DEFAULT_DATA_DIR, { throwIfNoEntry: false })?.isDirectory() === true;
  const folder = isInPlace ? DEFAULT_DATA_DIR : PRIVATE_DATA_DIR;
  if (!isInPlace) for (const path of [dirname(folder), folder]) makeFolder(path, 0o700);
  if (ownerOf(folder) === 0) giveTree(folder, uid, gid);
}

/** Only systemd leads the member to the private data directory. A link would not do, because only root may enter the folder above it. */
export function requireNoPrivateDisk(settings: Settings): void {
  const [meant, used] = [PRIVATE_DATA_DIR, configOf(settings).dataDir || DEFAULT_DATA_DIR].map(
    (path) => statSync(path, { throwIfNoEntry: false }),
  );
  if (meant === undefined || (meant.dev === used?.dev && meant.ino === used.ino)) return;
  if (isInside(PRIVATE_DATA_DIR, configOf(settings).dataDir || DEFAULT_DATA_DIR)) return;
  const isMounted = readIfPresent('/proc/self/mounts')?.includes(` ${PRIVATE_DATA_DIR} `) === true;
  if (!isMounted && !holdsData(PRIVATE_DATA_DIR)) return;
  throw failure(
    `${PRIVATE_DATA_DIR} has ${isMounted ? 'a disk' : 'data'} that the member would not use, because only systemd keeps the data there. ` +
      `${isMounted ? 'Mount that disk at' : 'Move them to'} ${DEFAULT_DATA_DIR} instead, while the member is stopped`,
  );
}
