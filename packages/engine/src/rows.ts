/**
 * The rows of all buckets, such as leases, members and users. All of them are held in memory, as their owners also do.
 * The engine only persists them.
 */
import type { BackendRow } from '@kv/mvcc';
import { partitionPoint } from '@kv/wire';
import { bytesOf, textOf } from './keys.js';

const SEPARATOR = '\0';

/** Where a row is: its bucket and its key, one character for each byte. */
export function rowPlace(bucket: string, key: string): string {
  return `${bucket}${SEPARATOR}${key}`;
}

export function splitPlace(place: string): readonly [bucket: string, key: string] {
  const at = place.indexOf(SEPARATOR);
  return [place.slice(0, at), place.slice(at + 1)];
}

export class Rows {
  /** The total size of all keys and values. */
  bytes = 0;
  readonly #buckets = new Map<string, SortedRows>();
  /** Places that have changed since they were last taken. */
  #changed = new Set<string>();
  #undo: (readonly [bucket: string, key: string, value: Uint8Array | undefined])[] = [];

  commit(): void {
    for (const [bucket, key] of this.#undo) this.#changed.add(rowPlace(bucket, key));
    this.#undo = [];
  }

  rollback(): void {
    for (const [bucket, key, value] of this.#undo.reverse()) this.#set(bucket, key, value);
    this.#undo = [];
  }

  get(bucket: string, key: string): Uint8Array | undefined {
    return this.#buckets.get(bucket)?.get(key);
  }

  /** Takes ownership of `value`. Call it within a transaction. */
  write(bucket: string, key: string, value: Uint8Array | undefined): void {
    this.#undo.push([bucket, key, this.get(bucket, key)]);
    this.#set(bucket, key, value);
  }

  /** Adds a row that was read from the engine. */
  load(place: string, value: Uint8Array): void {
    this.#set(...splitPlace(place), value);
  }

  /** Returns the keys after `after` in ascending order, or from the first key if it is undefined. */
  keys(bucket: string, after: string | undefined, countMax: number): readonly string[] {
    return this.#buckets.get(bucket)?.keys(after, countMax) ?? [];
  }

  /** The last key at or below this one. */
  keyAtOrBelow(bucket: string, key: string): string | undefined {
    return this.#buckets.get(bucket)?.atOrBelow(key);
  }

  scan(bucket: string, after: Uint8Array | undefined, countMax: number): BackendRow[] {
    const keys = this.keys(bucket, after && textOf(after), countMax);
    return keys.map((key) => ({
      key: bytesOf(key),
      value: (this.get(bucket, key) ?? new Uint8Array(0)).slice(),
    }));
  }

  bucketNames(): string[] {
    return [...this.#buckets.keys()].sort();
  }

  /** Yields the places of the changed rows with their current values. Call it between transactions. */
  *takeChanges(): Generator<readonly [place: string, value: Uint8Array | undefined], void> {
    const changed = this.#changed;
    this.#changed = new Set();
    for (const place of changed) {
      yield [place, this.get(...splitPlace(place))];
    }
  }

  #set(bucket: string, key: string, value: Uint8Array | undefined): void {
    const rows = this.#buckets.get(bucket) ?? new SortedRows();
    const old = rows.get(key);
    if (old !== undefined) this.bytes -= key.length + old.length;
    if (value !== undefined) this.bytes += key.length + value.length;
    rows.set(key, value);
    if (rows.size === 0) this.#buckets.delete(bucket);
    else this.#buckets.set(bucket, rows);
  }
}

/** One bucket. Its keys are sorted on demand, by merging the keys that were added into the previous order. */
class SortedRows {
  readonly #rows = new Map<string, Uint8Array>();
  /** The keys in ascending order, which may include deleted ones. */
  #order: string[] = [];
  #added = new Set<string>();

  get size(): number {
    return this.#rows.size;
  }

  get(key: string): Uint8Array | undefined {
    return this.#rows.get(key);
  }

  set(key: string, value: Uint8Array | undefined): void {
    if (value === undefined) this.#rows.delete(key);
    else {
      if (!this.#rows.has(key)) this.#added.add(key);
      this.#rows.set(key, value);
    }
  }

  keys(after: string | undefined, countMax: number): string[] {
    const order = this.#sorted();
    const found: string[] = [];
    let at = after === undefined ? 0 : this.#placeAbove(after);
    for (; at < order.length && found.length < countMax; at++) {
      const key = order[at] ?? '';
      if (this.#rows.has(key)) found.push(key);
    }
    return found;
  }

  atOrBelow(key: string): string | undefined {
    const order = this.#sorted();
    for (let at = this.#placeAbove(key) - 1; at >= 0; at--) {
      const found = order[at] ?? '';
      if (this.#rows.has(found)) return found;
    }
    return undefined;
  }

  #sorted(): readonly string[] {
    const isMostlyGone = this.#order.length > 2 * this.#rows.size;
    if (this.#added.size === 0 && !isMostlyGone) return this.#order;
    const added = [...this.#added].filter((key) => this.#rows.has(key)).sort();
    const isBehind = (added[0] ?? '') > (this.#order.at(-1) ?? '');
    if (isBehind && !isMostlyGone) for (const key of added) this.#order.push(key);
    else {
      // The array is already sorted except for its end, so sorting it takes about one pass.
      const kept = this.#order.filter((key) => this.#rows.has(key) && !this.#added.has(key));
      this.#order = [...kept, ...added].sort();
    }
    this.#added = new Set();
    return this.#order;
  }

  #placeAbove(key: string): number {
    return partitionPoint(this.#order.length, (at) => (this.#order[at] ?? '') <= key);
  }
}
