/** What the clients for Node and for browsers have in common: keys, transactions, watches, leases and caches. */
import type { Cache, CacheOptions } from './cache/cache.js';
import { cacheOf } from './cache/open.js';
import type { KeySelector } from './data/data.js';
import type { KvClient } from './kv/kv.js';
import { LeaseClient } from './lease/lease.js';
import type { Range, RangeOptions } from './operations/range.js';
import { KvError } from './calls/errors.js';
import type { Freshness } from './calls/freshness.js';
import { RawClient } from './calls/raw.js';
import type { Txn } from './kv/txn.js';
import type {
  ListBatch,
  ListThenWatchOptions,
  Watch,
  WatchBatch,
  WatchOptions,
} from './watch/watch.js';
import { platform } from './calls/platform.js';

/** The methods that the clients for Node and for browsers share. */
export abstract class BaseClient implements AsyncDisposable {
  /** Reads and writes keys. Values are bytes; use `withCodec` for other types. */
  abstract readonly kv: KvClient;
  /** Grants, renews and revokes leases. */
  readonly lease: LeaseClient;
  /** Calls any method of the API by its descriptor, with protobuf messages as request and response. */
  readonly raw: RawClient;

  protected constructor(raw: RawClient) {
    // JavaScript callers can call the constructor although it is protected.
    if (!(raw instanceof RawClient)) {
      const message = 'a client is made by `await Client.open(options)`, not by `new Client`';
      throw new KvError('config', message, { outcome: 'definite' });
    }
    this.raw = raw;
    this.lease = new LeaseClient(raw);
    raw.firstContact.onMissing = (text) => {
      platform.warn(text);
    };
    raw.warnEarly();
  }

  /** The endpoints that the client currently uses. */
  get endpoints(): readonly string[] {
    return this.raw.endpoints;
  }

  /**
   * Whether the client reaches a member that is up to date, and since when it does not. A loss shows within 10 s. From the first time that you
   * read this, the client checks every 5 s, which does not keep the process alive.
   *
   * @example
   * ```ts
   * const status = client.freshness.isCurrent ? 200 : 503;
   * ```
   */
  get freshness(): Freshness {
    return this.raw.freshness;
  }

  /**
   * Calls `listener` whenever `freshness` changes, and returns a function that removes the listener. An error that the listener throws becomes
   * an uncaught exception.
   */
  onFreshness(listener: (freshness: Freshness) => void): () => void {
    return this.raw.onFreshness(listener);
  }

  /** Iterates over a range of keys at one revision, in pages of bounded size. See `KvClient.range`. */
  range(keys: KeySelector, options: RangeOptions = {}): Range {
    return this.kv.range(keys, options);
  }

  /** An empty transaction to build on: `client.txn.if(...).then(...).else(...).commit()`. See `KvClient.txn`. */
  get txn(): Txn {
    return this.kv.txn;
  }

  /**
   * Watches keys for changes, and lists them again if the history that the watch needs is gone. See `KvClient.watch`.
   */
  watch(
    keys: KeySelector,
    options: WatchOptions & { readonly onCompacted: 'relist' },
  ): Watch<WatchBatch | ListBatch>;
  /** Watches keys for changes, and resumes after a lost connection. See `KvClient.watch`. */
  watch(keys: KeySelector, options?: WatchOptions): Watch<WatchBatch>;
  watch(keys: KeySelector, options: WatchOptions = {}): Watch<WatchBatch | ListBatch> {
    return this.kv.watch(keys, options);
  }

  /** Yields the current key-value pairs, and then every later change. See `KvClient.listThenWatch`. */
  listThenWatch(
    keys: KeySelector,
    options: ListThenWatchOptions = {},
  ): Watch<WatchBatch | ListBatch> {
    return this.kv.listThenWatch(keys, options);
  }

  /**
   * Creates an in-memory copy of the selected keys, which a watch keeps up to date. The cache starts to load at once;
   * await its `ready` before you read it. Close it, or declare it with `await using`.
   *
   * @example
   * ```ts
   * await using cache = client.cache(prefix('config/'));
   * await cache.ready;
   * console.log(cache.get('config/mode')?.text());
   * ```
   */
  cache(keys: KeySelector, options: CacheOptions = {}): Cache {
    return cacheOf(this, keys, options);
  }

  /**
   * Closes the client. Requests in flight reject with `closed`, and the leases of open sessions are revoked, which
   * takes at most a second. Afterwards the client no longer keeps the process alive. It is safe to call this again.
   */
  async close(): Promise<void> {
    await this.raw.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
