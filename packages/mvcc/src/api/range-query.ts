/**
 * The semantics of etcd's RangeRequest: count, filter, sort and limit, in this order, including two quirks of etcd that
 * `RangeTask` describes. The code is pure and independent of the wire format. It reads the store only through {@link
 * RangeSource}.
 */
import { checkChoice, checkObject, checkWhole, compareBytes } from '@kv/wire';
import { encodeKeyOnly, borrowValue } from '../codec/record.js';
import type { KeyRange, Revision, StoredKeyValue } from '../model.js';
import type { SlicedTask } from './options.js';

export type SortOrder = 'none' | 'ascend' | 'descend';
export type SortTarget = 'key' | 'version' | 'create' | 'mod' | 'value';

/** A decoded and validated RangeRequest. The four revision filters are inclusive bounds, and 0 disables a filter. */
export interface RangeQuery {
  readonly range: KeyRange;
  /** The most pairs to return. 0 or a negative number means no limit. */
  readonly limit: number;
  readonly sortOrder: SortOrder;
  readonly sortTarget: SortTarget;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

/** The contents of a RangeResponse, without its header. */
export interface RangeQueryResult {
  readonly kvs: readonly StoredKeyValue[];
  /** The number of keys in the range at the read revision, before filters and limit are applied. */
  readonly count: number;
  /** Whether `limit` cut the result short. */
  readonly more: boolean;
}

/** Iterates over key-value pairs in key order. The iteration can span several event-loop iterations. */
export interface RangeCursor {
  /**
   * Returns the next pairs in key order: at most `keysMax`, and no more than can be read without blocking the event
   * loop for long. The result can be empty before the end is reached. The caller owns the array.
   */
  next(keysMax: number): StoredKeyValue[];
  /** Whether the cursor has reached the end of its range. */
  readonly done: boolean;
  /**
   * Releases the cursor's pin on its revision, which holds back compaction until the cursor is finished. Idempotent.
   */
  close(): void;
}

/** The part of a read view that a range query needs. */
export interface RangeSource {
  readonly revision: Revision;
  /** Counts the keys that exist in the range. */
  count(range: KeyRange): number;
  /**
   * Opens a cursor over the range. With `keysOnly`, the pairs have neither value nor lease, which saves reading the
   * values.
   */
  cursor(range: KeyRange, options: { readonly keysOnly: boolean }): RangeCursor;
}

/** The most pairs that one step asks its cursor for. The cursor may return fewer. */
const STEP_KEYS_MAX = 10_000;
/**
 * With a limit, a query collects up to twice the limit plus this many pairs before it sorts them and drops the excess.
 */
const SURPLUS_PAIRS_MAX = 10_000;

/** Whether the query has any of the four revision filters. */
export function hasFilter(query: RangeQuery): boolean {
  return (
    query.minModRevision !== 0 ||
    query.maxModRevision !== 0 ||
    query.minCreateRevision !== 0 ||
    query.maxCreateRevision !== 0
  );
}

/** Whether the pair passes the query's revision filters. Each bound is inclusive, and 0 disables it. */
function passes(query: RangeQuery, kv: StoredKeyValue): boolean {
  const { maxModRevision, minModRevision, maxCreateRevision, minCreateRevision } = query;
  return (
    (maxModRevision === 0 || kv.modRevision <= maxModRevision) &&
    (minModRevision === 0 || kv.modRevision >= minModRevision) &&
    (maxCreateRevision === 0 || kv.createRevision <= maxCreateRevision) &&
    (minCreateRevision === 0 || kv.createRevision >= minCreateRevision)
  );
}

function compareKeys(a: StoredKeyValue, b: StoredKeyValue): number {
  if (a.key === b.key) return 0;
  return a.key < b.key ? -1 : 1;
}

function comparator(target: SortTarget): (a: StoredKeyValue, b: StoredKeyValue) => number {
  switch (target) {
    case 'key':
      return compareKeys;
    case 'version':
      return (a, b) => a.version - b.version;
    case 'create':
      return (a, b) => a.createRevision - b.createRevision;
    case 'mod':
      return (a, b) => a.modRevision - b.modRevision;
    case 'value':
      return (a, b) => compareBytes(borrowValue(a), borrowValue(b));
  }
}

/** Sorts the pairs in place. Pairs that compare equal stay in ascending key order, even in a descending sort. */
function sortPairs(query: RangeQuery, kvs: StoredKeyValue[]): void {
  if (query.sortTarget === 'key' && query.sortOrder !== 'descend') return;
  const compare = comparator(query.sortTarget);
  if (query.sortOrder === 'descend') kvs.sort((a, b) => compare(b, a));
  else kvs.sort(compare);
}

/**
 * Runs a RangeRequest of any size in steps. It reproduces two quirks of etcd:
 * - With sort order `none` and no filter, only the first `limit + 1` pairs in key order are fetched, whatever the sort
 * target.
 * - With `keysOnly`, the lease is reported as 0 unless the sort target is `value`.
 *
 * Pairs are filtered as they arrive, and those that the limit will cut off after sorting are dropped periodically.
 * Memory is therefore bounded by the size of the response, not of the range.
 */
export class RangeTask implements SlicedTask<RangeQueryResult> {
  readonly #query: RangeQuery;
  #kvs: StoredKeyValue[] = [];
  readonly #fetchMax: number;
  readonly #filtered: boolean;
  readonly #cursor: RangeCursor | undefined;
  readonly #count: number;
  /**
   * Whether the collected pairs go into the response as they are: no sort precedes the limit, and no pair has its value
   * removed.
   */
  readonly #keepsAll: boolean;
  #bytes = 0;

  constructor(source: RangeSource, query: RangeQuery) {
    this.#query = query;
    this.#filtered = hasFilter(query);
    this.#count = source.count(query.range);
    // A result in ascending key order can stop at the limit. etcd also stops early for sort order `none`, although that
    // gives the wrong pairs for another sort target, and we do the same.
    const staysInOrder = query.sortTarget === 'key' && query.sortOrder !== 'descend';
    const cutsEarly = staysInOrder || (query.sortOrder === 'none' && !this.#filtered);
    this.#keepsAll = (query.limit <= 0 || cutsEarly) && readsKeysOnly(query) === query.keysOnly;
    this.#fetchMax = query.limit > 0 && cutsEarly ? query.limit + 1 : Infinity;
    this.#cursor =
      query.countOnly || this.#count === 0
        ? undefined
        : source.cursor(query.range, { keysOnly: readsKeysOnly(query) });
  }

  step(): RangeQueryResult | undefined {
    const cursor = this.#cursor;
    const query = this.#query;
    if (cursor === undefined) return { kvs: [], count: this.#count, more: false };
    // With a filter, it is unknown how many pairs must be read. Without one, read exactly the number still missing.
    const wanted = this.#filtered ? STEP_KEYS_MAX : this.#fetchMax - this.#kvs.length;
    const pairs = cursor.next(Math.min(wanted, STEP_KEYS_MAX));
    this.#keep(this.#filtered ? pairs.filter((kv) => passes(query, kv)) : pairs);
    this.#dropExcess();
    if (!cursor.done && this.#kvs.length < this.#fetchMax) return undefined;
    cursor.close();
    return this.#finish();
  }

  /**
   * A lower bound on the size of the response's pairs, so that an oversized response can be refused before the whole
   * range is read.
   */
  get answerBytesMin(): number {
    return this.#keepsAll ? this.#bytes : 0;
  }

  /** The number of pairs currently held, for tests of the memory bound. */
  get pairsHeld(): number {
    return this.#kvs.length;
  }

  close(): void {
    this.#cursor?.close();
  }

  /**
   * Adds these key-value pairs to the result, up to the number that the query has to fetch. It takes ownership of the
   * array.
   */
  #keep(pairs: StoredKeyValue[]): void {
    const missing = this.#fetchMax - this.#kvs.length;
    if (pairs.length > missing) pairs.length = missing;
    for (const kv of pairs) this.#bytes += kv.encoded.length;
    if (this.#kvs.length === 0) this.#kvs = pairs;
    else for (const kv of pairs) this.#kvs.push(kv);
  }

  /**
   * Once many pairs have accumulated, sorts them and drops those that can no longer be in the response. One pair beyond
   * the limit stays, to show that `more` must be set. Ties remain correct: an equal pair that arrives later has a
   * greater key, so it belongs behind the kept ones, where the stable sort leaves it.
   */
  #dropExcess(): void {
    const kvs = this.#kvs;
    const query = this.#query;
    if (query.limit <= 0 || kvs.length <= 2 * query.limit + SURPLUS_PAIRS_MAX) return;
    sortPairs(query, kvs);
    kvs.length = query.limit + 1;
  }

  #finish(): RangeQueryResult {
    const kvs = this.#kvs;
    const query = this.#query;
    sortPairs(query, kvs);
    const more = query.limit > 0 && kvs.length > query.limit;
    if (more) kvs.length = query.limit;
    return { kvs: withoutSortValues(query, kvs), count: this.#count, more };
  }
}

/**
 * Whether the query can be served without reading values. A sort by value needs them even if the client asked only for
 * keys.
 */
export function readsKeysOnly(query: RangeQuery): boolean {
  return query.keysOnly && query.sortTarget !== 'value';
}

/** Removes the values from the result of a `keysOnly` query that had to read them for sorting. */
function withoutSortValues(query: RangeQuery, kvs: StoredKeyValue[]): StoredKeyValue[] {
  return query.keysOnly && query.sortTarget === 'value' ? kvs.map(withoutValue) : kvs;
}

/**
 * Prepares one chunk of a RangeStream response, whose pairs were read in key order. If the query has a sort target but
 * no sort order, etcd sorts within each chunk, and so does this.
 */
export function orderChunk(query: RangeQuery, kvs: StoredKeyValue[]): StoredKeyValue[] {
  sortPairs(query, kvs);
  return withoutSortValues(query, kvs);
}

export function withoutValue(kv: StoredKeyValue): StoredKeyValue {
  const { key, createRevision, modRevision, version, lease } = kv;
  return { ...kv, encoded: encodeKeyOnly(key, createRevision, modRevision, version, lease) };
}

/**
 * Runs a whole RangeRequest at once and in memory. `RangeReader` gives the same result in bounded memory, for ranges of
 * any size.
 */
export function runRangeQuery(source: RangeSource, query: RangeQuery): RangeQueryResult {
  checkQuery(query);
  const task = new RangeTask(source, query);
  for (;;) {
    const result = task.step();
    if (result !== undefined) return result;
  }
}

/** A missing filter would otherwise match no pair. */
function checkQuery(query: RangeQuery): void {
  checkObject(query, 'query');
  checkChoice(query.sortOrder, 'query.sortOrder', ['none', 'ascend', 'descend']);
  checkChoice(query.sortTarget, 'query.sortTarget', ['key', 'version', 'create', 'mod', 'value']);
  checkWhole(query.limit, 'query.limit');
  checkWhole(query.minModRevision, 'query.minModRevision');
  checkWhole(query.maxModRevision, 'query.maxModRevision');
  checkWhole(query.minCreateRevision, 'query.minCreateRevision');
  checkWhole(query.maxCreateRevision, 'query.maxCreateRevision');
}
