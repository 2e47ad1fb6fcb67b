/**
 * What the model knows of one backup history: every file that was ever written into it, by whom, and what has happened to the file since.
 * From that alone it says which restore points exist. It reads only the log indexes in the names of the files, never their contents.
 */
import { revisionOf } from './state.js';
import { PRECISION_MS, type Point, type Timeline } from './timeline.js';

/** The member that writes or deletes a file, at that moment. */
export interface Author {
  readonly timeline: Timeline;
  /** Stays the same while one process leads in one term and nobody sets its clock. */
  readonly tenure: string;
  /** How far its wall clock is ahead of the true time. */
  readonly clockErrorMs: number;
  /** The true time. */
  readonly nowMs: number;
}

export interface ModelFile {
  readonly name: string;
  readonly kind: 'full' | 'log' | 'marker';
  /** The first and last log entry of a log file. For the other kinds, both are the entry that the file stands for, or 0 if it is none of this history. */
  readonly first: number;
  readonly last: number;
  /** The state at `last`. */
  readonly point: Point;
  readonly author: Author;
  /** A member deleted an `expired` file; the simulation deleted a `lost` one. */
  condition: 'intact' | 'damaged' | 'expired' | 'lost';
}

export class BackupHistory {
  readonly id: string;
  /** In the order in which they were written. */
  readonly files: ModelFile[] = [];
  /** Whether the simulation has ever damaged or deleted one of its files. */
  wasHarmed = false;

  constructor(id: string) {
    this.id = id;
  }

  /** The files that are in the folder now. */
  get present(): readonly ModelFile[] {
    return this.files.filter(({ condition }) => condition === 'intact' || condition === 'damaged');
  }

  get hasDamage(): boolean {
    return this.files.some(({ condition }) => condition === 'damaged');
  }

  /** The timeline of the last writer. Each writer must descend from all files before, so it agrees with every file. */
  get timeline(): Timeline {
    const last = this.files.at(-1);
    if (last === undefined) throw new RangeError(`history ${this.id} has no files`);
    return last.author.timeline;
  }

  /** The newest entry that the folder still has a trace of. No program can notice the loss of the files after it. */
  get newestEntry(): number {
    return Math.max(0, ...this.present.map(({ last }) => last));
  }

  /** The entries that an intact full backup and the intact log files after it lead to, in ascending order. */
  restorableEntries(): readonly number[] {
    const intact = this.files.filter(({ condition }) => condition === 'intact');
    const entries: number[] = [];
    for (let entry = 1; entry <= this.newestEntry; entry++) {
      const follows = entries.at(-1) === entry - 1;
      const isReached = intact.some(({ kind, first, last }) =>
        kind === 'full'
          ? last === entry
          : kind === 'log' && follows && first <= entry && entry <= last,
      );
      if (isReached) entries.push(entry);
    }
    return entries;
  }

  get canRestoreNewest(): boolean {
    return this.restorableEntries().includes(this.newestEntry);
  }

  hasRevision(revision: number): boolean {
    const { timeline } = this;
    return this.restorableEntries().some((n) => revisionOf(timeline.at(n).state) === revision);
  }

  /** Whether lost files have left a hole that shows: before the newest entry, and after the oldest one that can be restored. */
  get hasGap(): boolean {
    const lost = this.files.filter(
      ({ kind, condition }) => condition === 'lost' && kind !== 'marker',
    );
    if (lost.length === 0 || this.newestEntry === 0) return false;
    if (!this.canRestoreNewest) return true;
    const entries = this.restorableEntries();
    const isHole = (entry: number): boolean =>
      (entries[0] ?? 0) < entry && entry < this.newestEntry && !entries.includes(entry);
    return lost.some(({ kind, first, last }) => kind === 'log' && (isHole(first) || isHole(last)));
  }

  /**
   * The true times that a request for `timeMs` may mean. Besides the time itself, these are the moments at which a leader's wrong clock
   * showed it, unless the history reveals the error: a clock that is set back shows in the files, while one that is set forward looks
   * like downtime.
   */
  meaningsOf(timeMs: number): readonly number[] {
    const meanings = this.files.flatMap(({ author: { clockErrorMs } }, n) => {
      const differs = ({ author }: ModelFile): boolean => author.clockErrorMs !== clockErrorMs;
      const later = this.files.slice(n);
      const isRevealed = later.some(
        ({ author, condition }) => condition === 'intact' && author.clockErrorMs < clockErrorMs,
      );
      const fromMs = this.files.slice(0, n).findLast(differs)?.author.nowMs ?? -Infinity;
      const untilMs = later.find(differs)?.author.nowMs ?? Infinity;
      const trueMs = timeMs - clockErrorMs;
      return !isRevealed && fromMs <= trueMs && trueMs <= untilMs ? [trueMs] : [];
    });
    return [timeMs, ...meanings];
  }

  /** The writes that the next tenure had to back up, because their own had ended by a crash, an election or a change of the clock. */
  writesBeforeChanges(): readonly Point[] {
    return this.files.flatMap(({ author, first, last }, n) => {
      const previous = this.files[n - 1]?.author;
      if (previous === undefined || previous.tenure === author.tenure) return [];
      return author.timeline.points.filter(({ entry }) => first <= entry && entry <= last);
    });
  }

  /** Whether nothing excuses a refusal of `timeMs`: all clocks were right, and one leader wrote files well before and after it. */
  mustRestoreTime(timeMs: number): boolean {
    if (this.wasHarmed || this.files.some(({ author }) => author.clockErrorMs !== 0)) return false;
    const before = this.files.filter(({ author }) => author.nowMs <= timeMs - PRECISION_MS);
    const tenures = new Set(before.map(({ author }) => author.tenure));
    return (
      before.some(({ kind, condition }) => kind === 'full' && condition === 'intact') &&
      this.files.some(
        ({ author }) => tenures.has(author.tenure) && author.nowMs >= timeMs + 2 * PRECISION_MS,
      )
    );
  }
}
