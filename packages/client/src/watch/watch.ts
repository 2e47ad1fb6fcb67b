/** Watches for people: events in batches of whole revisions, on top of `resumed.ts`, which does the resuming. */
import { kvService, RangeRequest, type RangeResponse } from '@kv/proto/kv';
import { Event_EventType, type WatchResponse } from '@kv/proto/watch';
import { checked } from '../calls/call-options.js';
import { KvError } from '../calls/errors.js';
import { RawClient } from '../calls/raw.js';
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

export interface ListThenWatchOptions {
  readonly prevKv?: boolean;
  /** Only puts, or only deletes. */
  readonly only?: 'put' | 'delete';
  /** Also yield batches without events, now and then, that tell how far the watch is. */
  readonly progressNotify?: boolean;
  /** The watch ends with `noLeader` when its member loses the cluster. */
  readonly requireLeader?: boolean;
  /**
   * When the history that the watch needs is gone, after a compaction or a restore: `throw` ends it with `compacted`; `relist` yields all pairs as they are now (a batch of
   * type `list`) and goes on from there. Default: `throw` for `watch`, `relist` for `listThenWatch`.
   */
  readonly onCompacted?: 'throw' | 'relist';
  /**
   * Called when the watch has resumed on a new stream, and awaited before further batches; what it throws ends the watch. A restored store that has
   * already passed the revision of the watch looks like any other, so this is the place to compare what was read with the store.
   */
  readonly onResumed?: () => void | Promise<void>;
  readonly signal?: AbortSignal;
}

export interface WatchOptions extends ListThenWatchOptions {
  /** First revision of interest; default: what comes after the watch was created. */
  readonly startRevision?: number;
  /**
   * Resumes after a revision that the caller has seen, such as that of a read or of the last batch. It is `startRevision - 1`, except that the watch
   * ends with `compacted` if the store has been restored to an older revision, whereas `startRevision` waits for a future revision.
   */
  readonly afterRevision?: number;
}

export interface WatchEvent<Value = Uint8Array> {
  readonly type: 'put' | 'delete';
  /** Whether the put made a new key. */
  readonly isCreate: boolean;
  /** Of a deleted key: the key and the revision of the deletion. */
  readonly kv: KeyValue<Value>;
  readonly prevKv: KeyValue<Value> | undefined;
}

/** Whole revisions: no revision is spread over two batches. */
export interface WatchBatch<Value = Uint8Array> {
  readonly type: 'events';
  /** Everything up to here has been yielded. */
  readonly revision: number;
  /** In order. None: the batch only tells how far the watch is. */
  readonly events: readonly WatchEvent<Value>[];
}

/** All pairs at a revision: what was known before is to be forgotten. */
export interface ListBatch<Value = Uint8Array> {
  readonly type: 'list';
  readonly revision: number;
  readonly kvs: readonly KeyValue<Value>[];
}

interface Start {
  /** Whether the pairs are to be read first. */
  readonly list: boolean;
  readonly onCompacted: 'throw' | 'relist';
}

/** Why `next` ends when the watch was closed by `close`. */
class WatchClosed extends Error {
  override readonly name: string = 'WatchClosed';
}

/**
 * A running watch. It begins when it is made: what this client writes afterwards it will see. What the reader does not take the server keeps:
 * nothing is read ahead but some 256 KiB and what the transport's window holds. When the client closes, a loop over the watch is over, and a `next` that
 * was called by hand rejects with `closed`.
 */
export class Watch<Batch>
  implements AsyncIterableIterator<Batch, void, undefined>, AsyncDisposable
{
  readonly #batches: AsyncGenerator<Batch, void, undefined>;
  readonly #stop: AbortController;
  readonly #source: WatchSource<unknown>;
  readonly #raw: RawClient;
  /** Asked for before a reader came. */
  #early: Promise<IteratorResult<Batch, void>> | undefined;
  #isOver = false;
  /** Whether closing the client ends it in peace: not one that was made afterwards. */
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

  /** The next batch. Calls may overlap; they are answered in order. */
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
   * Resolves when the server has made the watch (or answered the first list), with the revision at which it begins: every later change will be yielded. Rejects
   * with what ended the watch before, or at the limits; the watch goes on then. Without `timeoutMs`, the only limit is the client's
   * `firstConnectionTimeoutMs`, which applies while it has never been connected.
   */
  async created(limits: WaitLimits = {}): Promise<number> {
    const { signal, timeoutMs = Infinity } = checked(limits, 'wait');
    const what = (): Unfulfilled => ({ what: 'the watch was not created', ...this.#raw.problem });
    const scope = new WaitScope(this.#raw.clock, timeoutMs, what, signal);
    try {
      const created = unlessAborted(this.#source.created, scope.signal);
      return await (limits.timeoutMs === undefined
        ? RawClient.unlessUnreachable(this.#raw, created)
        : created);
    } finally {
      scope[Symbol.dispose]();
    }
  }

  /** Asks the server to tell how far the watch is: a batch without events follows, if the watch is up to date. */
  requestProgress(): void {
    this.#source.requestProgress();
  }

  /** Ends the watch at the server; a `next` under way ends with `done`. Idempotent. */
  async close(): Promise<void> {
    this.#stop.abort(new WatchClosed('the watch is closed'));
    this.#early = undefined;
    this.#end();
    await this.#batches.return();
  }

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

/** Where batches come from: lists and events in turn. */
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
    this.created.catch(() => undefined); // Who never asked need not hear.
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
    // Again when it was compacted while it was read, or the connections are down: a watch would wait, too.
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
      ...(onResumed === undefined ? {} : { onResumed }),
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
    // The header of events may be ahead of them; that of progress is not.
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
