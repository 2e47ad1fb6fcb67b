/**
 * The rows of all buckets, in memory: leases, members, users and the like, which their owners keep in memory as well. The engine holds them so
 * that they are found again.
 */
import type { BackendRow } from '@kv/mvcc';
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
  /** Of keys and values. */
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

  /** Owns `value`. Within a transaction. */
  write(bucket: string, key: string, value: Uint8Array | undefined): void {
    this.#undo.push([bucket, key, this.get(bucket, key)]);
    this.#set(bucket, key, value);
  }

  /** A row as the engine holds it. */
  load(place: string, value: Uint8Array): void {
    this.#set(...splitPlace(place), value);
  }

  /** Keys above `after`, ascending; all, if undefined. */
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

  /** Places of rows that have changed, with what is there now. Between transactions. */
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

/** One bucket. Its order is made when it is asked for, out of the last one and the keys that came since. */
class SortedRows {
  readonly #rows = new Map<string, Uint8Array>();
  /** Ascending; with keys that are gone. */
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
      // Sorting what is in order but for its end takes one pass.
      const kept = this.#order.filter((key) => this.#rows.has(key) && !this.#added.has(key));
      this.#order = [...kept, ...added].sort();
    }
    this.#added = new Set();
    return this.#order;
  }

  #placeAbove(key: string): number {
    let low = 0;
    let high = this.#order.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#order[middle] ?? '') <= key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
