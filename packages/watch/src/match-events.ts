/** Matches events against the watchers of a group. */
import type { StoreEvent } from '@kv/mvcc/model';
import type { EventSubsets } from './event-subsets.js';
import type { WatcherGroup } from './watcher-group.js';
import type { Watcher } from './watcher.js';

/**
 * Sets each watcher's `matched` to the subset of the events that it wants, and returns the watchers that want any. The
 * caller must reset `matched`.
 */
export function deal(
  events: readonly StoreEvent[],
  group: WatcherGroup,
  subsets: EventSubsets,
): readonly Watcher[] {
  const touched: Watcher[] = [];
  for (const [index, event] of events.entries()) {
    for (const watcher of group.watchersOf(event.kv.key)) {
      if (!watcher.wants(event)) continue;
      if (watcher.matched === undefined) touched.push(watcher);
      watcher.matched = (watcher.matched ?? subsets.root).with(index);
    }
  }
  return touched;
}
