/**
 * Checks the files of a backup without restoring them: reads each file, and compares its contents with its SHA-256 and
 * its name.
 */
import { errorOf } from '@kv/base';
import type { Catalogue } from './catalogue.js';
import { describeGap } from './describe.js';
import { verified } from './digest.js';
import { DamagedFile } from './errors.js';
import type { BackupFile, Note } from './file-name.js';
import type { BackupHistory, Gap, Span } from './history.js';
import { readLogFile } from './log-file.js';
import type { BackupTarget } from './target/target.js';

/**
 * The result of checking a backup history (one sequence of Raft log entries in the backup): which revisions it can
 * restore without its damaged files, and what is wrong with it.
 */
export interface HistoryCheck {
  readonly spans: readonly Span[];
  readonly gaps: readonly Gap[];
  /** One message for each damaged file. */
  readonly damage: readonly string[];
  /**
   * The messages of `damage`, and one for every gap that lost files have left. It is empty if the backup history is
   * intact.
   */
  readonly problems: readonly string[];
}

/** Reads all files, and returns one message for each that is damaged or unreadable. */
export async function checkFiles(
  target: BackupTarget,
  { files }: Pick<Catalogue, 'files'>,
): Promise<readonly string[]> {
  return Array.from((await findErrors(target, files)).values(), ({ message }) => message);
}

export async function checkHistory(
  target: BackupTarget,
  history: BackupHistory,
): Promise<HistoryCheck> {
  const damaged = await findErrors(target, [...history.files, ...history.notes]);
  // An error such as a missing permission or a lost connection is thrown, and not reported as damage. An operator might
  // delete an intact backup history that is reported as damaged.
  const unread = [...damaged.values()].find((error) => !isDamage(error));
  if (unread !== undefined) throw unread;
  const usable = history.without(new Set(damaged.keys()));
  const { end } = history;
  const gaps = usable.gaps(end);
  const damage = Array.from(damaged.values(), ({ message }) => message);
  const losses =
    end === undefined
      ? []
      : gaps.filter(({ isLoss }) => isLoss).map((gap) => describeGap(gap, end));
  return { spans: usable.spans(), gaps, damage, problems: [...damage, ...losses] };
}

const isDamage = (error: Error): boolean =>
  error instanceof DamagedFile || ('code' in error && error.code === 'EIO');

/** Reads each file, and returns the errors by file name. */
async function findErrors(
  target: BackupTarget,
  files: readonly (BackupFile | Note)[],
): Promise<ReadonlyMap<string, Error>> {
  const damage = new Map<string, Error>();
  for (const file of files) {
    try {
      if (file.kind === 'log') await readLogFile(target, file);
      else for await (const _ of verified(file.name, target.read(file.name)));
    } catch (error) {
      damage.set(file.name, errorOf(error));
    }
  }
  if (damage.size === 0) return damage;
  // Ignore the errors of files that no longer exist: the leader may have expired or replaced them during the check.
  const present = new Set((await target.list()).map(({ name }) => name));
  return new Map([...damage].filter(([name]) => present.has(name)));
}
