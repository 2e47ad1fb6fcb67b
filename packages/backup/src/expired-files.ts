/**
 * The retention policy: decides which files of a backup history (one sequence of Raft log entries) can be deleted. Files
 * expire by their number and their log indexes. A date can only keep a file longer.
 */
import { allNotesOf, lastCheckOf, lastKeyedVerificationOf } from './encryption-state.js';
import type { AnyNote, BackupFile } from './file-name.js';
import type { BackupHistory } from './history.js';

/**
 * Dates that are out of order by no more than this do not contradict each other. A full backup is dated when the copy
 * of the store is complete, so the log files that were written during the copy have earlier dates.
 */
export const DATE_TOLERANCE_MS: number = 5 * 60_000;
/** At most this many full backups are kept in addition because of wrong clocks, so that the target cannot fill up. */
const UNCOUNTED_MAX = 8;

export interface Retention {
  /** How many full backups are kept. */
  readonly keep: number;
  /** Whether the full backup that was just written was due only according to the wall clock. */
  readonly isDueByDate: boolean;
  /** The name of a full backup that is being read. It stays, with everything after it. */
  readonly inUse?: string | undefined;
}

/** Returns for the index of each file the earliest date of the files with higher indexes, or Infinity if there are none. */
function earliestDatesAfter(files: readonly BackupFile[]): ReadonlyMap<number, number> {
  const dates = new Map<number, number>();
  let earliestMs = Infinity;
  for (const { index, timeMs } of files.toReversed()) {
    if (!dates.has(index)) dates.set(index, earliestMs);
    earliestMs = Math.min(earliestMs, timeMs);
  }
  return dates;
}

/**
 * Returns the files that precede the newest `keep` full backups. `written` names the full backup that was
 * just written; if several end at the same entry, it counts as the newest. Full backups come first in the result, oldest first, so an
 * interrupted removal leaves only log files without a full backup, which the next removal deletes.
 *
 * A full backup that a wrong clock may have caused does not count: the new one if only the wall clock made it due, and
 * any whose date contradicts those of the other files.
 */
export function expiredFiles(
  history: BackupHistory,
  { keep, isDueByDate, inUse }: Retention,
  written: string,
): readonly (BackupFile | AnyNote)[] {
  const { files } = history;
  const notes = allNotesOf(history);
  const fullBackups = files
    .filter(({ kind }) => kind === 'db')
    .reverse()
    .sort((a, b) => b.index - a.index || Number(b.name === written) - Number(a.name === written));
  const earliestAfter = earliestDatesAfter(files);
  let kept = Math.max(1, keep);
  const keptMax = kept + UNCOUNTED_MAX;
  for (const [n, file] of fullBackups.entries()) {
    if (n >= kept || kept === keptMax) break;
    const isMisdated =
      file.timeMs > (earliestAfter.get(file.index) ?? Infinity) + DATE_TOLERANCE_MS ||
      file.timeMs < (fullBackups[n + 1]?.timeMs ?? 0) - DATE_TOLERANCE_MS;
    if (isMisdated || (isDueByDate && file.name === written)) kept += 1;
  }
  kept = Math.max(kept, 1 + fullBackups.findIndex(({ name }) => name === inUse));
  const oldest = fullBackups[kept - 1];
  if (oldest === undefined) return [];
  // The newest records of a check and of a verification stay, so that an old one is not mistaken for none.
  const records = [lastCheckOf(history), lastKeyedVerificationOf(history)];
  const others = [
    ...files.filter(({ kind }) => kind !== 'db'),
    ...notes.filter(({ kind }) => kind === 'resumed'),
    ...notes.filter(
      (note) => ['checked', 'verified'].includes(note.kind) && !records.includes(note),
    ),
  ].filter(({ index }) => index < oldest.index);
  // The digest of a recent log file may be on its way. So an unfinished file must also be as old as a full backup that expires.
  const expiredIndex = fullBackups[kept]?.index ?? 0;
  const unfinished = notes.filter(
    ({ kind, index }) => kind === 'unfinished' && index <= expiredIndex,
  );
  // The last of the earlier notes says whether a follower lagged when it wrote the oldest full backup.
  const lags = history.lagNotes.filter(({ index }) => index < oldest.index).slice(0, -1);
  // If a target refused to delete replaced idle files, those of a cluster that stays idle would never fall behind a full backup.
  const idle = files.filter(({ kind, index }) => kind === 'idle' && index === oldest.index);
  const replaced = idle.filter(
    ({ sinceMs, timeMs }, n) =>
      timeMs < oldest.timeMs && sinceMs !== undefined && sinceMs === idle[n + 1]?.sinceMs,
  );
  return [...fullBackups.slice(kept).reverse(), ...others, ...replaced, ...unfinished, ...lags];
}
