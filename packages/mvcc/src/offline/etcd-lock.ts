/**
 * Takes the lock that etcd holds on its database while it runs: `flock(2)`. Node has no such call, so the program `flock` of util-linux or
 * BusyBox makes it on a descriptor that it inherits. The lock belongs to the open file, and so stays with this process after the program
 * has exited. It works across containers, which reading `/proc/locks` does not.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, fstatSync, openSync, readFileSync, statSync } from 'node:fs';
import { isOpenAnywhere } from '@kv/base/files';
import { system } from '@kv/base/system';
import { lockAddon } from '../backend/sqlite/kernel-lock.js';
import { MvccError } from '../errors.js';

/** The exit code of `flock -n` when another process has the lock. */
const CONFLICT = 1;

/**
 * Takes the lock on etcd's database file, and holds it until the result is disposed. Throws MvccError `in-use` while
 * etcd has the database open, and `io` if the lock cannot be taken on this system, unless the operator has stated that
 * etcd is stopped.
 */
export function lockEtcdDatabase(path: string, assumeStopped = false): Disposable {
  if (system.pinsOpenFiles) {
    // A lock would keep the file open, and so forbid our own rename. The same rule makes that rename fail if an etcd starts meanwhile.
    if (isOpenAnywhere(path)) throw inUseError(path);
    return { [Symbol.dispose]: () => undefined };
  }
  const file = openToLock(path);
  try {
    const attempt = tryFlock(file);
    const isHeld = attempt === true;
    const isInUse = isHeld
      ? // A defragmentation by a running etcd replaces the file, so the lock may be on the old one.
        fstatSync(file).ino !== statSync(path).ino
      : attempt === false || isLockedByEtcd(path);
    if (isInUse) throw inUseError(path);
    if (typeof attempt === 'string' && !assumeStopped) {
      throw new MvccError(
        'io',
        `cannot lock ${path} (${attempt}), so an etcd may still be using it. Install the program flock (util-linux), or make sure that etcd is stopped and pass --assume-etcd-stopped`,
      );
    }
  } catch (error) {
    closeSync(file);
    throw error;
  }
  return {
    [Symbol.dispose]: () => {
      try {
        closeSync(file);
      } catch {
        // Nothing was written, and the lock ends even if `close` fails. An error here would hide the outcome of the operation.
      }
    },
  };
}

const inUseError = (path: string): MvccError =>
  new MvccError('in-use', `${path} is open: stop the etcd that runs there first`);

/** Returns whether the lock was free, or the reason why it cannot be taken. */
function tryFlock(file: number): boolean | string {
  try {
    // macOS has no such program, but the addon makes the same call there.
    const addon = system.fileLock === 'flock' ? lockAddon() : undefined;
    if (addon !== undefined) return addon.tryLock(file);
  } catch (error) {
    return String(error);
  }
  const { status, stderr, error } = spawnSync('flock', ['-x', '-n', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', file],
    encoding: 'utf8',
  });
  if (status === 0) return true;
  const problem = error?.message ?? stderr.trim();
  return status === CONFLICT && problem === '' ? false : problem || 'flock was killed';
}

/** NFS grants an exclusive lock only on a file that is open for writing. Local file systems do not care. */
function openToLock(path: string): number {
  try {
    return openSync(path, 'r+');
  } catch {
    return openSync(path, 'r');
  }
}

/** Whether `/proc/locks` lists a lock on the file. It omits processes of other containers, so false proves nothing. */
export function isLockedByEtcd(path: string): boolean {
  if (!existsSync('/proc/locks')) return false;
  const inode = `:${String(statSync(path, { bigint: true }).ino)}`;
  return readFileSync('/proc/locks', 'latin1')
    .split('\n')
    .some((line) => {
      const [, kind, , , , file = ''] = line.trim().split(/\s+/);
      return kind === 'FLOCK' && file.endsWith(inode);
    });
}
