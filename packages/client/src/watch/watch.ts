/**
 * The watches that applications use. They yield batches of complete revisions, and rely on `resumed.ts` to survive
 * broken streams.
 */
import { kvService, RangeRequest, type RangeResponse } from '@kv/proto/kv';
import { Event_EventType, type WatchResponse } from '@kv/proto/watch';
import { checked } from '../calls/call-options.js';
import { KvError } from '../calls/errors.js';
import { withOwnContext } from '../calls/own-context.js';
import type { RawClient } from '../calls/raw.js';
import { isEndOf } from '../calls/until-closed.js';
import {
  patiently,
  unlessAborted,
  WaitScope,
  type Unfulfilled,
  type WaitLimits,
} from '../calls/wait.js';
import { counterFromWire, rangeOf, type KeySelector } from '../data/data.js';
import type { KeyValue } from '../data/key-value.js';
import type { Scope } from '../data/scope.js';
import { Range } from '../operations/range.js';
import { causeOfCancel } from './messages.js';
import { cancelled, watchRequest } from './request.js';
import { resumedWatch, type MessageWatch } from './resumed.js';
import { sharedLinks } from './shared-links.js';

/** Options of `listThenWatch`, which also apply to `watch`. */
export interface ListThenWatchOptions {
  /** If true, each event has the key's previous pair. Default false. */
  readonly prevKv?: boolean;
  /** Yields only put events, or only delete events. By default it yields both. */
  readonly only?: 'put' | 'delete';
  /**
   * If true, an idle watch periodically yields a batch without events, which reports its current revision. Default
   * false.
   */
  readonly progressNotify?: boolean;
  /**
   * If true, the watch fails with `noLeader` when its member has no leader, instead of waiting silently. Default false.
   */
  readonly requireLeader?: boolean;
  /**
   * What happens if a compaction or a restore has removed the history that the watch needs. With `throw`, the watch
   * fails with `compacted`. With `relist`, it yields the current pairs as a batch of type `list`, and continues from
   * there. The default is `throw` for `watch`, and `relist` for `listThenWatch`.
   */
  readonly onCompacted?: 'throw' | 'relist';
  /**
   * Called when the watch has resumed on a new stream, and awaited before further batches; what it throws ends the watch. A restored store that has
   * already passed the revision of the watch looks like any other, so this is the place to compare what was read with the store.
   */
  readonly onResumed?: () => void | Promise<void>;
  /** Ends the watch, whose loop then throws the signal's reason. */
  readonly signal?: AbortSignal;
}

/** Options of `watch`. */
export interface WatchOptions extends ListThenWatchOptions {
  /** The first revision whose events the watch yields. By default it yields the changes after its creation. */
  readonly startRevision?: number;
  /**
   * Resumes after a revision that the caller has seen, such as that of a read or of the last batch. It is `startRevision - 1`, except that the watch
   * ends with `compacted` if the store has been restored to an older revision, whereas `startRevision` waits for a future revision.
   */
  readonly afterRevision?: number;
}

/** One change of one key. */
export interface WatchEvent<Value = Uint8Array> {
  readonly type: 'put' | 'delete';
  /** Whether this is a put that created the key. */
  readonly isCreate: boolean;
  /**
   * The pair after the change. In a delete event, it has only the key and, as `modRevision`, the revision of the
   * deletion.
   */
  readonly kv: KeyValue<Value>;
  /** The pair before the change, if the key existed and the watch has the option `prevKv`. */
  readonly prevKv: KeyValue<Value> | undefined;
}

/** The events of one or more complete revisions. A revision is never split over two batches. */
export interface WatchBatch<Value = Uint8Array> {
  readonly type: 'events';
  /** The watch has yielded all events up to this revision. Pass it as `afterRevision` to continue in a new watch. */
  readonly revision: number;
  /** The events in order. A batch without events is a progress notification. */
  readonly events: readonly WatchEvent<Value>[];
}

/** All selected pairs at one revision. They replace everything that the watch has yielded before. */
export interface ListBatch<Value = Uint8Array> {
  readonly type: 'list';
  readonly revision: number;
  readonly kvs: readonly KeyValue<Value>[];
}

interface Start {
  /** Whether the watch lists the pairs first. */
  readonly list: boolean;
  readonly onCompacted: 'throw' | 'relist';
}

/** The abort reason of a watch that was ended by `close`. */
class WatchClosed extends Error {
  override readonly name: string = 'WatchClosed';
}

/**
 * A running watch; iterate over it with `for await`. It starts when it is created, not when the loop begins, so it sees
 * every later write of this client.
 *
 * A slow reader causes backpressure: the client buffers about 256 KiB in addition to the transport's flow-control
 * window, and the server holds back the rest. When the client closes, a loop over the watch ends, whereas a direct call
 * of `next` rejects with `closed`.
 */
export class Watch<Batch>
  implements AsyncIterableIterator<Batch, void, undefined>, AsyncDisposable
{
  readonly #batches: AsyncGenerator<Batch, void, undefined>;
  readonly #stop: AbortController;
  readonly #source: WatchSource<unknown>;
  readonly #raw: RawClient;
  /** The first batch, which is requested before the reader asks for it. */
  #early: Promise<IteratorResult<Batch, void>> | undefined;
  #isOver = false;
  /** Whether the watch was created on a closed client. Its loop then throws `closed` instead of ending quietly. */
  readonly #isMistake: boolean;
  #isLoop = false;

  /** @internal */
  static events<Value>(
    raw: RawClient,
    scope: Scope<Value, never>,
    keys: KeySelector,
    options: WatchOptions,
  ): Watch<WatchBatch<Value> | ListBatch<Value>> {
    checked(options, 'watch', keys);
    if (options.afterRevision !== undefined && options.startRevision !== undefined) {
      throw new TypeError('afterRevision and startRevision exclude each other');
    }
    const start = { list: false, onCompacted: options.onCompacted ?? 'throw' };
    return Watch.#open(raw, scope, keys, options, start);
  }

  /** @internal */
  static listThenEvents<Value>(
    raw: RawClient,
    scope: Scope<Value, never>,
    keys: KeySelector,
    options: ListThenWatchOptions,
  ): Watch<WatchBatch<Value> | ListBatch<Value>> {
    checked(options, 'listThenWatch', keys);
    const start = { list: true, onCompacted: options.onCompacted ?? 'relist' };
    return Watch.#open(raw, scope, keys, options, start);
  }

  static #open<Value>(
    raw: RawClient,
    scope: Scope<Value, never>,
    keys: KeySelector,
    options: WatchOptions,
    start: Start,
  ): Watch<WatchBatch<Value> | ListBatch<Value>> {
    rangeOf(keys);
    const stop = new AbortController();
    const source = new WatchSource(raw, scope, keys, { ...options, signal: stop.signal }, start);
    const isFromNow = !start.list && startRevisionOf(options) === 0;
    if (isFromNow && !raw.isClosed) raw.beginning(source.created, () => source.fixStart());
    return new Watch(raw, source, source.batches(), stop, options.signal);
  }

  private constructor(
    raw: RawClient,
    source: WatchSource<unknown>,
    batches: AsyncGenerator<Batch, void, undefined>,
    stop: AbortController,
    signal: AbortSignal | undefined,
  ) {
    this.#source = source;
    this.#raw = raw;
    this.#isMistake = raw.isClosed;
    this.#batches = batches;
    this.#stop = stop;
    if (signal?.aborted === true) stop.abort(signal.reason);
    const onAbort = (): void => {
      stop.abort(signal?.reason);
    };
    signal?.addEventListener('abort', onAbort, { once: true });
    source.onEnd = () => signal?.removeEventListener('abort', onAbort);
    this.#early = this.#pull();
    this.#early.catch(() => undefined); // Reported by `next` and `created`.
  }

  /** Resolves with the next batch. Concurrent calls are resolved in order. */
  async next(): Promise<IteratorResult<Batch, void>> {
    const early = this.#early;
    this.#early = undefined;
    try {
      return await (early ?? this.#pull());
    } catch (error) {
      if (!this.#isLoop || this.#isMistake || !isEndOf(this.#raw, error)) throw error;
      return { done: true, value: undefined };
    }
  }

  async #pull(): Promise<IteratorResult<Batch, void>> {
    if (this.#isOver) return { done: true, value: undefined };
    try {
      const result = await this.#batches.next();
      if (result.done === true) this.#end();
      return result;
    } catch (error) {
      this.#end();
      if (this.#stop.signal.reason instanceof WatchClosed) return { done: true, value: undefined };
      throw error;
    }
  }

  /**
   * Resolves when the server has created the watch, or when the first listing has arrived. The result is the store's
   * revision at that moment.
   *
   * It rejects if the watch ends first. It also rejects if `limits` end the wait, and the watch then keeps running.
   * Without `timeoutMs`, the only limit is the client's `firstConnectionTimeoutMs`, which applies while it has never
   * been connected.
   */
  async created(limits: WaitLimits = {}): Promise<number> {
    const { signal, timeoutMs = Infinity } = checked(limits, 'wait');
    const what = (): Unfulfilled => ({ what: 'the watch was not created', ...this.#raw.problem });
    const scope = new WaitScope(this.#raw.clock, timeoutMs, what, signal);
    try {
      const created = unlessAborted(this.#source.created, scope.signal);
      return await (limits.timeoutMs === undefined
        ? this.#raw.unlessUnreachable(created)
        : created);
    } finally {
      scope[Symbol.dispose]();
    }
  }

  /** Asks the server for a progress notification. If the watch is up to date, a batch without events follows. */
  requestProgress(): void {
    this.#source.requestProgress();
  }

  /** Cancels the watch at the server. A pending `next` resolves with `done`. It is safe to call this again. */
  async close(): Promise<void> {
    this.#stop.abort(new WatchClosed('the watch is closed'));
    this.#early = undefined;
    this.#end();
    await this.#batches.return();
  }

  /** Closes the watch. `for await` calls this when the loop is left. */
  async return(): Promise<IteratorResult<Batch, void>> {
    await this.close();
    return { done: true, value: undefined };
  }

  #end(): void {
    this.#isOver = true;
    this.#source.end(this.#stop.signal.reason);
  }

  [Symbol.asyncIterator](): this {
    this.#isLoop = true;
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Produces the batches of a watch, by listing and by watching. */
class WatchSource<Value> {
  readonly #raw: RawClient;
  readonly #scope: Scope<Value, never>;
  readonly #keys: KeySelector;
  readonly #options: WatchOptions & { readonly signal: AbortSignal };
  readonly #start: Start;
  readonly created: Promise<number>;
  #tellCreated: (revision: number) => void = () => undefined;
  #failCreated: (reason: unknown) => void = () => undefined;
  #messages: MessageWatch | undefined;
  /** Aborts the request for a watch "from now" that the server has not answered yet. */
  #uncreated: AbortController | undefined;
  /** The revision after which the watch starts instead, if `fixStart` was quicker than the server. */
  #fixedRevision: number | undefined;
  onEnd: () => void = () => undefined;

  constructor(
    raw: RawClient,
    scope: Scope<Value, never>,
    keys: KeySelector,
    options: WatchOptions & { readonly signal: AbortSignal },
    start: Start,
  ) {
    this.#raw = raw;
    this.#scope = scope;
    this.#keys = keys;
    this.#options = options;
    this.#start = start;
    this.created = new Promise((resolve, reject) => {
      this.#tellCreated = resolve;
      this.#failCreated = reject;
    });
    this.created.catch(() => undefined); // A caller that never awaits `created` must not get an unhandled rejection.
  }

  end(reason: unknown): void {
    this.#failCreated(reason ?? new WatchClosed('the watch is over'));
    this.onEnd();
  }

  requestProgress(): void {
    this.#messages?.requestProgress();
  }

  /**
   * Gives a watch "from now" that is slow to be created a start revision, so that the client's writes need not wait for it. The revision comes
   * from a linearizable read, which any member can serve.
   */
  async fixStart(): Promise<void> {
    const { signal } = this.#options;
    const { key } = watchRequest(this.#scope, this.#keys, {});
    const request = RangeRequest.create({ key, countOnly: true });
    const read = (): Promise<RangeResponse> => this.#raw.call(kvService.range, request, { signal });
    const { header } = await patiently(read, signal, this.#raw).catch(async (error: unknown) => {
      // Without a revision, the writes have to wait for the watch itself.
      await this.created;
      throw error;
    });
    if (this.#uncreated === undefined) return;
    this.#fixedRevision = counterFromWire('revision', header?.revision ?? 0n);
    this.#uncreated.abort();
  }

  async *batches(): AsyncGenerator<WatchBatch<Value> | ListBatch<Value>, void, undefined> {
    let startRevision = startRevisionOf(this.#options);
    let seenRevision = this.#options.afterRevision ?? 0;
    let isListDue = this.#start.list;
    try {
      for (;;) {
        if (isListDue) {
          const list = await this.#list();
          this.#tellCreated(list.revision);
          yield list;
          startRevision = list.revision + 1;
          seenRevision = list.revision;
        }
        try {
          yield* this.#events(startRevision, seenRevision);
          return;
        } catch (error) {
          if (startRevision === 0 && this.#fixedRevision !== undefined) {
            seenRevision = this.#fixedRevision;
            startRevision = seenRevision + 1;
            continue;
          }
          if (!isCompacted(error) || this.#start.onCompacted === 'throw') throw error;
          isListDue = true;
        }
      }
    } catch (error) {
      this.#failCreated(error);
      throw error;
    }
  }

  async #list(): Promise<ListBatch<Value>> {
    const { signal } = this.#options;
    const attempt = async (): Promise<ListBatch<Value>> => {
      const kvs: KeyValue<Value>[] = [];
      let revision = 0;
      const range = new Range(this.#raw, this.#scope, this.#keys, { signal });
      for await (const page of range.pages()) {
        for (const kv of page.kvs) kvs.push(kv);
        revision = page.revision;
      }
      return { type: 'list', revision, kvs };
    };
    // The listing is retried after a compaction or a lost connection, because a watch would also wait through an
    // outage.
    return patiently(attempt, signal, this.#raw);
  }

  async *#events(
    startRevision: number,
    seenRevision: number,
  ): AsyncGenerator<WatchBatch<Value>, void, undefined> {
    const request = watchRequest(this.#scope, this.#keys, { ...this.#options, startRevision });
    const { requireLeader, onResumed } = this.#options;
    this.#uncreated = startRevision === 0 ? new AbortController() : undefined;
    const { clock } = this.#raw;
    using scope = new WaitScope(
      clock,
      Infinity,
      () => '',
      this.#options.signal,
      this.#uncreated?.signal,
    );
    const { signal } = scope;
    this.#messages = resumedWatch(this.#raw, sharedLinks(this.#raw), request, {
      signal,
      requireLeader: requireLeader ?? false,
      seenRevision: BigInt(seenRevision),
      ...(onResumed === undefined ? {} : { onResumed: withOwnContext(onResumed) }),
      onCreated: (revision) => {
        this.#uncreated = undefined;
        this.#tellCreated(this.#fixedRevision ?? counterFromWire('revision', revision));
      },
    });
    for await (const answer of this.#messages) {
      // Once `fixStart` has replaced this request, the next one delivers these events.
      if (startRevision === 0 && this.#fixedRevision !== undefined) signal.throwIfAborted();
      if (answer.canceled) throw cancelled(answer, await causeOfCancel(this.#raw, request, answer));
      yield this.#batch(answer);
    }
  }

  #batch(answer: WatchResponse): WatchBatch<Value> {
    const events = answer.events.map(({ type, kv, prevKv }): WatchEvent<Value> => {
      if (kv === undefined) {
        const message = 'the server sent an event without a key';
        throw new KvError('protocol', message, { outcome: 'definite' });
      }
      const isDelete = type === Event_EventType.DELETE;
      return {
        type: isDelete ? 'delete' : 'put',
        isCreate: !isDelete && kv.createRevision === kv.modRevision,
        kv: this.#scope.kvFromWire(kv),
        prevKv: prevKv === undefined ? undefined : this.#scope.kvFromWire(prevKv),
      };
    });
    // The header of a response with events may be ahead of them. Only in a progress notification is it the position of
    // the watch.
    const last = events[events.length - 1]?.kv.modRevision;
    const revision = last ?? counterFromWire('revision', answer.header?.revision ?? 0n);
    return { type: 'events', revision, events };
  }
}

function startRevisionOf({ afterRevision, startRevision }: WatchOptions): number {
  return typeof afterRevision === 'number' ? afterRevision + 1 : (startRevision ?? 0);
}

function isCompacted(error: unknown): boolean {
  return error instanceof KvError && error.code === 'compacted';
}
