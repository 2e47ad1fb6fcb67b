/** Converts the errors of SQLite and of the file system to `MvccError`. */
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { dirname } from 'node:path';
import { systemLimitOf, withSystemLimit } from '@kv/wire';
import { corruptError, MvccError } from '../../errors.js';
import { isDiskFull, isDiskFullError, lacksInodes, NO_INODES } from '../disk-full.js';
import { isSuspicion, judgeSuspicion, readAgain } from './second-read.js';

/**
 * Matches SQLite's codes for a file that could not be created, extended or synced. SQLite reports `SQLITE_FULL` only
 * for ENOSPC from a plain write. An exhausted quota, or a full disk in any other system call, gets one of these codes
 * and looks like a hardware fault.
 */
const FAILED_WRITE = /^SQLITE_(CANTOPEN|IOERR_(WRITE|FSYNC|DIR_FSYNC|TRUNCATE|SHM))/;

/**
 * Matches SQLite's codes for a damaged database. They include constraint errors: intact data never violates a
 * constraint, but copying a database does if damage has changed the type of a column or made two keys equal.
 */
const DAMAGED = /^SQLITE_(CORRUPT|CONSTRAINT|MISMATCH)/;

/** The extended result code of an error that better-sqlite3 threw, or an empty string. */
export function resultCode(error: unknown): string {
  if (typeof error !== 'object' || error === null || !('code' in error)) return '';
  return typeof error.code === 'string' ? error.code : '';
}

/**
 * Converts an error of SQLite or Node to an `MvccError`; an `MvccError` is returned unchanged. `doing` describes the
 * failed operation. If the error code does not show whether the disk is full, `isFull` is called to test the folder.
 * If it does not show whether the database is damaged, the whole database is read again.
 */
export function engineError(
  error: unknown,
  path: string,
  doing: string,
  isFull: (folder: string) => boolean = isDiskFull,
): MvccError {
  if (error instanceof MvccError) return error;
  if (isSuspicion(error)) return judgeSuspicion(error, readAgain(path), path, doing);
  const code = resultCode(error);
  const text = error instanceof Error ? error.message : String(error);
  const message = `${path}: ${doing} failed: ${text} (${code === '' ? 'no code' : code})`;
  if (DAMAGED.test(code)) return corruptError(path, `${doing}: ${text}`, error);
  if (code === 'SQLITE_NOTADB') {
    return new MvccError('not-a-store', `${path} is not a database: ${text}`, { cause: error });
  }
  if (code === 'SQLITE_BUSY' || code.startsWith('SQLITE_BUSY_')) {
    return new MvccError('in-use', message, { cause: error });
  }
  if (
    code === 'SQLITE_FULL' ||
    isDiskFullError(error) ||
    // The writer of another file format wraps the errors of the file system.
    (error instanceof Error && isDiskFullError(error.cause)) ||
    (FAILED_WRITE.test(code) && isFull(dirname(path)))
  ) {
    const cause = lacksInodes(dirname(path))
      ? NO_INODES
      : 'the disk or a quota on it is full. Free disk space';
    return new MvccError('disk-full', `${message}: ${cause}, then restart`, { cause: error });
  }
  const limit = code.startsWith('SQLITE_CANTOPEN') ? descriptorLimit() : undefined;
  return new MvccError(
    'io',
    limit === undefined ? withSystemLimit(message) : `${message}; ${limit}`,
    { cause: error },
  );
}

/** SQLite does not say why it could not open a file, so this tries to open another. */
function descriptorLimit(): string | undefined {
  try {
    closeSync(openSync(devNull, 'r'));
    return undefined;
  } catch (error) {
    return systemLimitOf(resultCode(error));
  }
}
