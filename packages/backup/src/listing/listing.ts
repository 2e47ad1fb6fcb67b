/**
 * What a member knows of the backup target: an outline of each history. Neither its size nor the cost of keeping it current depends on the
 * age of the backup, because the target is listed at three depths:
 *
 * - Each round lists the newest files.
 * - Every twentieth round lists the newest run, whose loss would make a full backup necessary.
 * - A sweep surveys one whole history in the background. The more files there are, the rarer it is.
 */
import { errorOf, type Logger } from '@kv/base';
import {
  historyIdOf,
  indexText,
  isBackupFile,
  isHistoryFolder,
  parseName,
  type BackupFile,
} from '../file-name.js';
import type { BackupHistory } from '../history.js';
import { foldersOf, scan, SMALL_PAGE_FILES } from '../target/scan.js';
import type { BackupTarget } from '../target/target.js';
import {
  runListingJob,
  type ListingJob,
  type RunListingJob,
  type Survey,
  type SurveyJob,
} from './jobs.js';
import {
  historiesIn,
  isFolded,
  isFullBackup,
  isPresent,
  itemsIn,
  RECENT_FILES,
  recentFrom,
  relisted,
  tallyOf,
  totalOf,
  trimmed,
  type Outline,
  type Tally,
} from './outline.js';
import type { OutlineStore } from './saved-outlines.js';

const ROUNDS_PER_REVIEW = 20;
/** A run that is longer than that of a default day is listed more rarely, so that a round pays for this many of its files on average. */
const REVIEWED_FILES_PER_ROUND = 150;
/** The pace of the sweep. A follower acts on nothing that is older than the newest run. */
const SWEPT_FILES_PER_ROUND = { leader: 100, follower: 20 };
/** A history with fewer files is not worth a thread. */
const LARGE_FILES = 400;

export interface ListingParts {
  readonly target: BackupTarget;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** How many full backups retention keeps. Without it, the loss of the oldest one is taken for retention. */
  readonly keep?: number;
  /** Runs the jobs for large histories. Without it, they run on the calling thread, one page at a time. */
  readonly runListingJob?: RunListingJob | undefined;
  /** Without it, each start surveys the whole target. */
  readonly outlines?: OutlineStore | undefined;
  /** How many of the newest files each round lists. Simulations lower it, so that their short histories are folded too. */
  readonly recentFiles?: number | undefined;
}

/** While a backup changes between plain and encrypted files, the number of each matters on every member. */
const isMixed = (tally: Tally): boolean => tally.plainFiles > 0 && tally.encryptedFiles > 0;

export class Listing {
  readonly #parts: ListingParts;
  readonly #recentFiles: number;
  readonly #outlines = new Map<string, Outline>();
  /** The results of surveys. Files were written while they ran, so they replace an outline only after its end was listed again. */
  readonly #surveyed = new Map<string, Outline>();
  /** The folders whose next listing includes the newest run, and reaches back at least to this index. */
  readonly #stale = new Map<string, number>();
  /** The index of the oldest full backup that each folder should have. */
  readonly #oldest = new Map<string, number>();
  #histories: readonly BackupHistory[] = [];
  #refreshing: Promise<unknown> | undefined;
  /** The sweep or the retention that is running. They never overlap. */
  #background: Promise<unknown> | undefined;
  #sweep = { rounds: 0, credit: 0, lastFolder: '' };
  #roundsSinceReview = 0;
  #isReviewDue = false;
  #saved = '';
  #reported: { readonly folder: string; readonly losses: readonly string[] } | undefined;

  constructor(parts: ListingParts) {
    this.#parts = parts;
    this.#recentFiles = parts.recentFiles ?? RECENT_FILES;
  }

  /** The histories as of the last refresh. They lack older files, and their folded log files cannot be read. */
  get histories(): readonly BackupHistory[] {
    return this.#histories;
  }

  get running(): Promise<unknown> | undefined {
    return this.#background;
  }

  /** Describes the newest loss that this leader's last survey of `own` found. */
  lossIn(own: BackupHistory | undefined): string | undefined {
    return this.#reported?.folder === own?.folder ? this.#reported?.losses.at(-1) : undefined;
  }

  /** Counts the files of all histories, including those that `histories` lacks. */
  total(except?: BackupHistory): Tally {
    return totalOf([...this.#outlines.values()].filter(({ folder }) => folder !== except?.folder));
  }

  /** Lists the newest files of `own`, the history that this member continues. Without it, those of every history are listed. */
  refresh(own?: BackupHistory): Promise<readonly BackupHistory[]> {
    const result = (this.#refreshing ?? this.#load()).then(() => this.#refresh(own?.folder));
    this.#refreshing = result.catch(() => undefined);
    return result;
  }

  /** Makes the next refresh list the newest run of `own`, and the newest files of every history. */
  review(own: BackupHistory | undefined): void {
    this.#isReviewDue = true;
    this.#roundsSinceReview = 0;
    if (own !== undefined) this.#markStale(own.folder, Infinity);
  }

  /** Call this once in each round. It paces the listings of the newest run and the sweep. */
  pace(own: BackupHistory | undefined, isLeader: boolean): void {
    if (!isLeader) this.#reported = undefined;
    const runRounds = tallyOf(own?.runs[0]?.logs ?? []).files / REVIEWED_FILES_PER_ROUND;
    if (++this.#roundsSinceReview >= Math.max(ROUNDS_PER_REVIEW, runRounds)) this.review(own);
    const sweep = this.#sweep;
    sweep.rounds += 1;
    sweep.credit +=
      SWEPT_FILES_PER_ROUND[isLeader || isMixed(this.total()) ? 'leader' : 'follower'];
    const outlines = [...this.#outlines.values()];
    const next =
      outlines[outlines.findIndex(({ folder }) => folder === sweep.lastFolder) + 1] ?? outlines[0];
    if (next === undefined || this.#background !== undefined) return;
    if (sweep.rounds < ROUNDS_PER_REVIEW || sweep.credit < totalOf([next]).files) return;
    const { folder } = next;
    this.#sweep = { rounds: 0, credit: 0, lastFolder: folder };
    this.#inBackground(async () => {
      const { outline, losses } = await this.#survey(folder);
      this.#surveyed.set(folder, outline);
      // To any other member, files that the writer expires during the survey look lost.
      if (isLeader && folder === own?.folder) this.#report(folder, losses);
    }).catch((error: unknown) => {
      if (this.#parts.signal.aborted) return;
      this.#parts.logger.log('warn', 'cannot list the older files of the backup', {
        error: errorOf(error),
      });
    });
  }

  /** Call this after writing or removing a plain file or a note, which the next refresh would miss if it is not among the newest. */
  changed(name: string): void {
    const item = parseName(name, 0);
    const outline = item && this.#outlines.get(item.chain);
    if (item === undefined || outline === undefined) return;
    if (item.index < recentFrom(outline, this.#recentFiles))
      this.#markStale(item.chain, item.index);
  }

  /**
   * Deletes the expired files of a history, judged by a new survey. `approve` is called after that survey. It returns the time before which
   * incomplete writes count as abandoned, or undefined if nothing may be deleted.
   */
  expire(
    folder: string,
    expiry: NonNullable<SurveyJob['expiry']>,
    approve: (history: BackupHistory) => Promise<number | undefined>,
  ): Promise<void> {
    return this.#inBackground(async () => {
      const { outline, expired, remaining, losses } = await this.#survey(folder, { expiry });
      this.#surveyed.set(folder, outline);
      const history = (await this.refresh()).find((each) => each.folder === folder);
      const abandonedBeforeMs = history && (await approve(history));
      if (abandonedBeforeMs === undefined) return;
      this.#report(folder, losses);
      await this.#run(folder, { type: 'remove', expired, abandonedBeforeMs });
      this.#surveyed.set(folder, remaining);
    });
  }

  /** Returns the newest matching file of a history, also if it is folded or left out. Only files with indexes in `range` can match. */
  async findLast(
    { files }: BackupHistory,
    range: { readonly from: number; readonly to: number },
    matches: (file: BackupFile) => boolean,
  ): Promise<BackupFile | undefined> {
    let found = files.findLast(matches);
    for (const folder of new Set(files.map(({ chain }) => chain))) {
      const { items = [], completeFrom = 0 } = this.#outlines.get(folder) ?? {};
      const from = Math.max(range.from, (found?.index ?? 0) + 1);
      const to = Math.min(range.to, Math.max(completeFrom, items.findLast(isFolded)?.index ?? 0));
      if (from > to) continue;
      const hidden = {
        folder,
        after: indexText(from),
        before: indexText(to + 1),
        pageFiles: SMALL_PAGE_FILES,
      };
      for await (const page of itemsIn(this.#parts.target, hidden)) {
        found = page.filter(isBackupFile).findLast(matches) ?? found;
      }
    }
    return found;
  }

  async #refresh(own: string | undefined): Promise<readonly BackupHistory[]> {
    const only = this.#isReviewDue ? undefined : own;
    this.#isReviewDue = false;
    // If a history has not grown, the leader may have begun another.
    if (only === undefined || !(await this.#update(only))) {
      const folders = (await foldersOf(this.#parts.target)).filter(isHistoryFolder);
      for (const map of [this.#outlines, this.#surveyed, this.#stale, this.#oldest]) {
        for (const folder of map.keys()) if (!folders.includes(folder)) map.delete(folder);
      }
      for (const folder of folders) {
        const isKnown = this.#outlines.has(folder) && !this.#surveyed.has(folder);
        if (only === undefined || !isKnown) await this.#update(folder);
      }
    }
    this.#histories = historiesIn([...this.#outlines.values()].flatMap(({ items }) => items));
    await this.#save();
    return this.#histories;
  }

  /** Brings one outline up to date, and returns whether it has new files. */
  async #update(folder: string): Promise<boolean> {
    const [before, surveyed] = [this.#outlines.get(folder), this.#surveyed.get(folder)];
    const staleFrom = this.#stale.get(folder) ?? (surveyed && Infinity);
    this.#stale.delete(folder);
    try {
      const known = surveyed ?? before;
      const oldest = this.#oldest.get(folder) ?? known?.items.find(isFullBackup)?.index;
      if (oldest !== undefined) this.#oldest.set(folder, oldest);
      let outline = known && (await this.#relist(known, staleFrom));
      if (outline === undefined) {
        ({ outline } = await this.#survey(folder));
        if (totalOf([outline]).files >= LARGE_FILES)
          outline = (await this.#relist(outline)) ?? outline;
      }
      this.#outlines.set(folder, outline);
      if (this.#surveyed.get(folder) === surveyed) this.#surveyed.delete(folder);
      const names = new Set(before?.items.map(({ name }) => name));
      return outline.items.some(({ name }) => !names.has(name));
    } catch (error) {
      if (staleFrom !== undefined) this.#markStale(folder, staleFrom);
      throw error;
    }
  }

  /** Lists the end of a folder again. Where files have disappeared, older ones may be gone too, so it goes deeper. Undefined asks for a survey. */
  async #relist(outline: Outline, staleFrom?: number): Promise<Outline | undefined> {
    const recent = recentFrom(outline, this.#recentFiles);
    const base = outline.items.findLast(
      (item) => isFullBackup(item) && item.index <= (staleFrom ?? Infinity),
    );
    const floor = Math.min(recent, base?.index ?? recent);
    const from = staleFrom === undefined ? recent : floor;
    if (from < outline.completeFrom || from > (staleFrom ?? Infinity)) return undefined;
    const hints = { floor: indexText(floor), pageFiles: SMALL_PAGE_FILES };
    const next = await relisted(this.#parts.target, outline, from, this.#recentFiles, hints);
    const names = new Set(next.items.filter(isPresent).map(({ name }) => name));
    const folds = next.items.filter(isFolded);
    const gone = outline.items
      .filter((item) => item.kind !== 'idle' && isPresent(item) && !names.has(item.name))
      .filter(
        ({ kind, index }) =>
          kind !== 'log' || !folds.some((fold) => fold.first <= index && index <= fold.index),
      );
    if (from > 0 && gone.length > 0) {
      if (base === undefined || gone.includes(base)) return undefined;
      if (from > floor) return this.#relist(outline, Infinity);
    }
    return trimmed(next, this.#recentFiles);
  }

  #markStale(folder: string, index: number): void {
    this.#stale.set(folder, Math.min(index, this.#stale.get(folder) ?? Infinity));
  }

  async #survey(folder: string, more: Pick<SurveyJob, 'expiry'> = {}): Promise<Survey> {
    const expected = { oldest: this.#oldest.get(folder), keep: this.#parts.keep ?? 1 };
    const job: SurveyJob = {
      type: 'survey',
      folder,
      recentFiles: this.#recentFiles,
      expected,
      ...more,
    };
    const survey = (await this.#run(folder, job)) as Survey;
    if (survey.oldest !== undefined) this.#oldest.set(folder, survey.oldest);
    return survey;
  }

  async #run(folder: string, job: ListingJob): Promise<Survey | undefined> {
    const { target, runListingJob: inThread, signal } = this.#parts;
    if (inThread === undefined) return runListingJob(target, job);
    let files = 0;
    const sample = { folder, limit: LARGE_FILES, pageFiles: SMALL_PAGE_FILES };
    for await (const page of scan(target, sample)) files += page.length;
    return files < LARGE_FILES ? runListingJob(target, job) : inThread(job, signal);
  }

  #inBackground(work: () => Promise<void>): Promise<void> {
    const result = Promise.resolve(this.#background).then(work);
    const done = (): void => {
      if (this.#background === settled) this.#background = undefined;
    };
    const settled: Promise<void> = result.then(done, done);
    this.#background = settled;
    return result;
  }

  #report(folder: string, losses: readonly string[]): void {
    const before = this.#reported?.losses ?? [];
    this.#reported = { folder, losses };
    if (losses.every((loss) => before.includes(loss))) return;
    this.#parts.logger.log('warn', 'older files of the backup are missing', {
      target: this.#parts.target.address,
      history: historyIdOf(folder),
      gaps: losses.length,
      newest: losses.at(-1) ?? '',
      hint: '`kvutl snapshot list` shows what can still be restored',
    });
  }

  async #load(): Promise<void> {
    for (const outline of (await this.#parts.outlines?.read()) ?? []) {
      this.#surveyed.set(outline.folder, outline);
      this.#saved = 'read';
    }
  }

  /** A start lists the newest run anyway, so the outlines are saved only when what precedes it has changed. */
  async #save(): Promise<void> {
    const large = [...this.#outlines.values()].filter((outline) => {
      const total = totalOf([outline]);
      return total.files >= LARGE_FILES && !isMixed(total);
    });
    const state = large
      .map(({ folder, items, omitted }) => [
        folder,
        omitted.files,
        ...items.filter(isFullBackup).map(({ index }) => index),
      ])
      .join();
    if (state === this.#saved) return;
    this.#saved = state;
    await this.#parts.outlines?.write(large);
  }
}
