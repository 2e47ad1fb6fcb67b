/**
 * Keeps a second process from opening a store. Node has no file locks but SQLite does, so the lock is an exclusive
 * transaction on a small, separate database file. The kernel releases it however the process exits, so an operator
 * never has to remove a stale lock.
 */
import { existsSync, realpathSync } from 'node:fs';
import Database from 'better-sqlite3';
import { MvccError } from '../../errors.js';
import { checkNodeVersion } from './engine-version.js';
import { engineError, resultCode } from './sqlite-errors.js';

/** The files whose locks this process holds. */
const heldHere = new Set<string>();

export class LockFile {
  readonly #database: Database.Database;
  readonly #file: string;

  private constructor(database: Database.Database) {
    this.#database = database;
    this.#file = realpathSync(database.name);
    heldHere.add(this.#file);
  }

  /** Whether this process holds the lock file at `path`, and so has the store open. */
  static isHeldHere(path: string): boolean {
    return existsSync(path) && heldHere.has(realpathSync(path));
  }

  /** Takes the lock. Throws MvccError `in-use` if this or another process holds it. */
  static acquire(path: string): LockFile {
    checkNodeVersion(process.versions.node);
    let database: Database.Database | undefined;
    try {
      database = new Database(path, { timeout: 0 });
      // Nothing is ever written, so no journal is needed. Keeping it in memory avoids a second file next to the lock
      // file.
      database.pragma('journal_mode = MEMORY');
      database.exec('BEGIN EXCLUSIVE');
    } catch (error) {
      database?.close();
      if (!resultCode(error).startsWith('SQLITE_BUSY')) throw engineError(error, path, 'locking');
      throw new MvccError(
        'in-use',
        `${path} is locked: another process has this store open. Stop it, or use another data directory`,
        { cause: error },
      );
    }
    return new LockFile(database);
  }

  /** Releases the lock. Idempotent. */
  release(): void {
    this.#database.close();
    heldHere.delete(this.#file);
  }
}
