/**
 * One client's watchers and the responses that wait for it (etcd server/storage/mvcc/watcher.go and
 * server/etcdserver/api/v3rpc/watch.go).
 */
import type { KeyRange, Revision } from '@kv/mvcc/model';
import {
  checkBigint,
  checkFunction,
  checkKeyRange,
  checkObject,
  checkString,
  checkWhole,
  invariant,
} from '@kv/wire';
import type { Counters } from './counters.js';
import type { WatchCreateRequest } from './create-request.js';
import { WatchError } from './errors.js';
import type { EventBatch } from './event-batch.js';
import { intervalOf, isEmpty } from './interval.js';
import { CROWDED_BACKLOG, CROWDED_WATCHERS, type WatchLimits } from './limits.js';
import { Outbox } from './outbox.js';
import type { Population } from './population.js';
import { ManualProgress } from './progress.js';
import { NO_MEMORY_REASON, REASONS } from './response.js';
import type { WatchResponse } from './response.js';
import { RevisionRun } from './revision-run.js';
import type { ReadyStream, Signals } from './signals.js';
import { watcherBytes } from './stream-memory.js';
import type { StreamMemory } from './stream-memory.js';
import { AUTO_WATCH_ID, STREAM_WIDE, watchId } from './watch-id.js';
import type { WatchId } from './watch-id.js';
import { Watcher } from './watcher.js';
import type { WatcherSink } from './watcher.js';

/** What a stream shares with its hub. */
export interface StreamContext {
  readonly population: Population;
  readonly signals: Signals;
  readonly counters: Counters;
  readonly limits: WatchLimits;
  readonly fragmentBytesMax: number;
  readonly envelopeBytes: (watchId: WatchId, revision: Revision) => number;
}

export interface StreamOptions {
  /**
   * Called when the stream has responses to take, at the end of the hub's method that produced them. It is not called
   * again until {@link WatchStream.take} has returned `undefined`. It may call the stream's methods.
   * If it throws, the hub's method first serves the other streams and then rethrows. The responses wait for `take`.
   */
  readonly onReady: () => void;
  /** Default: only the hub's limits apply. */
  readonly memory?: StreamMemory | undefined;
  /**
   * If true, a watcher that keeps up gets one response for each revision, as in etcd, even when several revisions are
   * notified together. A watcher that catches up still gets several in one response, and so do those of a stream
   * with at least 64 watchers while 128 responses wait. Default false.
   */
  readonly separateRevisions?: boolean | undefined;
}

/** Made by `WatchHub.openStream`. After `close`, requests throw `closed` and nothing is left to take. */
export interface WatchStream {
  /**
   * True while too many responses to requests are waiting. The owner should not read this client's requests until it is
   * false again.
   */
  readonly congested: boolean;
  /** Bytes of events that wait; at most `outboxBytesMax`, or one response. */
  readonly pendingBytes: number;

  /**
   * Creates a watcher, and queues the response `created` or `refused`. Returns the watcher's ID, or `undefined` if it
   * was refused. Its events follow that response.
   */
  create(request: WatchCreateRequest): WatchId | undefined;
  /**
   * Ends a watcher, and queues `canceled` as its last response. Returns false, without a response, if there is no such
   * watcher.
   */
  cancel(id: WatchId): boolean;
  /**
   * Ends a watcher on the server's initiative. The reason must not be empty (W7). Returns false if there is no such
   * watcher.
   */
  revoke(id: WatchId, reason: string): boolean;
  /** Revokes each watcher for whose keys `reasonFor` returns a reason. */
  revokeWhere(reasonFor: (range: KeyRange) => string | undefined): void;
  /** Returns the keys of a watcher, or undefined if the stream has no watcher with this id. */
  rangeOf(id: WatchId): KeyRange | undefined;
  /** Yields the keys of each watcher that has not ended. The stream may change between two results. */
  ranges(): Iterable<KeyRange>;
  /**
   * Handles a client's progress request. It queues one notification for the stream if there are watchers, and all of
   * them are live and have reached their start revision. Otherwise it does nothing, like `progressIfSync` in etcd's
   * watchable_store.go.
   */
  requestProgress(): void;
  /**
   * Call this when the stream's progress timer fires. It notifies each live watcher that has `progressNotify` and has
   * had no events since the last call.
   */
  tickProgress(): void;
  /** Removes and returns the next response. Its batch and bytes are shared, and must not be modified. */
  take(): WatchResponse | undefined;
  /** Ends all watchers and drops the waiting responses. It is safe to call this again. */
  close(): void;
}

export class HubStream implements WatchStream, WatcherSink, ReadyStream {
  readonly #context: StreamContext;
  readonly #onReady: () => void;
  readonly #outbox: Outbox;
  readonly #memory: StreamMemory | undefined;
  readonly #separatesRevisions: boolean;
  /** The owner has had no memory for events since the last `take`, and will call that again. */
  #isStarved = false;
  readonly #watchers = new Map<WatchId, Watcher>();
  readonly #manual = new ManualProgress();
  /** The set is created lazily, because most streams never park a watcher. */
  #parked: Set<Watcher> | undefined;
  #nextId = 0n;
  #closed = false;
  /** Whether the owner has taken all responses, and must be signalled when the next one is queued. */
  #ownerWaits = true;
  notLiveCount = 0;

  constructor(context: StreamContext, options: StreamOptions) {
    this.#context = context;
    this.#onReady = options.onReady;
    this.#memory = options.memory;
    this.#separatesRevisions = options.separateRevisions === true;
    this.#outbox = new Outbox(context.limits, context.counters);
    context.counters.streams++;
  }

  get congested(): boolean {
    return this.#outbox.isCongested;
  }

  get pendingBytes(): number {
    return this.#outbox.bytes;
  }

  get isFull(): boolean {
    return this.#outbox.isFull;
  }

  get isIdle(): boolean {
    return this.#outbox.size === 0 && !this.#isStarved;
  }

  create(request: WatchCreateRequest): WatchId | undefined {
    checkObject(request, 'request');
    checkKeyRange(request.range);
    checkWhole(request.startRevision, 'request.startRevision');
    checkBigint(request.watchId, 'request.watchId');
    this.#assertOpen();
    const { population, counters, signals } = this.#context;
    const revision = population.revision;
    const id = this.#idFor(request.watchId);
    const watcher = new Watcher(id ?? STREAM_WIDE, this, request, revision);
    const reason = this.#refusal(request, watcher, id);
    if (reason !== undefined || id === undefined) {
      this.#push({ type: 'refused', revision, reason: reason ?? REASONS.duplicateId });
      signals.flush();
      return undefined;
    }
    if (request.watchId === AUTO_WATCH_ID) this.#nextId = id + 1n;
    this.#watchers.set(id, watcher);
    this.#manual.add(watcher, revision);
    this.notLiveCount++;
    counters.watchers++;
    this.#push({ type: 'created', watchId: id, revision });
    population.place(watcher);
    if (watcher.place === 'queued') signals.catchUpNeeded();
    signals.flush();
    return id;
  }

  cancel(id: WatchId): boolean {
    return this.#remove(id, '');
  }

  revoke(id: WatchId, reason: string): boolean {
    checkString(reason, 'reason');
    invariant(reason !== '', 'the server ends a watcher with a reason', { id });
    return this.#remove(id, reason);
  }

  revokeWhere(reasonFor: (range: KeyRange) => string | undefined): void {
    checkFunction(reasonFor, 'reasonFor');
    for (const { id, range } of [...this.#watchers.values()]) {
      const reason = reasonFor(range);
      // The owner may have closed the stream when it was signalled for the previous watcher.
      if (reason !== undefined && !this.#closed) this.revoke(id, reason);
    }
  }

  rangeOf(id: WatchId): KeyRange | undefined {
    checkBigint(id, 'id');
    return this.#watchers.get(id)?.range;
  }

  *ranges(): Iterable<KeyRange> {
    for (const { range, place } of this.#watchers.values()) if (place !== 'ended') yield range;
  }

  requestProgress(): void {
    this.#assertOpen();
    const { revision } = this.#context.population;
    if (this.#watchers.size === 0 || this.notLiveCount > 0) return;
    if (!this.#manual.allStarted(revision)) return;
    this.#pushProgress(STREAM_WIDE);
    this.#context.signals.flush();
  }

  tickProgress(): void {
    this.#assertOpen();
    const { revision } = this.#context.population;
    for (const watcher of this.#watchers.values()) {
      const isDue = watcher.progressNotify && watcher.isQuiet && watcher.place === 'live';
      if (isDue && watcher.startRevision <= revision) this.#pushProgress(watcher.id);
      watcher.isQuiet = true;
    }
    this.#context.signals.flush();
  }

  take(): WatchResponse | undefined {
    const response = this.#outbox.take();
    if (response === undefined) this.#ownerWaits = true;
    else this.#memory?.hold(this.#outbox.weightBytes);
    this.#isStarved = false;
    if (this.#parked !== undefined && this.#parked.size > 0 && this.#outbox.isRoomy) {
      for (const watcher of this.#parked) this.#context.population.place(watcher);
      this.#context.signals.catchUpNeeded();
      this.#context.signals.flush();
    }
    return response;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    const { population, counters } = this.#context;
    for (const watcher of this.#watchers.values()) population.end(watcher);
    counters.streams--;
    counters.watchers -= this.#watchers.size;
    this.#watchers.clear();
    this.#manual.clear();
    this.#outbox.clear();
  }

  signalReady(): void {
    if (!this.#closed) this.#onReady();
  }

  get #isCrowded(): boolean {
    return this.#watchers.size >= CROWDED_WATCHERS && this.#outbox.backlog >= CROWDED_BACKLOG;
  }

  offerEvents(watcher: Watcher, batch: EventBatch, revision: Revision): boolean {
    if (!this.#outbox.hasRoom(batch.encodedBytes)) return false;
    if (this.#memory?.admits(batch.encodedBytes) === false) {
      this.#isStarved = true;
      return false;
    }
    watcher.isQuiet = false;
    const { envelopeBytes, fragmentBytesMax } = this.#context;
    // A batch that begins at the newest revision has no other, and that of a very large revision has no `events`.
    const first = batch.events[0]?.kv.modRevision ?? revision;
    if (this.#separatesRevisions && watcher.keepsUp && first < revision && !this.#isCrowded)
      this.#pushRun(watcher, batch);
    else if (!watcher.fragment) this.#pushEvents(watcher, batch, revision, false);
    else {
      const parts = batch.fragments(fragmentBytesMax, envelopeBytes(watcher.id, revision));
      const last = parts.length - 1;
      for (const [i, part] of parts.entries()) this.#pushEvents(watcher, part, revision, i < last);
    }
    return true;
  }

  offerCompacted(watcher: Watcher, compactRevision: Revision): void {
    this.#push({ type: 'compacted', watchId: watcher.id, compactRevision });
  }

  park(watcher: Watcher): void {
    this.#parked ??= new Set();
    this.#parked.add(watcher);
  }

  unpark(watcher: Watcher): void {
    this.#parked?.delete(watcher);
  }

  /** The id for a new watcher; `undefined` if the one asked for is taken. */
  #idFor(asked: WatchId): WatchId | undefined {
    if (asked !== AUTO_WATCH_ID) return this.#watchers.has(asked) ? undefined : asked;
    let id = watchId(this.#nextId);
    while (this.#watchers.has(id)) id = watchId(id + 1n);
    return id;
  }

  /** Why a creation fails, in etcd's order of checks. */
  #refusal(
    request: WatchCreateRequest,
    watcher: Watcher,
    id: WatchId | undefined,
  ): string | undefined {
    if (request.startRevision < 0) return REASONS.compacted;
    if (request.deniedReason !== undefined) return request.deniedReason;
    if (isEmpty(intervalOf(watcher.range))) return REASONS.emptyRange;
    if (id === undefined) return REASONS.duplicateId;
    const isOverMax = this.#watchers.size >= this.#context.limits.watchersPerStreamMax;
    if (isOverMax) return REASONS.tooManyWatchers;
    // Last, so that nothing is reserved for a watcher that is refused.
    return this.#memory?.reserve(watcherBytes(watcher.range)) === false
      ? NO_MEMORY_REASON
      : undefined;
  }

  #remove(id: WatchId, reason: string): boolean {
    checkBigint(id, 'id');
    this.#assertOpen();
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return false;
    const { population, counters, signals } = this.#context;
    population.end(watcher);
    this.notLiveCount--;
    counters.watchers--;
    this.#watchers.delete(id);
    this.#manual.delete(watcher);
    this.#memory?.release(watcherBytes(watcher.range));
    this.#push({ type: 'canceled', watchId: id, revision: population.revision, reason });
    signals.flush();
    return true;
  }

  #pushEvents(watcher: Watcher, batch: EventBatch, revision: Revision, fragment: boolean): void {
    this.#push({ type: 'events', watchId: watcher.id, revision, batch, fragment });
  }

  #pushRun({ id, fragment }: Watcher, batch: EventBatch): void {
    const { envelopeBytes, fragmentBytesMax, population } = this.#context;
    const envelope = fragment ? envelopeBytes(id, population.revision) : 0;
    let parts = batch.byRevision();
    if (fragment && envelope + batch.encodedBytes >= fragmentBytesMax)
      parts = parts.flatMap((part) => part.fragments(fragmentBytesMax, envelope));
    this.#push(new RevisionRun(id, batch, parts));
  }

  /** Queues a progress notification after all earlier responses. As in etcd, it is dropped if there is no room. */
  #pushProgress(id: WatchId): void {
    if (this.#outbox.isFull) return;
    this.#push({ type: 'progress', watchId: id, revision: this.#context.population.revision });
  }

  #push(response: WatchResponse | RevisionRun): void {
    this.#outbox.push(response);
    this.#memory?.hold(this.#outbox.weightBytes);
    if (!this.#ownerWaits) return;
    this.#ownerWaits = false;
    this.#context.signals.ready(this);
  }

  #assertOpen(): void {
    if (this.#closed) throw new WatchError('closed', 'the watch stream is closed');
  }
}
