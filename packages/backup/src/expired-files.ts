/**
 * The retention policy: decides which files of a backup history (one sequence of Raft log entries) can be deleted. The
 * decision depends only on log indexes within that history, never on a clock.
 */
import type { BackupHistory } from './history.js';

/**
 * Returns the names of the files that precede the newest `keep` full backups. `written` names the full backup that was
 * just written; if several end at the same entry, it counts as the newest. Full backups come first in the result, so an
 * interrupted removal leaves only log files without a full backup, which the next removal deletes.
 */
export function expiredFiles(
  { files, notes }: BackupHistory,
  keep: number,
  written: string,
): readonly string[] {
  const fullBackups = files
    .filter(({ kind }) => kind === 'db')
    .reverse()
    .sort((a, b) => b.index - a.index || Number(b.name === written) - Number(a.name === written));
  const kept = Math.max(1, keep);
  const oldest = fullBackups[kept - 1];
  if (oldest === undefined) return [];
  const others = [
    ...files.filter(({ kind }) => kind !== 'db'),
    ...notes.filter(({ kind }) => kind === 'resumed'),
  ];
  return [...fullBackups.slice(kept), ...others.filter(({ index }) => index < oldest.index)].map(
    ({ name }) => name,
  );
}
