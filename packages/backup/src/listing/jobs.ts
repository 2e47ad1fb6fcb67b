/** The work that has to read all names of a history. Unless the history is small, a member does it in a worker thread. */
import { describeGap } from '../describe.js';
import { expiredFiles, type Retention } from '../expired-files.js';
import { storedNamesOf } from '../file-name.js';
import { SMALL_PAGE_FILES } from '../target/scan.js';
import type { BackupTarget } from '../target/target.js';
import {
  emptyOutline,
  historiesIn,
  isFolded,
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
  /** Asks which files have expired now that the full backup `written` is complete. */
  readonly expiry?: Retention & { readonly written: string };
}

export interface Survey {
  readonly outline: Outline;
  /** One message for each gap between two full backups that lost files have left. */
  readonly losses: readonly string[];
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
  { folder, recentFiles, expiry }: SurveyJob,
  pageFiles: number,
): Promise<Survey> {
  const whole = await relisted(target, emptyOutline(folder), 0, recentFiles, { pageFiles });
  const [history] = historiesIn(whole.items);
  const expired = history && expiry ? expiredFiles(history, expiry, expiry.written) : [];
  const gone = new Set(expired);
  const items = whole.items.filter((item) => !gone.has(item));
  const losses = (historiesIn(items)[0]?.gaps() ?? []).flatMap((gap) =>
    gap.isLoss && gap.before !== undefined ? [describeGap(gap, gap.before)] : [],
  );
  const remaining = trimmed({ ...whole, items }, recentFiles);
  return { outline: trimmed(whole, recentFiles), losses, expired, remaining };
}

async function remove(
  target: BackupTarget,
  { expired, abandonedBeforeMs }: RemovalJob,
): Promise<void> {
  const removeAll = async (items: readonly Item[]): Promise<void> => {
    for (const name of items.flatMap(storedNamesOf)) await target.remove(name);
  };
  await removeAll(expired.filter((item) => !isFolded(item)));
  for await (const files of unfolded(target, expired.filter(isFolded))) await removeAll(files);
  await target.sweep(abandonedBeforeMs);
}
