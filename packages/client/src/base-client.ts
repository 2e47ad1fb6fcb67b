/** What the clients for Node and for browsers have in common: keys, transactions, watches, leases and caches. */
import type { Cache, CacheOptions } from './cache/cache.js';
import { cacheOf } from './cache/open.js';
import type { KeySelector } from './data/data.js';
import type { KvClient } from './kv/kv.js';
import { LeaseClient } from './lease/lease.js';
import type { Range, RangeOptions } from './operations/range.js';
import { KvError } from './calls/errors.js';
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

export abstract class BaseClient implements AsyncDisposable {
  abstract readonly kv: KvClient;
  readonly lease: LeaseClient;
  /** Any method by its descriptor, with the messages of the wire. */
  readonly raw: RawClient;

  protected constructor(raw: RawClient) {
    // JavaScript does not know that this is protected.
    if (!(raw instanceof RawClient)) {
      const message = 'a client is made by `await Client.open(options)`, not by `new Client`';
      throw new KvError('config', message, { outcome: 'definite' });
    }
    this.raw = raw;
    this.lease = new LeaseClient(raw);
    raw.firstContact.onMissing = (text) => {
      platform.warn(text);
    };
    RawClient.warnEarly(raw);
  }

  /** Where the client looks for the cluster. */
  get endpoints(): readonly string[] {
    return this.raw.endpoints;
  }

  /** See `KvClient.range`. */
  range(keys: KeySelector, options: RangeOptions = {}): Range {
    return this.kv.range(keys, options);
  }

  /** See `KvClient.txn`. */
  get txn(): Txn {
    return this.kv.txn;
  }

  /** See `KvClient.watch`. */
  watch(
    keys: KeySelector,
    options: WatchOptions & { readonly onCompacted: 'relist' },
  ): Watch<WatchBatch | ListBatch>;
  watch(keys: KeySelector, options?: WatchOptions): Watch<WatchBatch>;
  watch(keys: KeySelector, options: WatchOptions = {}): Watch<WatchBatch | ListBatch> {
    return this.kv.watch(keys, options);
  }

  /** See `KvClient.listThenWatch`. */
  listThenWatch(
    keys: KeySelector,
    options: ListThenWatchOptions = {},
  ): Watch<WatchBatch | ListBatch> {
    return this.kv.listThenWatch(keys, options);
  }

  /**
   * The keys of a selector in memory, equal to the store: filled from now on, and `ready` when it is. Close it, or declare it with `await
   * using`.
   */
  cache(keys: KeySelector, options: CacheOptions = {}): Cache {
    return cacheOf(this, keys, options);
  }

  /** Rejects calls in flight with `closed`; afterwards nothing of the client keeps the process alive. Idempotent. */
  async close(): Promise<void> {
    await this.raw.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
