/** The port through which a cache reads the store, and its implementation over the client. */
import { concat, rangeOf, type KeySelector } from '../data/data.js';
import type { KeyValue } from '../data/key-value.js';
import type { KvClient } from '../kv/kv.js';
import { KvError } from '../calls/errors.js';
import { patiently, type Ambient } from '../calls/wait.js';
import type { WatchBatch } from '../watch/watch.js';
import { isSamePair } from './contents.js';

export interface Listing<Value> {
  readonly revision: number;
  /** In byte order. */
  readonly kvs: readonly KeyValue<Value>[];
}

/** Enough of the contents of a cache to tell whether they belong to the store's history. */
export interface Summary<Value> {
  readonly revision: number;
  readonly size: number;
  /** A pair with the highest mod revision; undefined for an empty range. */
  readonly newest: KeyValue<Value> | undefined;
}

export interface ChangeFeed<Value> extends AsyncIterable<WatchBatch<Value>> {
  /** Requests a batch that reports the feed's current revision. The server may not respond. */
  requestProgress(): void;
}

/** Every method rejects with the signal's reason when it aborts. */
export interface CacheSource<Value> {
  readonly ambient: Ambient;
  /** Lists all pairs at one revision. It may stop once it has more than `keysMax` pairs. */
  list(keysMax: number, signal: AbortSignal): Promise<Listing<Value>>;
  /**
   * Yields the changes from `startRevision` on, in order and in complete revisions. `onResumed` is awaited after each
   * lost stream, and an error that it throws ends the feed.
   */
  watch(
    startRevision: number,
    signal: AbortSignal,
    onResumed?: () => Promise<void>,
  ): ChangeFeed<Value>;
  /**
   * Returns whether the range matched the summary at its revision. It also returns false if that revision can no longer
   * be read.
   */
  matches?(summary: Summary<Value>, signal: AbortSignal): Promise<boolean>;
  /** Returns the current revision by a linearizable read, so it includes every write that was acknowledged before. */
  latestRevision(signal: AbortSignal): Promise<number>;
}

/** Returns the source for the selected keys. */
export function cacheSource<Value, Input>(
  kv: KvClient<Value, Input>,
  keys: KeySelector,
): CacheSource<Value> {
  const { ambient } = kv;
  return {
    ambient,
    list: async (keysMax, signal) => {
      const kvs: KeyValue<Value>[] = [];
      let revision = 0;
      for await (const page of kv.range(keys, { signal }).pages()) {
        revision = page.revision;
        for (const each of page.kvs) kvs.push(each);
        if (kvs.length > keysMax) break;
      }
      return { revision, kvs };
    },
    watch: (startRevision, signal, onResumed = () => Promise.resolve()) =>
      kv.watch(keys, {
        afterRevision: startRevision - 1,
        signal,
        progressNotify: true,
        requireLeader: true,
        onResumed,
      }),
    matches: (summary, signal) =>
      patiently(() => matches(kv, keys, summary, signal), signal, ambient),
    latestRevision: async (signal) => {
      // Any key gives the revision. This one is never empty, so a namespace accepts it too.
      const key = concat(rangeOf(keys).key, new Uint8Array([0]));
      const { revision } = await kv.get(key, { signal, keysOnly: true });
      return revision;
    },
  };
}

/**
 * Compares without transferring the range. If the lost history changed the range last, the newest pair or the count differs. If the restored history
 * did, the store has a newer pair or another count.
 */
async function matches<Value, Input>(
  kv: KvClient<Value, Input>,
  keys: KeySelector,
  { revision, size, newest }: Summary<Value>,
  signal: AbortSignal,
): Promise<boolean> {
  const minModRevision = (newest?.modRevision ?? 0) + 1;
  try {
    const newer = await kv.get(keys, {
      signal,
      revision,
      minModRevision,
      keysOnly: true,
      limit: 1,
    });
    if (newer.count !== size || newer.kvs.length > 0) return false;
    if (newest === undefined) return true;
    const stored = await kv.find(newest.key, { signal, revision });
    return stored !== undefined && isSamePair(stored, newest);
  } catch (error) {
    if (error instanceof KvError && ['compacted', 'futureRevision'].includes(error.code))
      return false;
    throw error;
  }
}
