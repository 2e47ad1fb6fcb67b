/**
 * Remembers how many keys some ranges had at past revisions. Each page of a list reports the number of keys from its start to the end of
 * the whole list. Counting them anew would make a list take quadratic time, so a page starts from the count of the page before it.
 */
import type { Key } from '../model.js';

/** Enough for the lists that run at one time. The oldest count is dropped first. */
const COUNTS_MAX = 256;
/** Counts of ranges with longer keys are not kept, because their memory would be in no budget. */
const KEY_BYTES_MAX = 1024;

export interface RangeCount {
  readonly start: Key;
  readonly count: number;
}

export class RangeCounts {
  readonly #counts = new Map<string, RangeCount>();

  /** Returns the last count of a range with this end. An undefined end means no upper bound. */
  get(revision: number, end: Key | undefined): RangeCount | undefined {
    return (end?.length ?? 0) > KEY_BYTES_MAX ? undefined : this.#counts.get(nameOf(revision, end));
  }

  set(revision: number, end: Key | undefined, count: RangeCount): void {
    if (Math.max(count.start.length, end?.length ?? 0) > KEY_BYTES_MAX) return;
    const name = nameOf(revision, end);
    this.#counts.delete(name);
    this.#counts.set(name, count);
    if (this.#counts.size <= COUNTS_MAX) return;
    const [oldest = name] = this.#counts.keys();
    this.#counts.delete(oldest);
  }
}

const nameOf = (revision: number, end: Key | undefined): string =>
  end === undefined ? `${revision}` : `${revision}/${end}`;
