/**
 * The order in which lagging watchers are served. It is the elevator algorithm in one direction: each sweep goes from
 * low to high revisions.
 *
 * ```
 *   revisions   1 ........ position ......... end ...... revision
 *   this sweep             └── served in order ┘
 *   next sweep  newcomers ┘                     └ those who passed the end
 * ```
 *
 * A sweep covers a fixed range of history, so it ends however many writes or watchers arrive meanwhile. Each watcher is
 * served in this sweep or the next, so none starves.
 */
import type { Key, Revision } from '@kv/mvcc/model';
import { PositionHeap } from './position-heap.js';
import { afterRevision } from './revision.js';
import type { Watcher } from './watcher.js';

/**
 * Watchers of different keys never match the same event, so a group may have this many times as many of them. Each group reads the history
 * anew, which costs more than its watchers do.
 */
const DISTINCT_KEYS_FACTOR = 8;

export class CatchUpQueue {
  #sweep = new PositionHeap();
  #nextSweep = new PositionHeap();
  /** The position of the current sweep. A watcher at or below it joins the next sweep. */
  #position: Revision | undefined;
  /** The last revision of this sweep, inclusive. */
  #end: Revision | undefined;

  get size(): number {
    return this.#sweep.size + this.#nextSweep.size;
  }

  add(watcher: Watcher): void {
    (this.#isAhead(watcher.nextRevision) ? this.#sweep : this.#nextSweep).add(watcher);
  }

  remove(watcher: Watcher): void {
    watcher.heap?.remove(watcher);
  }

  /**
   * Takes out the lowest watchers of the sweep, within `revisionsMax` revisions of the lowest. At most `watchersMax` of them can match
   * one event. A new sweep, if there is none, goes up to `revision`.
   */
  takeGroup(revision: Revision, revisionsMax: number, watchersMax: number): Watcher[] {
    if (this.#sweep.size === 0) {
      [this.#sweep, this.#nextSweep] = [this.#nextSweep, this.#sweep];
      this.#end = revision;
    }
    const lowest = this.#sweep.peek();
    if (lowest === undefined) return [];
    this.#position = lowest.nextRevision;
    const bound = afterRevision(lowest.nextRevision, revisionsMax);
    const group: Watcher[] = [];
    const countByKey = new Map<Key, number>();
    let rangeCount = 0;
    let mostOfOneKey = 0;
    while (
      rangeCount + mostOfOneKey < watchersMax &&
      group.length < DISTINCT_KEYS_FACTOR * watchersMax
    ) {
      const watcher = this.#sweep.peek();
      if (watcher === undefined || watcher.nextRevision >= bound) break;
      this.#sweep.remove(watcher);
      group.push(watcher);
      const { range } = watcher;
      if (range.type === 'single') {
        const count = (countByKey.get(range.key) ?? 0) + 1;
        countByKey.set(range.key, count);
        mostOfOneKey = Math.max(mostOfOneKey, count);
      } else rangeCount++;
    }
    return group;
  }

  #isAhead(revision: Revision): boolean {
    if (this.#position === undefined || this.#end === undefined) return false;
    // The comparison is strict, or watchers that keep arriving at the current position would hold the sweep there.
    return revision > this.#position && revision <= this.#end;
  }
}
