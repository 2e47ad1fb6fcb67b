/**
 * The port through which lagging watchers read history. `@kv/mvcc` implements it, and tests implement it over an array.
 */
import type { Key, KeyRange, Revision, StoreEvent, StoredKeyValue } from '@kv/mvcc/model';

export interface HistoryRequest {
  /** First revision wanted, inclusive; not below `compactRevision`. */
  readonly from: Revision;
  /** Last revision wanted, inclusive; not above the store's revision. */
  readonly to: Revision;
  /** The reader may omit the events of other keys. Omitting them early is what makes narrow watchers cheap. */
  readonly range: KeyRange;
  /** Set if all watchers are of single keys. The reader may then omit every other key of the range too. */
  readonly keys?: ReadonlySet<Key> | undefined;
  /** The read stops before the revision that would exceed this or `bytesMax`, but always includes one revision. */
  readonly revisionsMax: number;
  /** Counted as the sum of `encoded.length`. */
  readonly bytesMax: number;
  /** The caller understands `readRest`, so a revision that exceeds the bounds may come in parts. */
  readonly inParts?: boolean;
  /** The caller will look up the previous pairs, so their size counts towards the bounds. */
  readonly withPrevious?: boolean;
}

export interface HistoryBatch {
  /** Whole revisions only, in order of (main, sub) revision; each a PUT or DELETE of a key in the range. */
  readonly events: readonly StoreEvent[];
  /** Every revision in `[from, nextRevision)` is in `events` as far as the range goes. `from < nextRevision <= to + 1`. */
  readonly nextRevision: Revision;
  /**
   * Set only for `inParts`: `events` are the next part of a revision that is not complete, and `nextRevision` means nothing. It returns the
   * following batch, and may be called later, as long as `from` is not compacted and the store has not been replaced.
   */
  readonly readRest?: () => HistoryBatch;
}

/** Reads are synchronous and see everything up to the last revision given to `WatchHub.notify`, or more. */
export interface HistoryReader {
  /** The lowest revision that can still be watched: history below is gone. 0 or 1 if nothing was compacted. */
  readonly compactRevision: Revision;
  read(request: HistoryRequest): HistoryBatch;
  /** The pair as it was just before the event's revision; `undefined` if it was absent, or that is compacted. */
  previous(event: StoreEvent): StoredKeyValue | undefined;
  /** The result of `previous` for each event. A reader may offer this if it is cheaper than a call for each. */
  previousOfEach?(events: readonly StoreEvent[]): readonly (StoredKeyValue | undefined)[];
}
