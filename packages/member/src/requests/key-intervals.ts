/**
 * The set of key ranges that the deletions in a Txn cover, used to detect a put of a deleted key. Insertions and
 * lookups alternate while a Txn is validated, so sorting everything for each lookup would be quadratic. Instead the
 * intervals are kept in sorted runs, and runs of similar length are merged. Each interval takes part in at most a
 * logarithmic number of merges.
 */
import type { Key, KeyRange } from '@kv/mvcc';
import { partitionPoint } from '@kv/wire';

export interface Interval {
  /** The first key of the interval (inclusive). */
  readonly start: string;
  /** The end of the interval (exclusive). */
  readonly end: string;
}

/** A sorted list of intervals that do not overlap. */
type Run = readonly Interval[];

export class KeyIntervals {
  readonly #runs: Run[] = [];
  /**
   * The intervals added since the last lookup. They are sorted lazily, because most Txns with many deletions contain no
   * put and so need no lookup.
   */
  #unsorted: Interval[] = [];

  get isEmpty(): boolean {
    return this.#runs.length === 0 && this.#unsorted.length === 0;
  }

  add(range: KeyRange): void {
    // etcd's check treats an open-ended range literally as [key, "\0"), which contains no key. We match that behaviour.
    if (range.type === 'from' || range.type === 'all') return;
    const start = range.type === 'single' ? range.key : range.start;
    const end = range.type === 'single' ? `${range.key}\0` : range.end;
    if (start < end) this.#unsorted.push({ start, end });
  }

  /** Moves all intervals of `other` into this set. `other` must not be used afterwards. */
  takeAll(other: KeyIntervals): void {
    for (const run of other.#runs) this.#addRun(run);
    let smaller = other.#unsorted;
    if (smaller.length > this.#unsorted.length)
      [smaller, this.#unsorted] = [this.#unsorted, smaller];
    // `push(...smaller)` would pass every interval as an argument, which can overflow the stack.
    for (const interval of smaller) this.#unsorted.push(interval);
  }

  has(key: Key): boolean {
    if (this.#unsorted.length > 0) {
      this.#addRun(runOf(this.#unsorted));
      this.#unsorted = [];
    }
    return this.#runs.some((run) => covers(run, key));
  }

  /** Returns the union of all intervals, sorted and without overlaps. */
  merged(): readonly Interval[] {
    return runOf(this.#unsorted.concat(this.#runs.flat()));
  }

  #addRun(added: Run): void {
    const runs = this.#runs;
    let run = added;
    for (;;) {
      const { length } = run;
      const similar = runs.findIndex((other) => Math.clz32(other.length) === Math.clz32(length));
      if (similar < 0) break;
      run = runOf(run.concat(runs.splice(similar, 1)[0] ?? []));
    }
    runs.push(run);
  }
}

/** Builds a run by sorting the intervals and merging those that overlap. The argument is sorted in place. */
function runOf(intervals: Interval[]): Run {
  const run: Interval[] = [];
  for (const interval of intervals.sort((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = run.at(-1);
    if (last === undefined || interval.start > last.end) run.push(interval);
    else if (interval.end > last.end)
      run[run.length - 1] = { start: last.start, end: interval.end };
  }
  return run;
}

function covers(run: Run, key: Key): boolean {
  const place = partitionPoint(run.length, (at) => (run[at]?.end ?? '') <= key);
  const found = run[place];
  return found !== undefined && found.start <= key;
}
