/** Watchers found by the key of an event: single keys in a map, ranges in an interval tree. */
import type { Key, KeyRange } from '@kv/mvcc/model';
import { invariant } from '@kv/wire';
import { IntervalTree } from './interval-tree.js';
import { intervalOf } from './interval.js';
import type { Watcher } from './watcher.js';

/**
 * The watchers of one key or range. There is nearly always just one, and a set would then take more memory than the
 * watcher.
 */
type Sharers = Watcher | Set<Watcher>;

export class WatcherGroup {
  readonly #byKey = new Map<Key, Sharers>();
  readonly #byRange = new IntervalTree<Sharers>();
  #size = 0;
  #matches = 0;

  get size(): number {
    return this.#size;
  }

  /** Watchers found, summed over all keys that were looked up. */
  get matches(): number {
    return this.#matches;
  }

  /** The number of watchers and tree nodes visited while matching, which tests use to measure the cost. */
  get visits(): number {
    return this.#matches + this.#byRange.visits;
  }

  add(watcher: Watcher): void {
    const { range } = watcher;
    const sharers = this.#find(range);
    if (sharers instanceof Set) {
      invariant(!sharers.has(watcher), 'a watcher is in a group once');
      sharers.add(watcher);
    } else {
      invariant(sharers !== watcher, 'a watcher is in a group once');
      const all = sharers === undefined ? watcher : new Set([sharers, watcher]);
      if (range.type === 'single') this.#byKey.set(range.key, all);
      else this.#byRange.set(intervalOf(range), all);
    }
    this.#size++;
  }

  remove(watcher: Watcher): void {
    const { range } = watcher;
    const sharers = this.#find(range);
    const isThere = sharers instanceof Set ? sharers.delete(watcher) : sharers === watcher;
    invariant(isThere, 'a watcher is in the group that it leaves');
    this.#size--;
    if (sharers instanceof Set && sharers.size > 0) return;
    if (range.type === 'single') this.#byKey.delete(range.key);
    else this.#byRange.delete(intervalOf(range));
  }

  /** Returns all watchers of a key. The arrays are new for each key, because V8 empties an array by a slow call of its runtime. */
  watchersOf(key: Key): readonly Watcher[] {
    const watchers: Watcher[] = [];
    // Even an empty map would compute the hash of the key.
    const singles = this.#byKey.size > 0 ? this.#byKey.get(key) : undefined;
    if (singles !== undefined) append(singles, watchers);
    if (this.#byRange.size > 0) {
      const found: Sharers[] = [];
      this.#byRange.collectAt(key, found);
      for (const sharers of found) append(sharers, watchers);
    }
    this.#matches += watchers.length;
    return watchers;
  }

  #find(range: KeyRange): Sharers | undefined {
    return range.type === 'single'
      ? this.#byKey.get(range.key)
      : this.#byRange.find(intervalOf(range));
  }
}

function append(sharers: Sharers, into: Watcher[]): void {
  if (sharers instanceof Set) for (const watcher of sharers) into.push(watcher);
  else into.push(sharers);
}
