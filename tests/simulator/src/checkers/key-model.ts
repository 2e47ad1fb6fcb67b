/**
 * A naive model of the key-value store. It keeps every version of every key forever, and searches them linearly. It is
 * simple enough to verify by reading, and shares no code with `@kv/mvcc`.
 */
import type { Event, RangeResponse } from '@kv/proto';
import { DeleteRangeResponse, KeyValue, type RangeRequest } from '@kv/proto';

export interface Version {
  readonly revision: number;
  /** The key-value pair that this revision wrote, or undefined if it deleted the key. */
  readonly kv: KeyValue | undefined;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

export function keyText(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
}

function keyBytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}

/**
 * Returns whether a key is in a range as a request gives it. An empty `end` selects only `start`, and a zero byte
 * selects all keys from `start` on.
 */
export function inRange(key: string, start: string, end: string): boolean {
  if (end === '') return key === start;
  return key >= start && (end === '\0' || key < end);
}

export class KeyModel {
  /**
   * The versions of each key, in ascending order of revision. A Txn that writes a key more than once creates several
   * with the same revision.
   */
  readonly #versions = new Map<string, Version[]>();
  /** All keys that have ever existed, in byte order. */
  #keys: string[] = [];

  /** Returns a key's pair at the given revision, or undefined if the key did not exist then. */
  get(key: string, revision: number): KeyValue | undefined {
    return this.#versions.get(key)?.findLast((version) => version.revision <= revision)?.kv;
  }

  /** Returns the pairs in a range at the given revision, in byte order of their keys. */
  list(start: string, end: string, revision: number): KeyValue[] {
    const found: KeyValue[] = [];
    for (const key of this.#keys) {
      const kv = inRange(key, start, end) ? this.get(key, revision) : undefined;
      if (kv !== undefined) found.push(kv);
    }
    return found;
  }

  put(key: string, value: Uint8Array, lease: bigint, revision: number): Event {
    const previous = this.get(key, revision);
    const kv: KeyValue = {
      key: keyBytes(key),
      createRevision: previous?.createRevision ?? BigInt(revision),
      modRevision: BigInt(revision),
      version: (previous?.version ?? 0n) + 1n,
      value,
      lease,
    };
    this.#add(key, { revision, kv });
    return { type: 0, kv, prevKv: previous };
  }

  /** Deletes a key and returns the watch event, or undefined if the key does not exist. */
  delete(key: string, revision: number): Event | undefined {
    const previous = this.get(key, revision);
    if (previous === undefined) return undefined;
    this.#add(key, { revision, kv: undefined });
    const kv = KeyValue.create({ key: keyBytes(key), modRevision: BigInt(revision) });
    return { type: 1, kv, prevKv: previous };
  }

  /** Returns the expected response to a range request at a revision, without the header. */
  range(request: RangeRequest, revision: number): RangeResponse {
    const found = this.list(keyText(request.key), keyText(request.rangeEnd), revision);
    const count = BigInt(found.length);
    if (request.countOnly) return { header: undefined, kvs: [], more: false, count };
    if (request.sortOrder === 2) found.reverse();
    const limit = Number(request.limit);
    const kvs = limit > 0 ? found.slice(0, limit) : found;
    return {
      header: undefined,
      // etcd serves `keys_only` from its index, which does not store leases.
      kvs: request.keysOnly ? kvs.map((kv) => ({ ...kv, value: NO_BYTES, lease: 0n })) : kvs,
      more: kvs.length < found.length,
      count,
    };
  }

  /**
   * Returns the expected response to a deletion that finds no keys, or undefined if the range has keys at that
   * revision.
   */
  emptyDeletion(start: string, end: string, revision: number): DeleteRangeResponse | undefined {
    return this.list(start, end, revision).length > 0 ? undefined : DeleteRangeResponse.create();
  }

  #add(key: string, version: Version): void {
    const versions = this.#versions.get(key);
    if (versions !== undefined) {
      versions.push(version);
      return;
    }
    this.#versions.set(key, [version]);
    this.#keys.push(key);
    // This gives byte order, because keys are latin1 strings with one character per byte.
    this.#keys = this.#keys.sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  }
}
