/**
 * The contents of a cache: the key-value pairs of a range at one revision, in byte order and within size limits. This
 * file does no I/O; `cache.ts` passes it the listings and events.
 *
 * The keys are sorted only when a caller asks for their order, so a change costs the same however many there are. `revision` decreases only when a restored store is
 * listed. After a method has thrown, the contents must not be used.
 */
import { isSameBytes, latin1 } from '../calls/bytes.js';
import { KvError } from '../calls/errors.js';
import type { KeyValue } from '../data/key-value.js';
import type { WatchEvent } from '../watch/watch.js';

/** The estimated size of the objects that hold a pair, in addition to its key and value. */
const OVERHEAD_BYTES = 200;

export interface ContentLimits {
  readonly keysMax: number;
  readonly bytesMax: number;
}

/** The change of one key. `before` is undefined for a new key, and `after` for a deleted one. */
export interface KeyChange<Value = Uint8Array> {
  readonly key: Uint8Array;
  readonly before: KeyValue<Value> | undefined;
  readonly after: KeyValue<Value> | undefined;
}

export class Contents<Value> {
  readonly #limits: ContentLimits;
  readonly #name: string;
  #kvs = new Map<string, KeyValue<Value>>();
  /** The keys at the last listing or sort, some of which may be gone, and those that were created since. */
  #keys: string[] = [];
  readonly #created = new Set<string>();
  #bytes = 0;
  #revision = 0;
  #sorted: readonly KeyValue<Value>[] | undefined;

  /** `name` describes the cached range in error messages. */
  constructor(name: string, limits: ContentLimits) {
    this.#name = name;
    this.#limits = limits;
  }

  get revision(): number {
    return this.#revision;
  }

  get size(): number {
    return this.#kvs.size;
  }

  /** A pair with the highest mod revision. */
  newest(): KeyValue<Value> | undefined {
    let newest: KeyValue<Value> | undefined;
    for (const kv of this.#kvs.values())
      if (kv.modRevision > (newest?.modRevision ?? 0)) newest = kv;
    return newest;
  }

  find(key: Uint8Array): KeyValue<Value> | undefined {
    return this.#kvs.get(latin1(key));
  }

  /** Returns all pairs in byte order. Later changes do not affect the array. */
  all(): readonly KeyValue<Value>[] {
    if (this.#sorted !== undefined) return this.#sorted;
    const kept = this.#keys.filter((key) => this.#kvs.has(key) && !this.#created.has(key));
    // The sort is linear for the part that is in order already.
    this.#keys = [...kept, ...this.#created].sort();
    this.#created.clear();
    this.#sorted = Object.freeze(this.#keys.flatMap((key) => this.#kvs.get(key) ?? []));
    return this.#sorted;
  }

  /** Replaces the contents with a complete listing of the range, and returns the differences. Throws `limit`. */
  replace(revision: number, listed: readonly KeyValue<Value>[]): readonly KeyChange<Value>[] {
    const kvs = new Map<string, KeyValue<Value>>();
    const changes: KeyChange<Value>[] = [];
    let bytes = 0;
    for (const kv of listed) {
      const key = latin1(kv.key);
      const before = this.#kvs.get(key);
      // An unchanged pair keeps its object identity.
      const after = before !== undefined && isSamePair(before, kv) ? before : kv;
      if (after !== before) changes.push({ key: after.key, before, after });
      bytes += sizeOf(after);
      kvs.set(key, after);
    }
    this.#check(kvs.size, bytes);
    for (const [key, before] of this.#kvs) {
      if (!kvs.has(key)) changes.push({ key: before.key, before, after: undefined });
    }
    this.#kvs = kvs;
    this.#keys = [...kvs.keys()];
    this.#created.clear();
    this.#bytes = bytes;
    this.#revision = revision;
    this.#sorted = undefined;
    return changes;
  }

  /**
   * Applies the events of complete revisions up to `revision`, skipping those that the contents already include. Throws
   * `limit`.
   */
  apply(revision: number, events: readonly WatchEvent<Value>[]): readonly KeyChange<Value>[] {
    const kvs = this.#kvs;
    const changes: KeyChange<Value>[] = [];
    for (const { type, kv } of events) {
      if (kv.modRevision <= this.#revision) continue;
      const key = latin1(kv.key);
      const before = kvs.get(key);
      const after = type === 'put' ? kv : undefined;
      this.#bytes += (after === undefined ? 0 : sizeOf(after)) - (before ? sizeOf(before) : 0);
      if (after === undefined) {
        kvs.delete(key);
        this.#created.delete(key);
      } else {
        kvs.set(key, after);
        if (before === undefined) this.#created.add(key);
      }
      if (after !== before) changes.push({ key: (after ?? before ?? kv).key, before, after });
    }
    this.#revision = Math.max(this.#revision, revision);
    if (changes.length > 0) this.#sorted = undefined;
    this.#check(kvs.size, this.#bytes);
    return changes;
  }

  #check(keys: number, bytes: number): void {
    const { keysMax, bytesMax } = this.#limits;
    if (keys > keysMax) throw this.#full(`${keys} keys`, `keysMax ${keysMax}`);
    if (bytes > bytesMax) throw this.#full(`${bytes} bytes`, `bytesMax ${bytesMax}`);
  }

  #full(what: string, bound: string): KvError {
    return new KvError('limit', `the cache of ${this.#name} has ${what}, above its ${bound}`, {
      outcome: 'definite',
    });
  }
}

/** Equal revisions are not enough: a restored store gives the same revision to another write. */
export function isSamePair(a: KeyValue<unknown>, b: KeyValue<unknown>): boolean {
  return (
    a.modRevision === b.modRevision &&
    a.createRevision === b.createRevision &&
    a.version === b.version &&
    a.lease === b.lease &&
    isSameBytes(a.bytes, b.bytes)
  );
}

function sizeOf({ key, bytes }: KeyValue<unknown>): number {
  return OVERHEAD_BYTES + 2 * key.length + bytes.length;
}
