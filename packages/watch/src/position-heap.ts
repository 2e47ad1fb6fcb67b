/** A heap of watchers, ordered by the next revision that they need and then by arrival. Any watcher can be removed. */
import { Heap } from '@kv/wire';
import type { Watcher } from './watcher.js';

/** A watcher's position must not change while it is in the heap. */
export class PositionHeap extends Heap<Watcher> {
  #rank = 0;

  constructor() {
    super(isBefore);
  }

  override add(watcher: Watcher): void {
    watcher.heapRank = this.#rank++;
    super.add(watcher);
    watcher.heap = this;
  }

  override remove(watcher: Watcher): void {
    super.remove(watcher);
    watcher.heap = undefined;
  }
}

function isBefore(a: Watcher, b: Watcher): boolean {
  if (a.nextRevision !== b.nextRevision) return a.nextRevision < b.nextRevision;
  return a.heapRank < b.heapRank;
}
