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
import { bisect } from './bisect.js';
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
  const logs = Map.groupBy(
    present.filter(({ kind }) => kind === 'log'),
    ({ chain }) => chain,
  );
  const links = new Map(Array.from(logs, ([chain, each]) => [chain, new LinkedLogs(each)]));
  const idle = Map.groupBy(
    files.filter(({ kind }) => kind === 'idle'),
    ({ index }) => index,
  );
  return present
    .filter(({ kind }) => kind === 'db')
    .map((image): Run => {
      const linked = links.get(image.chain);
      const end = linked?.endAfter(image) ?? image;
      const untilMs = (idle.get(end.index) ?? [])
        .filter((file) => file.chain === end.chain && isSameEntry(file, end))
        .reduce((newest, { timeMs }) => Math.max(newest, timeMs), end.timeMs);
      let path: readonly BackupFile[] | undefined;
      return {
        image,
        // Every run has all later log files, so the lists of all runs together would grow with the square of the age.
        get logs() {
          return (path ??= linked?.pathAfter(image) ?? []);
        },
        end,
        untilMs,
        files,
      };
    })
    .sort(
      (a, b) =>
        b.end.index - a.end.index ||
        b.image.index - a.image.index ||
        b.image.timeMs - a.image.timeMs,
    );
}

/** The log files of one folder. Where several could come next, the one that reaches the highest index is taken. */
class LinkedLogs {
  /** Both `first` and `index` ascend, because a file that reaches no further than an earlier one is never taken. */
  readonly #logs: BackupFile[] = [];
  /** The files that no other continues. */
  readonly #ends: readonly BackupFile[];

  constructor(logs: readonly BackupFile[]) {
    for (const log of logs.toSorted((a, b) => a.first - b.first)) {
      if (log.index > (this.#logs.at(-1)?.index ?? -1)) this.#logs.push(log);
    }
    this.#ends = this.#logs.filter(
      ({ index }, n) => (this.#logs[n + 1]?.first ?? Infinity) > index + 1,
    );
  }

  endAfter(file: BackupFile): BackupFile | undefined {
    const ends = this.#ends;
    const next = this.#next(file);
    return next && ends[bisect(ends.length, (n) => (ends[n]?.index ?? 0) < next.index)];
  }

  pathAfter(file: BackupFile): readonly BackupFile[] {
    const path: BackupFile[] = [];
    for (let log = this.#next(file); log !== undefined; log = this.#next(log)) path.push(log);
    return path;
  }

  #next({ index }: BackupFile): BackupFile | undefined {
    const logs = this.#logs;
    const log = logs[bisect(logs.length, (n) => (logs[n]?.first ?? 0) <= index + 1) - 1];
    return log !== undefined && log.index > index ? log : undefined;
  }
}
