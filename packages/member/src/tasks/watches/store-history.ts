/**
 * Lets watchers that are catching up read the store's history. It adapts `@kv/mvcc` to the `HistoryReader` interface of
 * `@kv/watch`.
 */
import type { HistoryCursor, MvccStore, Revision, StoredKeyValue, StoreEvent } from '@kv/mvcc';
import type { HistoryBatch, HistoryReader, HistoryRequest } from '@kv/watch';
import { invariant } from '@kv/wire';

export class StoreHistory implements HistoryReader {
  readonly #store: MvccStore;

  constructor(store: MvccStore) {
    this.#store = store;
  }

  get compactRevision(): Revision {
    return Math.max(0, this.#store.compactRevision) as Revision;
  }

  read(request: HistoryRequest): HistoryBatch {
    // The request's limits on the batch size need no handling here, because the store's own limits are just as tight.
    return nextBatch(this.#store.history(request));
  }

  previous(event: StoreEvent): StoredKeyValue | undefined {
    return this.#store.previous(event);
  }

  previousOfEach(events: readonly StoreEvent[]): (StoredKeyValue | undefined)[] {
    return this.#store.previousOfEach(events);
  }
}

function nextBatch(cursor: HistoryCursor): HistoryBatch {
  const batch = cursor.next();
  invariant(!('type' in batch), 'history is read from where it is not compacted');
  const { events } = batch;
  const nextRevision = (batch.throughRevision + 1) as Revision;
  if (batch.isPartial !== true) return { events, nextRevision };
  return { events, nextRevision, readRest: () => nextBatch(cursor) };
}
