/**
 * An in-memory copy of a range of keys. The cache lists the range and then watches from the next revision. It lists
 * again when that revision has been compacted, or the store has been restored to an older one.
 *
 * All changes of one revision become visible together. Reads without an `await` between them are therefore consistent:
 * they see the range as it was at `revision`.
 */
import { checkFunction } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import type { Timer } from '../calls/clock.js';
import { withOwnContext } from '../calls/own-context.js';
import { platform } from '../calls/platform.js';
import { bytesOf, revisionToWire, type Bytes } from '../data/data.js';
import { KvError } from '../calls/errors.js';
import { FreshnessTracker, type Freshness } from '../calls/freshness.js';
import type { KeyValue } from '../data/key-value.js';
import { backoff, unlessAborted, WaitScope, type WaitLimits } from '../calls/wait.js';
import { isMistakenSetting, isPassing } from '../calls/troubles.js';
import { isRestored, restoredError } from '../watch/restored.js';
import { Contents, type KeyChange } from './contents.js';
import type { ChangeFeed, CacheSource } from './source.js';

/** The interval between progress requests while a caller waits for a revision. */
const PROGRESS_PAUSE_MS = 100;
/** The default time limit of a wait for a revision. */
const TIMEOUT_MS_DEFAULT = 5_000;

/** Options of `Client.cache`. */
export interface CacheOptions {
  /** The maximum number of keys. Above it, the cache fails with `limit`. Default 1,000,000. */
  readonly keysMax?: number;
  /**
   * The maximum estimated memory of the contents, in bytes. Above it, the cache fails with `limit`. Default 256 MiB.
   */
  readonly bytesMax?: number;
  /** Closes the cache when it aborts. */
  readonly signal?: AbortSignal;
}

/** The difference between two states of a cache, as `Cache.onChange` reports it. */
export interface CacheChange<Value = Uint8Array> {
  /** The cache now matches the store at this revision. */
  readonly revision: number;
  /** The changed keys, in the order of their events. If `listed` is true, the order is unspecified. */
  readonly changes: readonly KeyChange<Value>[];
  /**
   * True if the range was listed, which happens at the start and after a compaction or a restore. Several changes of
   * one key may then appear as one.
   */
  readonly listed: boolean;
}

/**
 * The state of a cache. It is `listing` until the first listing has arrived. `failed` and `closed` are final, and reads
 * then throw.
 */
export type CacheState = 'listing' | 'ready' | 'failed' | 'closed';

interface Waiter {
  readonly revision: number;
  /** Whether a restore ends the wait too, although the revision has not been reached. */
  readonly endsAtRestore?: boolean;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * An in-memory copy of a range of keys, which a watch keeps up to date. Create it with `Client.cache`.
 *
 * Reads are synchronous, and see the range as it was at `revision`. They may lag behind the store; use `waitFor` or
 * `sync` to see a write.
 */
export class Cache<Value = Uint8Array> implements AsyncDisposable, Iterable<KeyValue<Value>> {
  readonly #source: CacheSource<Value>;
  readonly #contents: Contents<Value>;
  readonly #keysMax: number;
  readonly #lifetime = new AbortController();
  readonly #listeners = new Map<unknown, (change: CacheChange<Value>) => void>();
  readonly #waiters = new Set<Waiter>();
  readonly #finished: Promise<void>;
  readonly #freshness: FreshnessTracker;
  /** Aborts the attempt to catch up after an outage of the client. */
  #catchingUp: AbortController | undefined;
  #feed: ChangeFeed<Value> | undefined;
  /** Aborts the current listing and watch. */
  #following: AbortController | undefined;
  /**
   * True from the detection of a restore until the next listing. `revision` then belongs to the lost history, so it
   * must not satisfy any wait.
   */
  #isOutdated = false;
  #progressTimer: Timer | undefined;
  /** The number of callers that need the watch to report its progress. */
  #waitersForProgress = 0;
  #state: CacheState = 'listing';
  #error: unknown;
  /** Resolves when the first listing has arrived. Rejects if the cache fails or closes first. */
  readonly #listed: Promise<void>;
  #ready: Promise<void> | undefined;

  /**
   * @internal Starts to load at once. `name` describes the range in error messages. Programs use `client.cache` or
   * `cacheOf`.
   */
  constructor(source: CacheSource<Value>, name: string, options: CacheOptions = {}) {
    this.#source = source;
    this.#keysMax = bound('keysMax', options.keysMax ?? 1_000_000);
    const bytesMax = bound('bytesMax', options.bytesMax ?? 256 * 1024 * 1024);
    this.#contents = new Contents(name, { keysMax: this.#keysMax, bytesMax });
    this.#listed = new Promise((resolve, reject) => {
      this.#waiters.add({ revision: 0, resolve, reject });
    });
    // A caller that never awaits `ready` gets the error from its next read.
    this.#listed.catch(() => undefined);
    this.#freshness = new FreshnessTracker(source.ambient.clock);
    const unfollow = source.ambient.onFreshness((freshness) => {
      this.#clientChanged(freshness);
    });
    this.#lifetime.signal.addEventListener('abort', unfollow);
    const { signal } = options;
    const stop = (): void => {
      this.#end('closed', signal?.reason);
    };
    signal?.addEventListener('abort', stop, { once: true });
    this.#finished = this.#run().finally(() => {
      signal?.removeEventListener('abort', stop);
    });
    if (signal?.aborted === true) stop();
  }

  /**
   * Resolves when the first listing has arrived, and rejects if the cache fails or closes first. It also rejects if the
   * client has still never been connected after its `firstConnectionTimeoutMs`. The cache then keeps trying, and
   * `ready` can be awaited again.
   */
  get ready(): Promise<void> {
    if (this.#ready === undefined) {
      this.#ready = this.#source.ambient.unlessUnreachable(this.#listed);
      this.#ready.catch(() => {
        this.#ready = undefined;
      });
    }
    return this.#ready;
  }

  /** Whether the cache is still loading, is ready, has failed or was closed. */
  get state(): CacheState {
    return this.#state;
  }

  /**
   * Whether the cache follows the store, and since when it does not. A stale cache stays `ready`, and serves its last contents. A loss shows within
   * 10 s, and the cache is current again once it has caught up.
   */
  get freshness(): Freshness {
    return this.#freshness.value;
  }

  /** Calls `listener` whenever `freshness` changes, and returns a function that removes the listener. Errors are handled as for `onChange`. */
  onFreshness(listener: (freshness: Freshness) => void): () => void {
    return this.#freshness.onChange(listener);
  }

  /**
   * The revision at which the contents match the store, or 0 before the first listing. It decreases after a restore.
   */
  get revision(): number {
    return this.#contents.revision;
  }

  /** The number of keys. Throws as `get` does. */
  get size(): number {
    return this.#read().size;
  }

  /**
   * Returns the key-value pair, or undefined if the key does not exist. The pair belongs to the cache, so do not modify
   * its bytes.
   *
   * @throws `KvError` with the code `notReady` before `ready` has resolved and `closed` after `close`, or the error
   * with which the cache has failed.
   */
  get(key: Bytes): KeyValue<Value> | undefined {
    return this.#read().find(bytesOf('key', key));
  }

  /** Returns whether the key exists. Throws as `get` does. */
  has(key: Bytes): boolean {
    return this.get(key) !== undefined;
  }

  /**
   * Returns all key-value pairs in byte order of their keys. Later changes do not affect the array. Throws as `get`
   * does.
   */
  all(): readonly KeyValue<Value>[] {
    return this.#read().all();
  }

  [Symbol.iterator](): IterableIterator<KeyValue<Value>> {
    return this.all()[Symbol.iterator]();
  }

  /**
   * Calls `listener` synchronously after each change, and returns a function that removes the listener. An error that
   * the listener throws is rethrown from a microtask, so it becomes an uncaught exception.
   */
  onChange(listener: (change: CacheChange<Value>) => void): () => void {
    checkFunction('listener', listener);
    this.#listeners.set(listener, withOwnContext(listener));
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /**
   * Resolves when the cache has reached `revision`. Pass the revision of a write in order to read that write from the
   * cache. `timeoutMs` defaults to 5,000.
   *
   * @throws `KvError` with the code `deadline`, the signal's reason, or the error with which the cache has failed or
   * closed.
   */
  async waitFor(revision: number, limits: WaitLimits = {}): Promise<void> {
    checked(limits, 'wait');
    revisionToWire('revision', revision);
    this.#waitersForProgress += 1;
    this.#askProgress();
    try {
      await this.#reach(
        revision,
        { ...limits, timeoutMs: limits.timeoutMs ?? TIMEOUT_MS_DEFAULT },
        false,
      );
    } finally {
      this.#waitersForProgress -= 1;
    }
  }

  /**
   * Resolves when the cache has passed `revision`, even if none of its keys changed, or when it has listed a restored
   * store. There is no time limit by default. Rejects as `waitFor` does.
   */
  async movedBeyond(revision: number, limits: WaitLimits = {}): Promise<void> {
    revisionToWire('revision', revision);
    await this.#reach(revision + 1, checked(limits, 'wait'), true);
  }

  async #reach(
    revision: number,
    { signal, timeoutMs = Infinity }: WaitLimits,
    endsAtRestore: boolean,
  ): Promise<void> {
    this.#throwIfEnded();
    if (this.#state === 'ready' && !this.#isOutdated && this.revision >= revision) return;
    const { clock } = this.#source.ambient;
    const what = (): string => `the cache, at revision ${this.revision}, did not reach ${revision}`;
    const scope = new WaitScope(clock, timeoutMs, what, signal);
    let waiter: Waiter | undefined;
    const reached = new Promise<void>((resolve, reject) => {
      waiter = { revision, endsAtRestore, resolve, reject };
      this.#waiters.add(waiter);
    });
    try {
      await unlessAborted(reached, scope.signal);
    } finally {
      if (waiter !== undefined) this.#waiters.delete(waiter);
      scope[Symbol.dispose]();
    }
  }

  /**
   * Resolves when the cache contains every write that was acknowledged before this call. The result is a revision that
   * the cache has reached. `timeoutMs` defaults to 5,000. Rejects as `waitFor` does.
   */
  async sync(limits: WaitLimits = {}): Promise<number> {
    this.#throwIfEnded();
    const { timeoutMs = TIMEOUT_MS_DEFAULT } = checked(limits, 'wait');
    const { clock } = this.#source.ambient;
    const what = (): string => 'the cache did not catch up';
    const scope = new WaitScope(clock, timeoutMs, what, limits.signal, this.#lifetime.signal);
    try {
      const before = this.revision;
      const revision = await this.#source.latestRevision(scope.signal);
      // A linearizable read is never behind what was seen before it began, unless the store was restored. The watch may not have noticed that yet.
      if (revision < before && revision < this.revision && !this.#isOutdated) {
        this.#isOutdated = true;
        this.#following?.abort(restoredError(before, revision));
      }
      await this.waitFor(revision, { signal: scope.signal, timeoutMs: Infinity });
      return revision;
    } finally {
      scope[Symbol.dispose]();
    }
  }

  /** Stops the watch. Reads and waits then fail with `closed`. It is safe to call this again. */
  async close(): Promise<void> {
    this.#end('closed', undefined);
    await this.#finished;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #read(): Contents<Value> {
    this.#throwIfEnded();
    if (this.#state === 'ready') return this.#contents;
    throw new KvError('notReady', 'the cache has not been filled yet: await its `ready`', {
      outcome: 'definite',
    });
  }

  #throwIfEnded(): void {
    if (this.#state === 'failed' || this.#state === 'closed') throw this.#error;
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    const isOver = (): boolean => this.#lifetime.signal.aborted;
    for (let failures = 0; !isOver(); failures++) {
      const before = this.revision;
      const following = new AbortController();
      this.#following = following;
      try {
        await backoff(failures, following.signal, this.#source.ambient);
        await this.#follow(following.signal);
      } catch (error) {
        if (isOver()) return;
        this.#freshness.doubt();
        if (isRestored(error)) this.#isOutdated = true;
        const mayBeMended = this.#state === 'ready' && isMistakenSetting(error);
        if (!isPassing(error) && !mayBeMended) {
          this.#end('failed', error);
          return;
        }
      }
      if (this.revision !== before) failures = 0;
    }
  }

  /** Lists the range and then watches it, until an error occurs. */
  async #follow(signal: AbortSignal): Promise<void> {
    const { revision, kvs } = await this.#source.list(this.#keysMax, signal);
    signal.throwIfAborted();
    const wasRestored = this.#isOutdated || revision < this.revision;
    const changes = this.#contents.replace(revision, kvs);
    this.#isOutdated = false;
    this.#changed(changes, true, wasRestored);
    this.#freshness.confirm();
    this.#feed = this.#source.watch(revision + 1, signal, () => this.#verify(signal));
    try {
      if (this.#waitersForProgress > 0) this.#feed.requestProgress();
      for await (const batch of this.#feed) {
        signal.throwIfAborted();
        const last = batch.events.at(-1);
        // A member that is catching up sends old events with its newest revision in the header. Only the events show
        // how far the watch has got.
        const reached = last === undefined ? batch.revision : last.kv.modRevision;
        this.#changed(this.#contents.apply(reached, batch.events), false, false);
      }
    } finally {
      this.#feed = undefined;
    }
  }

  #clientChanged({ staleSince }: Freshness): void {
    this.#catchingUp?.abort();
    if (staleSince !== undefined) this.#freshness.lose(staleSince);
    else if (this.#state === 'ready' && !this.freshness.isCurrent) void this.#catchUp();
  }

  /** The store can be reached again, but the watch may not have delivered what it has missed. Never rejects. */
  async #catchUp(): Promise<void> {
    const { signal } = (this.#catchingUp = new AbortController());
    try {
      await this.sync({ signal });
      if (!signal.aborted) this.#freshness.confirm();
    } catch (error) {
      // Some servers never report the progress of a watch. A new listing needs no such report.
      if (signal.aborted || this.freshness.isCurrent || this.#feed === undefined) return;
      const message = 'the cache did not catch up';
      this.#following?.abort(
        new KvError('deadline', message, { outcome: 'definite', cause: error }),
      );
    }
  }

  /**
   * Runs after a lost stream. The store may have been restored and have passed the cache's revision again, which the
   * watch cannot detect.
   */
  async #verify(signal: AbortSignal): Promise<void> {
    const { revision, size } = this.#contents;
    const summary = { revision, size, newest: this.#contents.newest() };
    if ((await this.#source.matches?.(summary, signal)) !== false) return;
    this.#isOutdated = true;
    throw new KvError('compacted', `the store no longer has the contents of revision ${revision}`, {
      outcome: 'definite',
    });
  }

  #changed(changes: readonly KeyChange<Value>[], listed: boolean, wasRestored: boolean): void {
    if (this.#state === 'listing') this.#state = 'ready';
    const { revision } = this.#contents;
    for (const waiter of this.#waiters) {
      if (waiter.revision > revision && !(wasRestored && waiter.endsAtRestore === true)) continue;
      this.#waiters.delete(waiter);
      waiter.resolve();
    }
    if (changes.length === 0) return;
    for (const listener of [...this.#listeners.values()]) {
      try {
        listener({ revision, changes, listed });
      } catch (error) {
        platform.clock.soon(() => {
          throw error;
        });
      }
    }
  }

  /** A watch without events reports its revision only on request. This repeats the request while any caller waits. */
  #askProgress(): void {
    this.#feed?.requestProgress();
    const { clock } = this.#source.ambient;
    this.#progressTimer ??= clock.after(PROGRESS_PAUSE_MS, () => {
      this.#progressTimer = undefined;
      if (this.#waitersForProgress > 0) this.#askProgress();
    });
  }

  #end(state: 'failed' | 'closed', cause: unknown): void {
    if (this.#state === 'failed' || this.#state === 'closed') return;
    this.#state = state;
    this.#error =
      state === 'failed'
        ? cause
        : new KvError('closed', 'the cache is closed', {
            outcome: 'definite',
            cause,
            remedy: 'Open a new cache.',
          });
    for (const waiter of this.#waiters) waiter.reject(this.#error);
    this.#waiters.clear();
    this.#progressTimer?.cancel();
    this.#lifetime.abort(this.#error);
    this.#following?.abort(this.#error);
    this.#listeners.clear();
    this.#freshness.close();
  }
}

function bound(name: string, value: number): number {
  if (value > 0) return value;
  throw new TypeError(`${name} must be above 0, is ${value}`);
}
