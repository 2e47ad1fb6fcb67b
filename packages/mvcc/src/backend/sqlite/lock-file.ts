/**
 * Keeps a second process from opening a store, with a lock on a separate, empty file. The kernel releases the lock however the process
 * exits, so an operator never has to remove a stale one.
 */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { MvccError } from '../../errors.js';
import { checkNodeVersion } from './engine-version.js';
import { tryLockFile, type Unlock } from './kernel-lock.js';
import { engineError } from './sqlite-errors.js';

/** The files whose locks this thread has acquired. */
const heldHere = new Set<string>();
/** For each reserved lock, by the inode of its file: the function that lends it, or returns undefined while it is lent. */
const reserved = new Map<string, () => Unlock | undefined>();

function inodeOf(path: string): string {
  const stats = statSync(path, { bigint: true, throwIfNoEntry: false });
  return stats === undefined ? '' : `${stats.dev}:${stats.ino}`;
}

function lock(path: string): Unlock {
  checkNodeVersion(process.versions.node);
  let unlock: Unlock | undefined;
  try {
    const lend = reserved.size === 0 ? undefined : reserved.get(inodeOf(path));
    unlock = lend === undefined ? tryLockFile(path) : lend();
  } catch (error) {
    throw engineError(error, path, 'locking');
  }
  if (unlock !== undefined) return unlock;
  throw new MvccError(
    'in-use',
    `${path} is locked: another process has this store open. Stop it, or use another data directory`,
  );
}

export class LockFile {
  #unlock: Unlock | undefined;

  private constructor(unlock: Unlock) {
    this.#unlock = unlock;
  }

  /** Whether this process holds the lock file at `path`, and so has the store open. */
  static isHeldHere(path: string): boolean {
    return existsSync(path) && heldHere.has(realpathSync(path));
  }

  /** Takes the lock. Throws MvccError `in-use` if this or another process holds it. */
  static acquire(path: string): LockFile {
    const unlock = lock(path);
    const file = realpathSync(path);
    heldHere.add(file);
    return new LockFile(() => {
      heldHere.delete(file);
      unlock();
    });
  }

  /**
   * Takes the lock ahead of the code that will `acquire` it in this thread, so that no other process can get it in between. Others are
   * excluded until both the reservation and the acquired lock have been released. Throws as `acquire` does.
   */
  static reserve(path: string): LockFile {
    if (reserved.has(inodeOf(path))) throw new MvccError('in-use', `${path} is reserved already`);
    const unlock = lock(path);
    const inode = inodeOf(path);
    let isLent = false;
    let isReserved = true;
    reserved.set(inode, () => {
      if (isLent) return undefined;
      isLent = true;
      return () => {
        isLent = false;
        if (!isReserved) unlock();
      };
    });
    return new LockFile(() => {
      reserved.delete(inode);
      isReserved = false;
      if (!isLent) unlock();
    });
  }

  /** Releases the lock. Idempotent. */
  release(): void {
    const unlock = this.#unlock;
    this.#unlock = undefined;
    unlock?.();
  }
}
