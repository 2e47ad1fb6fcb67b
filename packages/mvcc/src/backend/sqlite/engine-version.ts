/** Refuses versions of SQLite with known corruption bugs, and versions of Node that we do not support. */
import { nodeProblem } from '@kv/base/node-version';
import { MvccError } from '../../errors.js';

/**
 * The first SQLite release without the WAL-reset bug, a race between a commit on one connection and a checkpoint on
 * another.
 */
const ENGINE_VERSION_MIN: readonly [number, number, number] = [3, 51, 3];

/**
 * Throws MvccError `old-engine` if Node is too old. Call it before the driver is loaded, with `process.versions.node`.
 */
export function checkNodeVersion(version: string): void {
  const problem = nodeProblem(version);
  if (problem !== undefined) throw new MvccError('old-engine', problem);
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
