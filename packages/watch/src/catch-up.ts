/** Reads one bounded slice of history, once for all watchers that are at about the same revision. */
import type { Key, Revision } from '@kv/mvcc/model';
import { invariant } from '@kv/wire';
import { deal } from './match-events.js';
import { EventSubsets } from './event-subsets.js';
import type { HistoryBatch, HistoryReader } from './history-reader.js';
import { hull, intervalOf, rangeOf } from './interval.js';
import { LargeRevision } from './large-revision.js';
import { REVISION_BYTES_MAX, type WatchLimits } from './limits.js';
import type { Population } from './population.js';
import { WatcherGroup } from './watcher-group.js';
import type { Watcher } from './watcher.js';

/** Serves the next group of the queue, or adds it to `large` if its next revision is too large for one slice. Returns the number of reads of history: 0 or 1. */
export function catchUpSlice(
  population: Population,
  history: HistoryReader,
  limits: WatchLimits,
  large: LargeRevision[],
): number {
  const { catchUpRevisionsMax, catchUpWatchersMax } = limits;
  const group = population.takeGroup(catchUpRevisionsMax, catchUpWatchersMax);
  const readers = group.filter((watcher) => canRead(watcher, population, history));
  const [first] = readers;
  if (first === undefined) return 0;
  // Readers come in order of position, so the first has the lowest.
  const from = first.nextRevision;
  try {
    const readFirst = (): HistoryBatch => read(readers, from, population, history, limits);
    const batch = readFirst();
    if (batch.readRest === undefined) serve(readers, batch, population, history);
    else {
      const bytesMax = limits.revisionBytesMax ?? REVISION_BYTES_MAX;
      large.push(new LargeRevision(readers, readFirst, population, history, bytesMax));
    }
  } finally {
    // A watcher that was not served, because the read failed or ended before its position, returns to the queue.
    for (const watcher of readers) {
      watcher.matched = undefined;
      if (watcher.place === 'ended') population.place(watcher);
    }
  }
  return 1;
}

/** Returns false, and moves the watcher on, if its position is compacted, its stream is full, or it has caught up. */
function canRead(watcher: Watcher, population: Population, history: HistoryReader): boolean {
  if (watcher.nextRevision < history.compactRevision) {
    // This check is synchronous with the read, so no compaction can come between the two.
    watcher.sink.offerCompacted(watcher, history.compactRevision);
    return false;
  }
  if (watcher.sink.isFull) {
    population.park(watcher);
    return false;
  }
  if (watcher.nextRevision > population.revision) {
    population.place(watcher);
    return false;
  }
  return true;
}

function read(
  readers: readonly Watcher[],
  from: Revision,
  population: Population,
  history: HistoryReader,
  limits: WatchLimits,
): HistoryBatch {
  const interval = readers.map((watcher) => intervalOf(watcher.range)).reduce(hull);
  const batch = history.read({
    from,
    to: population.revision,
    range: rangeOf(interval),
    keys: singleKeysOf(readers),
    revisionsMax: limits.catchUpRevisionsMax,
    bytesMax: limits.catchUpBytesMax,
    inParts: true,
    withPrevious: readers.some((watcher) => watcher.prevKv),
  });
  invariant(
    batch.nextRevision > from || batch.readRest !== undefined,
    'a read of history goes forward',
    {
      from,
      next: batch.nextRevision,
    },
  );
  return batch;
}

/** Returns undefined if any watcher has a range. */
function singleKeysOf(watchers: readonly Watcher[]): Set<Key> | undefined {
  const keys = new Set<Key>();
  for (const { range } of watchers) {
    if (range.type !== 'single') return undefined;
    keys.add(range.key);
  }
  return keys;
}

function serve(
  readers: readonly Watcher[],
  batch: HistoryBatch,
  population: Population,
  history: HistoryReader,
): void {
  const served = readers.filter((watcher) => watcher.nextRevision < batch.nextRevision);
  const group = new WatcherGroup();
  for (const watcher of served) group.add(watcher);
  const subsets = new EventSubsets(batch.events, history);
  deal(batch.events, group, subsets);
  for (const watcher of served) {
    const subset = watcher.matched;
    const isAccepted =
      subset === undefined ||
      watcher.sink.offerEvents(
        watcher,
        subsets.batchOf(subset, watcher.prevKv),
        population.revision,
      );
    if (isAccepted) {
      watcher.advanceTo(batch.nextRevision);
      population.place(watcher);
    } else population.park(watcher);
  }
}
