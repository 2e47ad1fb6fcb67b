/**
 * Deletes a whole backup history (one sequence of Raft log entries, with its full backups). Only an operator does this:
 * automatic retention touches only the history that the leader writes.
 */
import { allNotesOf } from './encryption-state.js';
import { storedNamesOf } from './file-name.js';
import type { BackupHistory } from './history.js';
import type { BackupTarget } from './target/target.js';

/**
 * Deletes the full backups first and the newest files last. If the deletion is interrupted, the remainder therefore
 * looks damaged, and is never mistaken for an intact history that ends earlier. Calling this again finishes the work.
 */
export async function deleteHistory(target: BackupTarget, history: BackupHistory): Promise<void> {
  const { files } = history;
  const fullBackups = files.filter(({ kind }) => kind === 'db');
  const others = files.filter(({ kind }) => kind !== 'db');
  const names = [...fullBackups, ...others, ...allNotesOf(history)].flatMap(storedNamesOf);
  for (const name of names) await target.remove(name);
}
