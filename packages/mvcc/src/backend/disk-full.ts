/** Finds out whether a write failed because the disk is full or a disk quota is exhausted. */
import { closeSync, fsyncSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs';
import { constants } from 'node:os';
import { MvccError } from '../errors.js';

/**
 * The size of the temporary file that tests whether the disk is full. It exceeds any single write of the storage
 * engine, so if that write did not fit, the test file does not either.
 */
const TRIAL_BYTES = 1024 * 1024;

/**
 * Whether an error, an `MvccError` or one of Node's, reports a full disk or an exhausted quota. libuv has no name for
 * EDQUOT, so that case is recognized by its number.
 */
export function isDiskFullError(error: unknown): boolean {
  if (error instanceof MvccError) return error.code === 'disk-full';
  if (typeof error !== 'object' || error === null) return false;
  if ('code' in error && error.code === 'ENOSPC') return true;
  return 'errno' in error && error.errno === -constants.errno.EDQUOT;
}

/** A copy of a database consists of up to this many files. */
const INODES_MIN = 3;

export const NO_INODES =
  'the disk has no free inodes (see "df -i"). Delete files of other programs';

/** Whether the folder's file system can take no more files. It reports that as ENOSPC, although it may have plenty of space. */
export function lacksInodes(folder: string): boolean {
  try {
    const { files, ffree } = statfsSync(folder);
    return files > 0 && ffree < INODES_MIN;
  } catch {
    return false;
  }
}

/**
 * Tests whether the disk is full by writing a temporary file into `folder`. This is needed because the storage engine
 * hides why a write failed, and the free space that a file system reports ignores quotas.
 */
export function isDiskFull(folder: string): boolean {
  const path = `${folder}/.space-${process.pid}`;
  try {
    const file = openSync(path, 'w');
    try {
      // Unlink the open file at once, so that a crash leaves nothing behind.
      rmSync(path);
      const bytes = new Uint8Array(TRIAL_BYTES);
      for (let at = 0; at < bytes.length;) {
        at += writeSync(file, bytes, at, undefined, at);
      }
      fsyncSync(file);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    return isDiskFullError(error);
  }
  return false;
}
