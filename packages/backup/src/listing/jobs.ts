/** The work that has to read all names of a history. Unless the history is small, a member does it in a worker thread. */
import { errorOf } from '@kv/base';
import { describeGap } from '../describe.js';
import { expiredFiles, type Retention } from '../expired-files.js';
import { storedNamesOf } from '../file-name.js';
import type { BackupHistory } from '../history.js';
import { SMALL_PAGE_FILES } from '../target/scan.js';
import type { BackupTarget } from '../target/target.js';
import {
  emptyOutline,
  historiesIn,
  isFolded,
  isFullBackup,
  relisted,
  trimmed,
  unfolded,
  type Item,
  type Outline,
} from './outline.js';

export interface SurveyJob {
  readonly type: 'survey';
  readonly folder: string;
  readonly recentFiles: number;
  /** The index of the oldest full backup that the member has seen, and how many full backups retention keeps. */
  readonly expected?: { readonly oldest: number | undefined; readonly keep: number };
  /** Asks which files have expired now that the full backup `written` is complete. */
  readonly expiry?: Retention & { readonly written: string };
}

export interface Survey {
  readonly outline: Outline;
  /** One message for each gap before a full backup that lost files have left. */
  readonly losses: readonly string[];
  /** The index of the oldest full backup that should exist. */
  readonly oldest: number | undefined;
  readonly expired: readonly Item[];
  /** The outline without the expired files. */
  readonly remaining: Outline;
}

export interface RemovalJob {
  readonly type: 'remove';
  readonly expired: readonly Item[];
  /** Incomplete writes that began before this time are removed too. */
  readonly abandonedBeforeMs: number;
}

export type ListingJob = SurveyJob | RemovalJob;

/** Runs `runListingJob` off the main thread. */
export type RunListingJob = (job: ListingJob, signal: AbortSignal) => Promise<Survey | undefined>;

export async function runListingJob(
  target: BackupTarget,
  job: ListingJob,
  pageFiles: number = SMALL_PAGE_FILES,
): Promise<Survey | undefined> {
  if (job.type === 'survey') return survey(target, job, pageFiles);
  await remove(target, job);
  return undefined;
}

async function survey(
  target: BackupTarget,
  { folder, recentFiles, expiry, expected }: SurveyJob,
  pageFiles: number,
): Promise<Survey> {
  const whole = await relisted(target, emptyOutline(folder), 0, recentFiles, { pageFiles });
  const [history] = historiesIn(whole.items);
  const expired = history && expiry ? expiredFiles(history, expiry, expiry.written) : [];
  const gone = new Set(expired);
  const items = whole.items.filter((item) => !gone.has(item));
  const [kept] = historiesIn(items);
  const losses = (kept?.gaps() ?? []).flatMap((gap) =>
    gap.isLoss && gap.before !== undefined ? [describeGap(gap, gap.before)] : [],
  );
  const lostStart = kept && expected && lossAtStart(kept, expected);
  if (lostStart !== undefined) losses.unshift(lostStart);
  const oldest = lostStart === undefined ? items.find(isFullBackup)?.index : expected?.oldest;
  const remaining = trimmed({ ...whole, items }, recentFiles);
  return { outline: trimmed(whole, recentFiles), losses, oldest, expired, remaining };
}

/**
 * The loss of the oldest full backup leaves no gap, only log files that follow nothing. So does a first upload that failed, but no member has
 * seen that full backup. So does an interrupted retention, but it leaves `keep` full backups.
 */
function lossAtStart(
  { files }: BackupHistory,
  { oldest = Infinity, keep }: NonNullable<SurveyJob['expected']>,
): string | undefined {
  const fullBackups = files.filter(isFullBackup);
  const [start] = fullBackups;
  if (start === undefined || start.index <= oldest || fullBackups.length >= keep) return undefined;
  // Another leader may keep fewer full backups, but it removes their log files too.
  const hasOrphans = files.some(
    ({ kind, first, index }) => kind === 'log' && (index < start.index || first <= oldest + 1),
  );
  return hasOrphans
    ? `a full backup is missing, so nothing before revision ${start.revision} (entry ${start.index}) can be restored`
    : undefined;
}

/**
 * A target may refuse to delete files below some age. After a failure, the removal therefore continues with older files only. That also
 * leaves a full backup that could not be deleted with all the files that follow it.
 */
async function remove(
  target: BackupTarget,
  { expired, abandonedBeforeMs }: RemovalJob,
): Promise<void> {
  let refused: { readonly index: number; readonly error: Error } | undefined;
  const isWorthTrying = ({ kind, index }: Item): boolean =>
    // A note about a lag also describes the files after it.
    refused === undefined || (index < refused.index && kind !== 'lagging' && kind !== 'current');
  const removeAll = async (items: readonly Item[]): Promise<void> => {
    for (const item of items) {
      if (!isWorthTrying(item)) continue;
      try {
        for (const name of storedNamesOf(item)) await target.remove(name);
      } catch (error) {
        refused = { index: item.index, error: refused?.error ?? errorOf(error) };
      }
    }
  };
  await removeAll(expired.filter((item) => !isFolded(item)));
  const folds = expired.filter(isFolded).filter(isWorthTrying);
  for await (const files of unfolded(target, folds)) await removeAll(files);
  await target.sweep(abandonedBeforeMs);
  if (refused !== undefined) throw refused.error;
}
