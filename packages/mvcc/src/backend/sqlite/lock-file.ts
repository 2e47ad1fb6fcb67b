/**
 * Keeps a second process from opening a store, with a lock on a separate, empty file. The kernel releases the lock however the process
 * exits, so an operator never has to remove a stale one.
 */
import { existsSync, lstatSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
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
  const holder = LockFile.isHeldHere(path)
    ? 'this process already has this store open. Close it first, and check for a missing await'
    : 'another process has this store open. Stop it, or use another data directory';
  throw new MvccError('in-use', `${path} is locked: ${holder}`);
}

/** Returns the path that a symbolic link leads to, which need not exist yet. Returns undefined for anything else. */
export function linkTargetOf(path: string): string | undefined {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return undefined;
  // This throws for a loop of links, so the recursion ends.
  if (statSync(path, { throwIfNoEntry: false }) !== undefined) return realpathSync(path);
  const next = resolve(realpathSync(dirname(path)), readlinkSync(path));
  return linkTargetOf(next) ?? next;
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

  /** Locks the store at `path`. If that is a symbolic link, it also excludes a program that opens the store by its real name. */
  static acquireStore(path: string): LockFile {
    const own = LockFile.acquire(`${path}.lock`);
    try {
      const target = linkTargetOf(path);
      if (target === undefined) return own;
      const ofTarget = LockFile.acquire(`${target}.lock`);
      return new LockFile(() => {
        ofTarget.release();
        own.release();
      });
    } catch (error) {
      // The second file may belong to root, who has run a tool on the store. That must not keep its member from starting.
      if (!(error instanceof MvccError && error.code === 'in-use')) return own;
      own.release();
      throw error;
    }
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
