/**
 * Removes the scratch folders that a killed command or a power loss has left, because they may hold decrypted data. A command holds a lock
 * in its folder, and the kernel releases that lock however the command exits. So a folder whose lock is free has been abandoned.
 */
import { existsSync, lstatSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LockFile } from '@kv/mvcc/internal';

export const SCRATCH_PREFIX = 'kvutl-';

const LOCK_NAME = 'scratch.lock';
/** This file is written once the lock is held. A folder without it is just being created, or merely has a similar name. */
const CLAIMED_NAME = 'scratch.claimed';

/** Keeps other commands from removing a new scratch folder, until the result is disposed of or this process exits. */
export function claim(folder: string): Disposable {
  let lock: LockFile | undefined;
  try {
    lock = LockFile.acquire(join(folder, LOCK_NAME));
    writeFileSync(join(folder, CLAIMED_NAME), '');
  } catch {
    // A recovery must not fail on a file system without locks. Other commands leave a folder alone that was never claimed.
  }
  return { [Symbol.dispose]: () => lock?.release() };
}

/** Removes this user's abandoned scratch folders in `parent`. Never throws. */
export function removeAbandoned(parent: string): void {
  for (const name of namesIn(parent).filter((each) => each.startsWith(SCRATCH_PREFIX))) {
    try {
      removeIfAbandoned(join(parent, name));
    } catch {
      // The folder is in use, or another command has just removed it.
    }
  }
}

function namesIn(parent: string): readonly string[] {
  try {
    return readdirSync(parent);
  } catch {
    return [];
  }
}

function removeIfAbandoned(folder: string): void {
  // Anybody can create a folder or a link in /tmp.
  const stats = lstatSync(folder);
  if (!stats.isDirectory() || stats.uid !== (process.getuid?.() ?? stats.uid)) return;
  const lockPath = join(folder, LOCK_NAME);
  if (!existsSync(join(folder, CLAIMED_NAME)) || LockFile.isHeldHere(lockPath)) return;
  LockFile.acquire(lockPath).release();
  removeScratch(folder);
}

/**
 * Removes a scratch folder and ends the claim on it. The data goes first, so that the folder is still recognized if this is interrupted. The
 * claim ends before the lock file is deleted, because Windows cannot delete that file while it is open.
 */
export function removeScratch(folder: string, claimed?: Disposable): void {
  const options = { recursive: true, force: true, maxRetries: 3 };
  const data = namesIn(folder).filter((name) => name !== CLAIMED_NAME && name !== LOCK_NAME);
  try {
    for (const name of data) rmSync(join(folder, name), options);
  } finally {
    claimed?.[Symbol.dispose]();
  }
  rmSync(folder, options);
}
