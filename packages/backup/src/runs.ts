/**
 * Links full backups to the log files that follow them. A _run_ is a full backup and the log after it, without a gap, so every state in
 * it can be restored.
 *
 * ```
 *   full backup 100 ── log 101..180 ── log 181..240 ── log 241..300 ──▶ end
 *                                      └ log 181..230 (written by a leader that had just been replaced)
 *                            full backup 200 ───────── log 241..300 ──▶ the same end
 * ```
 */
import { isSameEntry, type BackupFile } from './file-name.js';

/**
 * A full backup, and the log files to apply to it, in order. `image` is the full backup, and `end` is the last file of
 * the run.
 */
export interface Run {
  readonly image: BackupFile;
  readonly logs: readonly BackupFile[];
  readonly end: BackupFile;
  /** The last time at which the last log entry of the file `end` is known to have been the cluster's newest. */
  readonly untilMs: number;
  /**
   * Every file of the backup history that this full backup belongs to. A restore by time checks them for signs of a
   * wrong clock.
   */
  readonly files?: readonly BackupFile[];
}

/**
 * Returns one run (a full backup and the log files after it) for each full backup. The runs that reach the highest
 * index come first, and among them the one with the least log to apply.
 */
export function runsOf(files: readonly BackupFile[]): readonly Run[] {
  const present = files.filter(({ encryption }) => encryption?.isMissing !== true);
  const logs = present.filter(({ kind }) => kind === 'log').sort((a, b) => a.first - b.first);
  const idle = files.filter(({ kind }) => kind === 'idle');
  return present
    .filter(({ kind }) => kind === 'db')
    .map((fullBackup): Run => {
      const path = longestPath(
        fullBackup,
        logs.filter(({ chain }) => chain === fullBackup.chain),
      );
      const end = path.at(-1) ?? fullBackup;
      const untilMs = idle
        .filter((file) => file.chain === end.chain && isSameEntry(file, end))
        .reduce((newest, { timeMs }) => Math.max(newest, timeMs), end.timeMs);
      return { image: fullBackup, logs: path, end, untilMs, files };
    })
    .sort(
      (a, b) =>
        b.end.index - a.end.index ||
        b.image.index - a.image.index ||
        b.image.timeMs - a.image.timeMs,
    );
}

/**
 * Returns the longest gapless sequence of log files after a full backup. `logs` must be sorted by their first entry.
 * Where several files could come next, the one that reaches the highest index is taken.
 */
function longestPath(fullBackup: BackupFile, logs: readonly BackupFile[]): readonly BackupFile[] {
  const path: BackupFile[] = [];
  let last = fullBackup;
  let next = fullBackup;
  for (const log of logs) {
    if (log.first > last.index + 1) {
      if (log.first > next.index + 1) break;
      path.push(next);
      last = next;
    }
    if (log.index > next.index) next = log;
  }
  if (next !== last) path.push(next);
  return path;
}
