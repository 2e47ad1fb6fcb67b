/**
 * An exclusive lock on a file, which the kernel releases however the process exits. Node has no call for that.
 *
 * A classic POSIX lock, as SQLite takes it, is not enough. It belongs to the process, which loses it as soon as any of its code closes any
 * descriptor of the file, for example when an application copies the folder of its embedded store. The locks here belong to one open
 * descriptor instead. They also exclude POSIX locks on the same files.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, openSync } from 'node:fs';
import { createRequire } from 'node:module';
import { system } from '@kv/base/system';
import Database from 'better-sqlite3';
import type * as FsExtensions from 'fs-native-extensions';
import { resultCode } from './sqlite-errors.js';

export type Unlock = () => void;

/** On Linux the addon takes an open file description lock (`F_OFD_SETLK`), and on macOS it calls `flock`. */
type LockAddon = typeof FsExtensions;

/** The exit code of `flock -n` when another process has the lock. */
const CONFLICT = 1;

/** Returns undefined where the addon has no binary, as on Alpine. On Windows, SQLite's lock already belongs to its handle. */
function loadAddon(): LockAddon | undefined {
  if (system.fileLock === 'handle') return undefined;
  try {
    return createRequire(import.meta.url)('fs-native-extensions') as LockAddon;
  } catch {
    return undefined;
  }
}

let addon: { readonly loaded: LockAddon | undefined } | undefined;

/** Loads the addon at the first call. */
export const lockAddon = (): LockAddon | undefined => (addon ??= { loaded: loadAddon() }).loaded;

const open = (path: string): number => openSync(path, constants.O_RDWR | constants.O_CREAT, 0o644);

function close(descriptor: number): void {
  try {
    closeSync(descriptor);
  } catch {
    // Nothing was written, and the lock ends even if `close` fails. An error here would hide the outcome of the caller's work.
  }
}

/** Locks the file, and creates it if necessary. Returns undefined if the file is locked already, by this process or another. */
export function tryLockFile(path: string): Unlock | undefined {
  const loaded = lockAddon();
  if (loaded === undefined) return tryLockWithoutAddon(path);
  const descriptor = open(path);
  let isLocked: boolean;
  try {
    isLocked = loaded.tryLock(descriptor);
  } catch (error) {
    close(descriptor);
    // Some sandboxes and file systems have only the classic locks.
    if (!['EINVAL', 'ENOSYS', 'ENOTSUP'].includes(resultCode(error))) throw error;
    return tryLockWithoutAddon(path);
  }
  if (!isLocked) {
    close(descriptor);
    return undefined;
  }
  return () => {
    // Closing alone would leave the lock with a child process that another thread has forked, until that child calls exec.
    try {
      loaded.unlock(descriptor);
    } catch {
      // Closing releases the lock too.
    }
    close(descriptor);
  };
}

/**
 * Takes two locks: `flock(2)`, which survives the closing of other descriptors, and SQLite's, which all other processes respect. The
 * program `flock` of BusyBox or util-linux takes the first on a descriptor that it inherits. Without that program, only the second is taken.
 */
export function tryLockWithoutAddon(path: string): Unlock | undefined {
  if (system.fileLock !== 'description') return tryLockWithSqlite(path);
  const descriptor = open(path);
  let unlock: Unlock | undefined;
  try {
    const { status, stderr } = spawnSync('flock', ['-x', '-n', '3'], {
      stdio: ['ignore', 'ignore', 'pipe', descriptor],
    });
    if (status === CONFLICT && stderr.length === 0) return undefined;
    unlock = tryLockWithSqlite(path);
  } finally {
    if (unlock === undefined) close(descriptor);
  }
  // On NFS the two kinds of lock exclude each other, so the obstacle may have been our own `flock`.
  if (unlock === undefined) return tryLockWithSqlite(path);
  return () => {
    unlock();
    close(descriptor);
  };
}

/** The lock is an exclusive transaction on an empty database. */
function tryLockWithSqlite(path: string): Unlock | undefined {
  const database = new Database(path, { timeout: 0 });
  try {
    // Nothing is ever written, so no journal is needed. Keeping it in memory avoids a second file next to the lock file.
    database.pragma('journal_mode = MEMORY');
    database.exec('BEGIN EXCLUSIVE');
  } catch (error) {
    database.close();
    if (resultCode(error).startsWith('SQLITE_BUSY')) return undefined;
    throw error;
  }
  return () => {
    database.close();
  };
}
