/**
 * Serves a revision that is too large for one slice of catching up, such as the deletion of a million keys. A watcher must get all events of
 * a revision in one response, so they are read and encoded part by part, and offered when the last part has been read.
 */
import type { Revision, StoreEvent } from '@kv/mvcc/model';
import type { EventBatch } from './event-batch.js';
import { EventSubsets } from './event-subsets.js';
import type { HistoryBatch, HistoryReader } from './history-reader.js';
import { JoinedBatch, type Piece } from './joined-batch.js';
import { deal } from './match-events.js';
import type { Population } from './population.js';
import { afterRevision } from './revision.js';
import { WatcherGroup } from './watcher-group.js';
import type { Watcher } from './watcher.js';

/** Fragments are made of whole pieces, so a piece is far smaller than any fragment. It can exceed this only with a single event. */
const PIECE_BYTES_MAX = 64 * 1024;

export class LargeRevision {
  readonly #population: Population;
  readonly #history: HistoryReader;
  readonly #bytesMax: number;
  readonly #group = new WatcherGroup();
  /** What each watcher has matched so far. */
  readonly #pieces = new Map<Watcher, Piece[]>();
  /** The lowest position of the watchers. */
  readonly #from: Revision;
  #readNext: () => HistoryBatch;
  /** The size of all pieces. */
  #bytes = 0;

  /** `read` reads the first part. It is not called before the first step, so a revision that waits for its turn holds no events. */
  constructor(
    watchers: readonly Watcher[],
    read: () => HistoryBatch,
    population: Population,
    history: HistoryReader,
    bytesMax: number,
  ) {
    this.#readNext = read;
    this.#population = population;
    this.#history = history;
    this.#bytesMax = bytesMax;
    this.#from = watchers[0]?.nextRevision ?? population.revision;
    for (const watcher of watchers) {
      population.startReading(watcher);
      this.#group.add(watcher);
      this.#pieces.set(watcher, []);
    }
  }

  /** Reads one part. Returns true when no watcher is left, because all have been served, requeued or ended. */
  step(): boolean {
    for (const watcher of this.#pieces.keys()) if (watcher.place !== 'reading') this.#drop(watcher);
    if (this.#pieces.size === 0 || this.#from < this.#history.compactRevision) {
      this.giveUp();
      return true;
    }
    const batch = this.#readNext();
    this.#collect(batch.events);
    if (batch.readRest === undefined) {
      this.#offer(batch.nextRevision);
      return true;
    }
    this.#readNext = batch.readRest;
    return false;
  }

  /** Returns the watchers to the queue, where those whose position has been compacted are ended. */
  giveUp(): void {
    for (const watcher of this.#pieces.keys()) {
      if (watcher.place === 'reading') this.#population.place(watcher);
    }
    this.#pieces.clear();
  }

  #collect(events: readonly StoreEvent[]): void {
    const subsets = new EventSubsets(events, this.#history);
    const touched = deal(events, this.#group, subsets);
    const matches = touched.map((watcher) => watcher.matched);
    for (const watcher of touched) watcher.matched = undefined;
    const encoded = new Map<EventBatch, readonly Piece[]>();
    for (const [i, watcher] of touched.entries()) {
      const batch = subsets.batchOf(matches[i] ?? subsets.root, watcher.prevKv);
      const pieces = encoded.get(batch) ?? this.#encode(batch);
      encoded.set(batch, pieces);
      for (const piece of pieces) this.#pieces.get(watcher)?.push(piece);
    }
    const last = events.at(-1);
    if (last !== undefined && this.#bytes > this.#bytesMax) this.#endLargest(last.kv.modRevision);
  }

  #encode(batch: EventBatch): readonly Piece[] {
    this.#bytes += batch.encodedBytes;
    return batch
      .fragments(PIECE_BYTES_MAX, 0)
      .map((part) => ({ bytes: part.encode(), eventCount: part.eventCount }));
  }

  /**
   * The events do not fit into memory. The watchers that need most are ended as if the revision had been compacted, which is the one response
   * on which every client reads its keys again and continues after it.
   */
  #endLargest(revision: Revision): void {
    const bySize = [...this.#pieces]
      .map(([watcher, pieces]) => ({ watcher, pieces, bytes: bytesOf(pieces) }))
      .sort((a, b) => a.bytes - b.bytes);
    const kept = new Set<Piece>();
    this.#bytes = 0;
    for (const { watcher, pieces } of bySize) {
      const added = pieces.filter((piece) => !kept.has(piece));
      if (this.#bytes + bytesOf(added) <= this.#bytesMax) {
        this.#bytes += bytesOf(added);
        for (const piece of added) kept.add(piece);
        continue;
      }
      this.#drop(watcher);
      this.#population.end(watcher);
      watcher.sink.offerCompacted(watcher, afterRevision(revision));
    }
  }

  #offer(nextRevision: Revision): void {
    const population = this.#population;
    for (const [watcher, pieces] of this.#pieces) {
      const isAccepted =
        pieces.length === 0 ||
        watcher.sink.offerEvents(watcher, new JoinedBatch(pieces), population.revision);
      if (isAccepted) {
        watcher.advanceTo(nextRevision);
        population.place(watcher);
      } else population.park(watcher);
    }
  }

  #drop(watcher: Watcher): void {
    this.#group.remove(watcher);
    this.#pieces.delete(watcher);
  }
}

function bytesOf(pieces: readonly Piece[]): number {
  return pieces.reduce((sum, { bytes }) => sum + bytes.length, 0);
}
