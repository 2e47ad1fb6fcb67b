/** Finds out whether a write failed because the disk is full or a disk quota is exhausted. */
import { closeSync, fsyncSync, openSync, rmSync, writeSync } from 'node:fs';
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
