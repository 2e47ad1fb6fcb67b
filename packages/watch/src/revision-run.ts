/**
 * The events of several revisions for one watcher, which wait as one entry of an outbox and leave as one response for
 * each revision. A burst of writes thus fills an outbox no faster than combined responses would.
 */
import type { Revision } from '@kv/mvcc/model';
import { invariant, NO_SLOT } from '@kv/wire';
import type { EventBatch } from './event-batch.js';
import type { WatchResponse } from './response.js';
import type { WatchId } from './watch-id.js';

export class RevisionRun {
  readonly type = 'run';
  /** All events of the run. They count towards the outbox's limits until the last response is taken. */
  readonly batch: EventBatch;
  readonly #watchId: WatchId;
  readonly #parts: readonly EventBatch[];
  #next = 0;
  /** The revision of the next response. */
  revision: Revision;
  /** The run's slot in the outbox's heap, and its rank among runs at the same revision. */
  heapSlot: number = NO_SLOT;
  rank = 0;

  /** Each of `parts` holds one revision, or a fragment of one. */
  constructor(watchId: WatchId, batch: EventBatch, parts: readonly EventBatch[]) {
    this.batch = batch;
    this.#watchId = watchId;
    this.#parts = parts;
    this.revision = revisionOf(batch);
  }

  /** The number of responses as which the run leaves. */
  get responseCount(): number {
    return this.#parts.length;
  }

  get isDone(): boolean {
    return this.#next === this.#parts.length;
  }

  take(): WatchResponse & { readonly type: 'events' } {
    const { revision } = this;
    const batch = this.#parts[this.#next++];
    invariant(batch !== undefined, 'a run that is done has left the outbox');
    const following = this.#parts[this.#next];
    if (following !== undefined) this.revision = revisionOf(following);
    const fragment = following !== undefined && this.revision === revision;
    return { type: 'events', watchId: this.#watchId, revision, batch, fragment };
  }
}

/** Orders runs so that the responses for all watchers of a stream leave in order of revision, as in etcd. */
export function isEarlier(a: RevisionRun, b: RevisionRun): boolean {
  return a.revision === b.revision ? a.rank < b.rank : a.revision < b.revision;
}

function revisionOf(batch: EventBatch): Revision {
  const first = batch.events[0];
  invariant(first !== undefined, 'a run has events');
  return first.kv.modRevision;
}
