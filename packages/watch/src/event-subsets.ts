/**
 * Tracks which events each watcher has matched, so that watchers with the same events share one batch, which is encoded
 * once.
 *
 * The subsets form a tree. A watcher starts at the root, and moves to a child for each event that it matches, in order.
 * Watchers that have matched the same events end at the same node, without any comparison of lists.
 */
import type { StoreEvent, StoredKeyValue } from '@kv/mvcc/model';
import { EventBatch } from './event-batch.js';
import type { PreviousKeyValues } from './event-batch.js';
import type { HistoryReader } from './history-reader.js';

/** The events on the path from the root to here. */
export class EventSubset {
  readonly parent: EventSubset | undefined;
  /** The last event of the subset, as its index; -1 in the root. */
  readonly index: number;
  readonly size: number;
  /** Batches made of it, without and with previous pairs. */
  plain: EventBatch | undefined;
  withPrevious: EventBatch | undefined;
  /** Nearly always there is one child only. */
  #child: EventSubset | undefined;
  #children: Map<number, EventSubset> | undefined;

  constructor(parent: EventSubset | undefined, index: number) {
    this.parent = parent;
    this.index = index;
    this.size = parent === undefined ? 0 : parent.size + 1;
  }

  /** Returns this subset with one more event, which must come after all of its own. */
  with(index: number): EventSubset {
    if (this.#child === undefined) return (this.#child = new EventSubset(this, index));
    if (this.#child.index === index) return this.#child;
    this.#children ??= new Map();
    let child = this.#children.get(index);
    if (child === undefined) {
      child = new EventSubset(this, index);
      this.#children.set(index, child);
    }
    return child;
  }
}

/** The subsets of one list of events: those of a revision, or of a piece of history. */
export class EventSubsets {
  readonly root: EventSubset = new EventSubset(undefined, -1);
  readonly #events: readonly StoreEvent[];
  readonly #history: HistoryReader;
  /** Previous pairs that were looked up; `null` where there is none. */
  readonly #previous: (StoredKeyValue | null)[] = [];

  constructor(events: readonly StoreEvent[], history: HistoryReader) {
    this.#events = events;
    this.#history = history;
  }

  /** The batch of a subset: the same object for the same subset and option. */
  batchOf(subset: EventSubset, prevKv: boolean): EventBatch {
    if (!prevKv) return (subset.plain ??= new EventBatch(this.#eventsOf(subset), undefined));
    return (subset.withPrevious ??= this.#batchWithPrevious(subset));
  }

  #eventsOf(subset: EventSubset): readonly StoreEvent[] {
    if (subset.size === this.#events.length) return this.#events;
    const only = subset.size === 1 ? this.#events[subset.index] : undefined;
    if (only !== undefined) return [only];
    return indexesOf(subset).flatMap((index) => this.#events[index] ?? []);
  }

  #batchWithPrevious(subset: EventSubset): EventBatch {
    const indexes = indexesOf(subset);
    this.#lookUpPrevious(indexes);
    const previous: PreviousKeyValues = indexes.map((index) => this.#previous[index] ?? undefined);
    return new EventBatch(this.#eventsOf(subset), previous);
  }

  /** Asks the history in one call for those previous pairs that no other subset has needed yet. */
  #lookUpPrevious(indexes: readonly number[]): void {
    const missing: number[] = [];
    const events: StoreEvent[] = [];
    for (const index of indexes) {
      const event = this.#events[index];
      // A creation has no previous pair, even if an older generation of the key exists.
      if (event === undefined || event.isCreate || this.#previous[index] !== undefined) continue;
      missing.push(index);
      events.push(event);
    }
    if (events.length === 0) return;
    const history = this.#history;
    const found = history.previousOfEach?.(events) ?? events.map((each) => history.previous(each));
    for (let i = 0; i < missing.length; i++) this.#previous[missing[i] ?? 0] = found[i] ?? null;
  }
}

function indexesOf(subset: EventSubset): number[] {
  const indexes: number[] = [];
  for (let at = subset; at.parent !== undefined; at = at.parent) indexes.push(at.index);
  return indexes.reverse();
}
