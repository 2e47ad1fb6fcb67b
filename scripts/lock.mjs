// Lets tests that run at the same time share something that takes long to make.
import { DatabaseSync } from 'node:sqlite';

/** Longer than a build takes on a machine that is busy with other things. */
const WAIT_MS_MAX = 20 * 60_000;

/** Runs `work` in one process at a time. The operating system releases the lock however its holder exits, unlike a file with a process ID. */
export function locked(path, work) {
  const lock = new DatabaseSync(path, { timeout: WAIT_MS_MAX });
  lock.exec('BEGIN EXCLUSIVE');
  work();
  lock.close();
}
