/** Refuses versions of SQLite with known corruption bugs, and versions of Node that cannot read every store. */
import { MvccError } from '../../errors.js';

/**
 * The first SQLite release without the WAL-reset bug, a race between a commit on one connection and a checkpoint on
 * another.
 */
const ENGINE_VERSION_MIN: readonly [number, number, number] = [3, 51, 3];

/** Matches the versions of Node whose zstd ignores a dictionary: those below 22.19, and 23.0 to 24.5. On some, the SQLite driver also crashes. */
const TOO_OLD = /^(\d|1\d|2[013]|22\.(\d|1[0-8])|24\.[0-5])\./;

/**
 * Throws MvccError `old-engine` if Node is too old. Call it before the driver is loaded, with `process.versions.node`.
 */
export function checkNodeVersion(version: string): void {
  if (!TOO_OLD.test(version)) return;
  const why = 'it cannot read compressed values; 22.19, 24.6 or newer is needed';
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
