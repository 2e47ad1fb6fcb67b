/** Reads a range in pages, all at one revision. Only one page is in memory at a time, however large the range is. */
import { kvService, type RangeRequest, type RangeResponse } from '@kv/proto/kv';
import { KvError } from '../calls/errors.js';
import type { CallSettings, RawClient } from '../calls/raw.js';
import { concat, type KeySelector } from '../data/data.js';
import type { KeyValue } from '../data/key-value.js';
import type { Scope } from '../data/scope.js';
import { rangeRequest, revisionOf } from './kv-wire.js';
import type { ReadOptions } from './operation.js';

/** Options of `KvClient.range`. `timeoutMs` applies to each request for a page, not to the whole range. */
export interface RangeOptions extends ReadOptions, CallSettings {
  /** The maximum number of pairs that the client requests for one page. Default 10,000. */
  readonly pageCountMax?: number;
  /** The target size of a page, in bytes. The client adapts the number of pairs per page to it. Default 1 MiB. */
  readonly pageBytes?: number;
  /**
   * Whether to use the server's RangeStream after the first page, where possible. With false, each page is a Range
   * request. Default true.
   */
  readonly stream?: boolean;
}

/** Consecutive pairs of a range. */
export interface RangePage<Value = Uint8Array> {
  /** The revision at which all pages are read. */
  readonly revision: number;
  readonly kvs: readonly KeyValue<Value>[];
}

/**
 * The number of pairs in the first page. With the largest values that etcd accepts by default (1.5 MiB), that is 24
 * MiB.
 */
const FIRST_PAGE_COUNT = 16;
/** The factor by which the number of pairs may grow from one page to the next. */
const GROWTH_MAX = 8;
/** After this many broken streams, the rest of the range is read with Range requests. */
const BROKEN_STREAMS_MAX = 3;
/** The approximate size of a pair in addition to its key and value. */
const PAIR_BYTES = 40;

/** The clients whose server has no RangeStream, such as etcd before 3.7. */
const withoutStream = new WeakSet<RawClient>();

/** The part of the range that is still to be read. */
interface Cursor {
  request: RangeRequest;
  /** Pairs that the caller still wants; Infinity without a limit. */
  wanted: number;
  /** The revision of the read, or 0 until the first page has fixed it. */
  revision: number;
  isDone: boolean;
}

/**
 * A range of keys that is read in pages, all at one revision. Create it with `KvClient.range`. Nothing is read until
 * you iterate over it.
 */
export class Range<Value = Uint8Array> implements AsyncIterable<KeyValue<Value>> {
  readonly #raw: RawClient;
  readonly #scope: Scope<Value, never>;
  readonly #keys: KeySelector;
  readonly #options: RangeOptions;

  constructor(
    raw: RawClient,
    scope: Scope<Value, never>,
    keys: KeySelector,
    options: RangeOptions,
  ) {
    this.#raw = raw;
    this.#scope = scope;
    this.#keys = keys;
    this.#options = options;
  }

  /**
   * Yields the pairs one by one. Each loop reads the range again. Throws `compacted` if the revision of the read is
   * compacted before the end.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<KeyValue<Value>, void, undefined> {
    for await (const { kvs } of this.pages()) yield* kvs;
  }

  /** Reads all pairs into an array. */
  async toArray(): Promise<KeyValue<Value>[]> {
    const all: KeyValue<Value>[] = [];
    for await (const { kvs } of this.pages()) for (const kv of kvs) all.push(kv);
    return all;
  }

  /**
   * Yields at least one page, which may be empty. A range that is sorted by anything but the key cannot be read in parts, so it is one page.
   */
  async *pages(): AsyncGenerator<RangePage<Value>, void, undefined> {
    const cursor = this.#start();
    const isSplit = (this.#options.sortBy ?? 'key') === 'key';
    let count = Math.min(FIRST_PAGE_COUNT, this.#pageCountMax);
    let brokenStreams = 0;
    for (;;) {
      const page = await this.#page(cursor, isSplit ? count : Infinity);
      count = this.#nextCount(page);
      yield page;
      if (!isSplit || cursor.isDone) return;
      if (!this.#isStreamable() || brokenStreams >= BROKEN_STREAMS_MAX) continue;
      if (yield* this.#streamed(cursor)) return;
      brokenStreams += 1;
    }
  }

  get #pageCountMax(): number {
    return Math.max(1, this.#options.pageCountMax ?? 10_000);
  }

  #start(): Cursor {
    const request = rangeRequest(this.#scope, this.#keys, this.#options);
    const wanted =
      this.#options.limit === undefined || this.#options.limit === 0
        ? Infinity
        : this.#options.limit;
    return { request, wanted, revision: this.#options.revision ?? 0, isDone: false };
  }

  /** Reads one page with a Range request. */
  async #page(cursor: Cursor, countMax: number): Promise<RangePage<Value>> {
    const limit = Math.min(countMax, cursor.wanted);
    const request: RangeRequest = {
      ...cursor.request,
      limit: limit === Infinity ? 0n : BigInt(limit),
      revision: BigInt(cursor.revision),
    };
    const answer = await this.#raw.call(kvService.range, request, this.#options);
    if (cursor.revision === 0) cursor.revision = revisionOf(answer);
    if (!answer.more) cursor.isDone = true;
    return this.#take(cursor, answer);
  }

  /** Moves the cursor past the pairs of this response. */
  #take(cursor: Cursor, answer: RangeResponse): RangePage<Value> {
    const last = answer.kvs[answer.kvs.length - 1];
    if (last !== undefined) {
      cursor.wanted -= answer.kvs.length;
      if (cursor.wanted <= 0) cursor.isDone = true;
      moveBehind(cursor, last.key, this.#options.order === 'descending');
    }
    return { revision: cursor.revision, kvs: answer.kvs.map((kv) => this.#scope.kvFromWire(kv)) };
  }

  #nextCount({ kvs }: RangePage<Value>): number {
    const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.bytes.length + PAIR_BYTES, 0);
    const fitting = Math.floor(
      (kvs.length * (this.#options.pageBytes ?? 2 ** 20)) / Math.max(1, bytes),
    );
    return Math.max(1, Math.min(fitting, kvs.length * GROWTH_MAX, this.#pageCountMax));
  }

  #isStreamable(): boolean {
    const { order, stream, ...filters } = this.#options;
    const isFiltered = [
      filters.minModRevision,
      filters.maxModRevision,
      filters.minCreateRevision,
      filters.maxCreateRevision,
    ].some((bound) => (bound ?? 0) !== 0);
    return (
      stream !== false && order !== 'descending' && !isFiltered && !withoutStream.has(this.#raw)
    );
  }

  /**
   * Reads the rest with RangeStream, at the revision that the first page has fixed, and returns true if it reached the
   * end. If the stream fails, the cursor is just past the last pair that was yielded. A Range request then continues
   * from there, or reports the error.
   */
  async *#streamed(cursor: Cursor): AsyncGenerator<RangePage<Value>, boolean, undefined> {
    const { signal } = this.#options;
    const request: RangeRequest = {
      ...cursor.request,
      limit: cursor.wanted === Infinity ? 0n : BigInt(cursor.wanted),
      revision: BigInt(cursor.revision),
    };
    try {
      const stream = await this.#raw.stream(kvService.rangeStream, {
        resumable: true,
        ...(signal && { signal }),
      });
      try {
        stream.send(request);
        stream.finish();
        for await (const { rangeResponse } of stream) {
          if (rangeResponse !== undefined && rangeResponse.kvs.length > 0)
            yield this.#take(cursor, rangeResponse);
        }
        return true;
      } finally {
        stream.cancel();
      }
    } catch (error) {
      if (!(error instanceof KvError) || error.code === 'closed') throw error;
      if (error.grpcCode === 12 || error.code === 'notSupportedForLearner')
        withoutStream.add(this.#raw);
      return cursor.isDone;
    }
  }
}

const zero = new Uint8Array([0]);

function moveBehind(cursor: Cursor, key: Uint8Array, isDescending: boolean): void {
  if (!isDescending) {
    cursor.request = { ...cursor.request, key: concat(key, zero) };
  } else if (key.length === 1 && key[0] === 0) {
    // Nothing is below the lowest key, and as an end it would mean "no end".
    cursor.isDone = true;
  } else {
    cursor.request = { ...cursor.request, rangeEnd: key };
  }
}
