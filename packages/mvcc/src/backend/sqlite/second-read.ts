/**
 * Tells a failed read from damage. A statement reports both as SQLITE_CORRUPT, because SQLite takes EIO for a sign of a corrupt file
 * system. Only its integrity check says whether a page was malformed or could not be read, so that check decides, on a new connection with
 * an empty cache. Reading the file without SQLite is no option: closing that descriptor would drop SQLite's locks.
 */
import Database from 'better-sqlite3';
import { corruptError, MvccError } from '../../errors.js';

/** The report of the integrity check, or the error that has ended it. */
export type SecondRead = { readonly report: string } | { readonly error: unknown };

/** How the check reports a page that it could not read. The numbers are SQLITE_IOERR_READ and SQLITE_IOERR_CORRUPTFS. */
const UNREADABLE = /unable to get the page\. error code=(266|8458)\b|failed to get page \d/;

/** Whether SQLite has reported damage that may be a failed read. */
export function isSuspicion(error: unknown): error is Error {
  return hasCode(error, 'SQLITE_CORRUPT');
}

/** Reads the whole database on this thread. A main thread that will go on serving uses `WorkerHost.examine` instead. */
export function readAgain(path: string): SecondRead {
  let database: Database.Database | undefined;
  try {
    database = new Database(path, { fileMustExist: true, timeout: 1000 });
    database.pragma('cache_size = -2000');
    return { report: String(database.prepare('PRAGMA integrity_check').pluck().get()) };
  } catch (error) {
    return { error };
  } finally {
    database?.close();
  }
}

/** Returns the error `corrupt` if the second read confirms the suspicion, and `io` otherwise. */
export function judgeSuspicion(
  suspicion: Error,
  second: SecondRead,
  path: string,
  doing: string,
): MvccError {
  if (showsDamage(second)) return corruptError(path, `${doing}: ${suspicion.message}`, suspicion);
  const outcome = 'report' in second && second.report === 'ok' ? 'found no damage' : 'failed too';
  return new MvccError(
    'io',
    `${path}: ${doing} failed: the disk failed a read, and a second read ${outcome}. Check the disk, and keep the data directory`,
    { cause: suspicion },
  );
}

function showsDamage(second: SecondRead): boolean {
  if ('report' in second) return second.report !== 'ok' && !UNREADABLE.test(second.report);
  return isSuspicion(second.error) || hasCode(second.error, 'SQLITE_NOTADB');
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code;
}
