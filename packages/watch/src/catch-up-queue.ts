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
import type { Revision } from '@kv/mvcc/model';
import { PositionHeap } from './position-heap.js';
import { afterRevision } from './revision.js';
import type { Watcher } from './watcher.js';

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
   * Takes out the lowest watchers of the sweep, at most `watchersMax`, within `revisionsMax` revisions of the lowest. A new
   * sweep, if there is none, goes up to `revision`.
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
    while (group.length < watchersMax) {
      const watcher = this.#sweep.peek();
      if (watcher === undefined || watcher.nextRevision >= bound) break;
      this.#sweep.remove(watcher);
      group.push(watcher);
    }
    return group;
  }

  #isAhead(revision: Revision): boolean {
    if (this.#position === undefined || this.#end === undefined) return false;
    // The comparison is strict, or watchers that keep arriving at the current position would hold the sweep there.
    return revision > this.#position && revision <= this.#end;
  }
}
