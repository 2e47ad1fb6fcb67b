/**
 * Keeps a second `Wal` out of a directory, with a lock that the kernel releases however the process exits.
 *
 * The lock is on an empty file of its own. A lock on a segment would stop readers on Windows, and a member already holds `.lock.tmp` when it
 * opens its log. The lock belongs to one descriptor, so it also excludes this process, and survives when this process copies the directory.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, fstatSync, openSync, statSync, unlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { systemCode } from '@kv/base/files';
import { nodeProblem } from '@kv/base/node-version';
import { system } from '@kv/base/system';
import type * as FsExtensions from 'fs-native-extensions';
import { ioError, isNoSpace, WalError } from './errors.js';
import type { Unlock } from './file-system.js';

/** A crash leaves the file behind. etcd ignores names that end with `.tmp`, but would warn about any other. */
const LOCK_NAME = '.writer.tmp';

/** Windows refuses reads of locked bytes, so there the lock is on a byte that no copy of the empty file asks for. */
const [OFFSET, LENGTH] = system.fileLock === 'handle' ? [2 ** 30, 1] : [0, 0];

/** The errors of file systems and sandboxes that lack the addon's kind of lock. */
const UNSUPPORTED: readonly unknown[] = ['EINVAL', 'ENOSYS', 'ENOTSUP', 'ENOLCK'];

const noLock: Unlock = () => undefined;

/** Locks the directory, or throws WalError `io`. */
export function lockWriter(directory: string): Unlock {
  // On an older Node, the addon crashes the process without a message.
  const problem = nodeProblem(process.versions.node);
  if (problem !== undefined) throw new WalError('io', problem, { file: directory });
  let unlock: Unlock | undefined;
  try {
    unlock = tryLockFile(resolve(directory, LOCK_NAME));
  } catch (error) {
    // A log must open on a disk that has no room even for an empty file, so that its owner can purge segments.
    if (isNoSpace(error)) return noLock;
    throw ioError('lock', directory, error);
  }
  if (unlock !== undefined) return unlock;
  throw new WalError(
    'io',
    `the log in ${directory} is in use: this or another process has it open. Close it there, or read it with readLog`,
    {
      file: directory,
      cause: Object.assign(new Error(`${LOCK_NAME} is locked`), { code: 'EBUSY' }),
    },
  );
}

function tryLockFile(path: string): Unlock | undefined {
  for (;;) {
    const descriptor = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600);
    let isHeld = false;
    try {
      if (!tryLock(descriptor)) return undefined;
      // The previous holder may have deleted the file since we opened it, and a lock on a deleted file excludes no other process.
      isHeld = isAt(path, descriptor);
    } finally {
      if (!isHeld) closeSync(descriptor);
    }
    if (!isHeld) continue;
    return () => {
      if (isHeld) release(path, descriptor);
      isHeld = false;
    };
  }
}

/** Deletes the file, so that a closed log has only etcd's files, and none that belongs to the user who has last run a tool on it. */
function release(path: string, descriptor: number): void {
  try {
    try {
      if (isAt(path, descriptor)) unlinkSync(path);
    } finally {
      closeSync(descriptor);
    }
  } catch {
    // The lock has ended all the same, and the next holder reuses a file that is left.
  }
}

function isAt(path: string, descriptor: number): boolean {
  const named = statSync(path, { bigint: true, throwIfNoEntry: false });
  return named?.ino === fstatSync(descriptor, { bigint: true }).ino;
}

/** Returns false if another descriptor has the lock. */
function tryLock(descriptor: number): boolean {
  try {
    return loadAddon()?.tryLock(descriptor, OFFSET, LENGTH) ?? tryLockWithoutAddon(descriptor);
  } catch (error) {
    if (!UNSUPPORTED.includes(systemCode(error))) throw error;
    return tryLockWithoutAddon(descriptor);
  }
}

/** Returns undefined where the addon has no binary, as on Alpine. */
function loadAddon(): typeof FsExtensions | undefined {
  try {
    return createRequire(import.meta.url)('fs-native-extensions') as typeof FsExtensions;
  } catch {
    return undefined;
  }
}

/** The program `flock` of BusyBox or util-linux locks a descriptor that it inherits. Without that program, the log opens unlocked. */
export function tryLockWithoutAddon(descriptor: number): boolean {
  if (system.fileLock !== 'description') return true;
  const { status, stderr } = spawnSync('flock', ['-x', '-n', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', descriptor],
  });
  const isConflict = status === 1 && stderr.length === 0;
  return !isConflict;
}
