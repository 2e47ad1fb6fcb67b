/**
 * Tracks whether all watchers of a stream have reached their start revision. A progress request is served only if they
 * have, and are all live.
 */
import type { Revision } from '@kv/mvcc/model';
import type { Watcher } from './watcher.js';

/** A check takes amortized constant time, so a flood of progress requests is cheap. */
export class ManualProgress {
  /**
   * The watchers whose start revision was in the future at the last check. The set is created lazily, because few
   * streams have any.
   */
  #future: Set<Watcher> | undefined;

  add(watcher: Watcher, revision: Revision): void {
    if (watcher.startRevision <= revision) return;
    this.#future ??= new Set();
    this.#future.add(watcher);
  }

  delete(watcher: Watcher): void {
    this.#future?.delete(watcher);
  }

  clear(): void {
    this.#future = undefined;
  }

  allStarted(revision: Revision): boolean {
    if (this.#future === undefined) return true;
    for (const watcher of this.#future) {
      if (watcher.startRevision > revision) return false;
      this.#future.delete(watcher);
    }
    return true;
  }
}
