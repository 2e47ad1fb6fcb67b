/** Locks the WAL directory. Two members that shared a directory would overwrite each other's acknowledged entries. */
import { join } from 'node:path';
import { MvccError } from '@kv/mvcc';
import { LockFile } from '@kv/mvcc/internal';
import { MemberError } from '../ports/errors.js';

/** A lock that is held until it is released or the process exits, even by a crash. */
export interface Lock {
  release(): void;
}

/**
 * The name of the lock file. It is inside the WAL directory, so that all paths to the directory (symbolic links,
 * mounts) reach the same lock. The dot hides it from `ls`, and etcd's tools ignore `.tmp` files but would warn about
 * any other unknown file.
 */
export const LOCK_NAME = '.lock.tmp';

/** Locks a WAL directory. Throws MemberError `config_mismatch` if another member is using it. */
export function lockLog(directory: string): Lock {
  try {
    return LockFile.acquire(join(directory, LOCK_NAME));
  } catch (error) {
    if (!(error instanceof MvccError) || error.code !== 'in-use') throw error;
    throw new MemberError(
      'config_mismatch',
      `the log in ${directory} is already locked: another member is using it. Give each member its own --wal-dir`,
    );
  }
}

/** A lock that does nothing, for a WAL on a disk that no other process can see. */
export const noLock: Lock = Object.freeze({ release: () => undefined });
