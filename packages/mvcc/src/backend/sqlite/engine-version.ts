/** Refuses versions of SQLite with known corruption bugs, and versions of Node on which the SQLite driver crashes. */
import { MvccError } from '../../errors.js';

/**
 * The first SQLite release without the WAL-reset bug, a race between a commit on one connection and a checkpoint on
 * another.
 */
const ENGINE_VERSION_MIN: readonly [number, number, number] = [3, 51, 3];

/**
 * Matches the Node versions on which better-sqlite3 causes a segmentation fault: those below 22.14, and 23.0 to 23.5.
 */
const CRASHING = /^(\d|1\d|2[01]|22\.(\d|1[0-3])|23\.[0-5])\./;

/**
 * Throws MvccError `old-engine` if Node is too old. Call it before the driver is loaded, with `process.versions.node`.
 */
export function checkNodeVersion(version: string): void {
  if (!CRASHING.test(version)) return;
  const why = 'the SQLite driver would crash it; 22.14, 23.6 or newer is needed';
  throw new MvccError('old-engine', `Node ${version} is too old: ${why}`);
}

/** Throws MvccError `old-engine` if SQLite is too old. `version` is the result of `sqlite_version()`. */
export function checkEngineVersion(version: string): void {
  const parts = version.split('.').map(Number);
  for (const [i, minimum] of ENGINE_VERSION_MIN.entries()) {
    const part = parts[i] ?? 0;
    if (part > minimum) return;
    if (part < minimum) {
      throw new MvccError(
        'old-engine',
        `SQLite ${version} can corrupt a database that is checkpointed while it is written; ` +
          `${ENGINE_VERSION_MIN.join('.')} or newer is needed`,
      );
    }
  }
}
