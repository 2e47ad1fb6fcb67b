/**
 * Reads the result of a RangeRequest from a fixed view, in steps and in bounded memory. A response begins with its size, so the reader
 * makes up to two passes: `measure` computes the size, and `next`, `nextRun` or `planRun` then return the pairs.
 *
 * Every read takes the same way: the `RangeCursor` fills a group with the next records, and the `GroupLoader` loads it. The two passes agree,
 * because the view is fixed. This file only decides what the first pass keeps in memory, which spares the second pass its reads. It keeps all
 * of the result or nothing, so the second pass never has to combine kept pairs with loaded ones.
 */
import { invariant, lengthFieldSize } from '@kv/wire';
import type { FixedView } from './fixed-view.js';
import { GroupLoader, type RunKind } from './group-loader.js';
import type { IndexMatches } from '../index/key-index.js';
import type { Key, LeaseId, StoredKeyValue } from '../model.js';
import { readsKeysOnly, type RangeQuery } from '../api/range-query.js';
import { PAIR_FIELD, PAIR_OVERHEAD_BYTES, runOfPairs, type PairRun } from './pair-run.js';
import { RangeCursor } from './range-cursor.js';
import { RecordWindow } from './record-window.js';
import type { ValueVisitor } from './values.js';
import type { Steps, WorkMeter } from '../api/work-meter.js';

/** Decides how much memory a range reader may hold between its steps. */
export interface ReaderMemory {
  /**
   * Requests memory without which the read cannot continue, such as that for sorting. Returns false if it is refused.
   */
  reserve(bytes: number): boolean;
  /**
   * Requests optional memory for keeping pairs, which saves reading them a second time. Returns false if it is refused.
   */
  keep(bytes: number): boolean;
  /** The most that `keep` grants in total. A result that is known to be larger is not kept in part. */
  readonly keptBytesMax?: number;
  /**
   * A result that is expected to be larger than this is a list. It is not kept: its size is computed from the index, and `nextRun` reads
   * it while it is sent. By default, every result is kept if there is room. A list without values is encoded while it is measured, so it
   * is kept in that form if there is room. It must then be read with `nextRun` or `planRun`.
   */
  readonly listBytesMin?: number;
  /** Releases memory that `keep` granted for holding key-value pairs. */
  drop(bytes: number): void;
  /**
   * Reports that the reader has loaded this many bytes without keeping them, so that the caller can schedule a garbage
   * collection.
   */
  addGarbage?(bytes: number): void;
}

/** How many of its first records decide whether a result is a list. */
const SAMPLED_RECORDS = 32;

export class RangeReader {
  /** The number of pairs in the result, and their size as a repeated protobuf field. Set by `measure`. */
  pairCount = 0;
  fieldBytes = 0;
  readonly #view: FixedView;
  readonly #query: RangeQuery;
  readonly #memory: ReaderMemory;
  readonly #cursor: RangeCursor;
  readonly #loader: GroupLoader;
  /** The pairs that `measure` has kept. The first `#keptTaken` have been returned and cleared. */
  #kept: (StoredKeyValue | undefined)[] | undefined;
  #keptTaken = 0;
  /** The runs of a list of keys that `measure` has encoded and that have not been returned yet, the last one first. */
  #keptRuns: PairRun[] | undefined;
  #isMeasured = false;

  /** `count` is the number of keys in the range, if the caller knows it. */
  constructor(view: FixedView, query: RangeQuery, memory: ReaderMemory, count?: number) {
    this.#view = view;
    this.#query = query;
    this.#memory = memory;
    this.#cursor = new RangeCursor(view, query, count);
    this.#loader = new GroupLoader(view, query);
  }

  /** The number of keys in the range, before filters and limit. Known after `measure` or `finishCount`. */
  get count(): number {
    return this.#cursor.count ?? 0;
  }

  /** Whether the limit cut the result short. It is known once all pairs have been read or measured. */
  get more(): boolean {
    return this.#cursor.more;
  }

  /** All pairs of the result, if `measure` was allowed to keep them and `next` has not been called. */
  get keptPairs(): readonly StoredKeyValue[] | undefined {
    return this.#kept as readonly StoredKeyValue[] | undefined;
  }

  /** Whether all pairs have been returned. */
  get done(): boolean {
    if (this.#kept !== undefined) return this.#keptTaken === this.pairCount;
    return this.#keptRuns === undefined ? this.#cursor.done : this.#keptRuns.length === 0;
  }

  /**
   * The first pass: sorts if necessary, and computes the counts and the encoded size of the result. Returns false if
   * the memory for sorting was refused.
   */
  *measure(meter: WorkMeter): Steps<boolean> {
    const cursor = this.#cursor;
    const memory = this.#memory;
    const { range, sortTarget, sortOrder, keysOnly, countOnly } = this.#query;
    if (range.type === 'single' && !keysOnly && !countOnly && !cursor.isFiltered) {
      this.#measureKey(range.key, meter);
      return true;
    }
    const isSorted = sortTarget !== 'key' || sortOrder === 'descend';
    if (isSorted && !(yield* cursor.sort(meter, (bytes) => memory.reserve(bytes)))) return false;
    let kept: StoredKeyValue[] | undefined = this.#isTooLargeToKeep() ? undefined : [];
    let runs: PairRun[] | undefined;
    let keptBytes = 0;
    while (!cursor.done) {
      if (meter.isSpent) yield;
      const group = cursor.fillInBulk(this.#loader.newGroup(), meter);
      // Keeping can begin only before the first pair, because a part of the result is of no use.
      if (kept?.length === 0 && this.#beginsList(group)) kept = undefined;
      if (kept === undefined && this.pairCount === 0 && this.#mayKeepRuns) runs = [];
      this.pairCount += group.seqs.length;
      const bytes =
        kept !== undefined || this.#dropsValues
          ? this.#measurePairs(group, kept, meter)
          : this.#measureRun(group, runs, meter);
      if (kept === undefined && runs === undefined) memory.addGarbage?.(bytes);
      else if (memory.keep(bytes)) keptBytes += bytes;
      else {
        memory.drop(keptBytes);
        if (runs !== undefined) memory.addGarbage?.(keptBytes + bytes);
        kept = runs = undefined;
      }
    }
    if (cursor.count === undefined) yield* cursor.finishCount(meter);
    this.#kept = kept;
    this.#keptRuns = runs?.reverse();
    this.#isMeasured = true;
    cursor.rewind();
    return true;
  }

  /** Completes `count` for a caller that has read the pairs without `measure`. */
  finishCount(meter: WorkMeter): Steps<void> {
    return this.#cursor.finishCount(meter);
  }

  /**
   * Returns the next pairs of the result: about `bytesMax` at most, unless a single pair is larger. The array can be
   * empty before the end is reached. Unless `measure` has run first, pairs come in key order, whatever order the query
   * asks for.
   */
  next(meter: WorkMeter, bytesMax: number, pairsMax: number = Infinity): StoredKeyValue[] {
    if (this.#kept !== undefined) return this.#takeKept(this.#kept, bytesMax);
    invariant(this.#keptRuns === undefined, 'a list of keys is read in runs');
    const group = this.#cursor.fill(this.#loader.newGroup(bytesMax, pairsMax), meter);
    // Do not cache the pairs if `measure` has already read this range. The cache would mistake this second pass for a
    // repeated request.
    const kvs = this.#loader.pairs(group, !this.#isMeasured, meter);
    this.#memory.addGarbage?.(kvs.reduce((bytes, kv) => bytes + kv.encoded.length, 0));
    return kvs;
  }

  /** Like `next`, for a caller that only sends the pairs. Unless they were kept, it creates no object for each, and uses no cache. */
  nextRun(meter: WorkMeter, bytesMax: number, pairsMax: number = Infinity): PairRun {
    return this.#nextRun('readRun', meter, bytesMax, pairsMax);
  }

  /**
   * Like `nextRun`, but cheaper: the run may read its values only when it is written, straight into the response. The view must stay pinned
   * until then, and whoever writes a run with a plan must count the cost of reading it.
   */
  planRun(meter: WorkMeter, bytesMax: number, pairsMax: number = Infinity): PairRun {
    return this.#nextRun('planRun', meter, bytesMax, pairsMax);
  }

  /** For a caller that only examines the values. It visits each once, in no particular order, or stops soon after `isSettled` holds. */
  *visitValues(meter: WorkMeter, visit: ValueVisitor, isSettled: () => boolean): Steps<void> {
    const cursor = this.#cursor;
    const window = new RecordWindow(this.#view, this.#memory);
    while (!cursor.done && !isSettled()) {
      window.renew();
      do {
        if (meter.isSpent) yield;
        window.add(cursor.fillInBulk(this.#loader.newGroup(), meter));
      } while (!window.isFull && !this.done);
      window.sort(meter);
      while (window.hasSorted && !isSettled()) {
        if (meter.isSpent) yield;
        this.#visit(window.fill(this.#loader.newGroup(), meter), meter, visit);
      }
    }
    window.close();
  }

  /**
   * Visits each lease that the next pairs have, at least once and in no particular order. It reads no record of which the index knows that it
   * has no lease.
   */
  visitNextLeases(meter: WorkMeter, visit: (lease: LeaseId) => void): void {
    const group = this.#cursor.fillInBulk(this.#loader.newGroup(), meter);
    const leased = this.#view.maybeLeased(group, meter);
    if (leased.seqs.length < group.seqs.length) visit(0n as LeaseId);
    this.#visit(leased, meter, (_, lease) => {
      visit(lease);
    });
  }

  /** Whether the next pair in key order has 16 KiB or more. If that takes more than one step to find out, the result is false. */
  isNextLarge(meter: WorkMeter): boolean {
    return !readsKeysOnly(this.#query) && this.#cursor.isNextLarge(meter);
  }

  get #mayKeepRuns(): boolean {
    return this.#memory.listBytesMin !== undefined && readsKeysOnly(this.#query);
  }

  /** Whether the pairs have their leases but not their values, so that neither the index nor a record has their bytes. */
  get #dropsValues(): boolean {
    return this.#query.keysOnly && !readsKeysOnly(this.#query);
  }

  /** One pair needs no walk, group, sort or limit. Setting those up costs more than reading it, and a transaction can have many such reads. */
  #measureKey(key: Key, meter: WorkMeter): void {
    const cursor = this.#cursor;
    const kv = cursor.count === 0 ? undefined : this.#view.get(key, meter);
    if (kv !== undefined) {
      this.pairCount = 1;
      this.fieldBytes = lengthFieldSize(PAIR_FIELD, kv.encoded.length);
    }
    cursor.count ??= this.pairCount;
    if (this.#memory.keep(kv ? memoryOf(kv) : 0)) this.#kept = kv ? [kv] : [];
    // A missing key needs no second pass, even if no memory is left.
    else if (kv === undefined) cursor.end();
    this.#isMeasured = true;
  }

  /** Measures a group by loading its pairs, and appends them to `kept`. Returns the memory that they take. */
  #measurePairs(group: IndexMatches, kept: StoredKeyValue[] | undefined, meter: WorkMeter): number {
    const kvs = this.#loader.pairs(group, kept !== undefined, meter);
    let fieldBytes = 0;
    let memoryBytes = 0;
    for (const kv of kvs) {
      fieldBytes += lengthFieldSize(PAIR_FIELD, kv.encoded.length);
      memoryBytes += memoryOf(kv);
    }
    this.fieldBytes += fieldBytes;
    kept?.push(...kvs);
    return memoryBytes;
  }

  /**
   * Measures a group without an object for each pair, and reads only the records of unknown size. Returns the memory that those take. The
   * known sizes include the values, so a list of keys is encoded whole. That is why its run can be appended to `runs`.
   */
  #measureRun(group: IndexMatches, runs: PairRun[] | undefined, meter: WorkMeter): number {
    const { keysOnly } = this.#query;
    const unknown = keysOnly ? group : { seqs: [], slots: [] };
    if (!keysOnly) this.fieldBytes += this.#loader.knownFieldBytes(group, unknown, meter);
    const run = this.#loader.run('readRun', unknown, meter);
    this.fieldBytes += run.fieldBytes;
    if (run.count > 0) runs?.push(run);
    return run.memoryBytes;
  }

  /** Whether the number of pairs alone shows that they cannot be kept. Trying would load thousands of them twice. */
  #isTooLargeToKeep(): boolean {
    const { limit, countOnly } = this.#query;
    if (countOnly || this.#cursor.isFiltered) return false;
    const pairs = limit > 0 ? Math.min(limit, this.count) : this.count;
    return pairs * PAIR_OVERHEAD_BYTES > (this.#memory.keptBytesMax ?? Infinity);
  }

  /** Whether the result is a list, if all its pairs are as large as those of its first group. */
  #beginsList({ seqs, slots }: IndexMatches): boolean {
    const { listBytesMin } = this.#memory;
    const { limit, keysOnly } = this.#query;
    if (listBytesMin === undefined || this.#cursor.done || this.#dropsValues) return false;
    const pairs = Math.min(limit > 0 ? limit : Infinity, this.#cursor.expectedMatches());
    if (keysOnly) return pairs * PAIR_OVERHEAD_BYTES > listBytesMin;
    let known = 0;
    let knownBytes = 0;
    for (let i = 0; i < Math.min(seqs.length, SAMPLED_RECORDS); i++) {
      const bytes = this.#view.knownBytesOf(slots[i] ?? 0, seqs[i] ?? 0) ?? 0;
      if (bytes > 0) known++;
      knownBytes += bytes;
    }
    return known > 0 && (pairs * knownBytes) / known > listBytesMin;
  }

  #nextRun(kind: RunKind, meter: WorkMeter, bytesMax: number, pairsMax: number): PairRun {
    if (this.#kept !== undefined || this.#dropsValues || this.#query.range.type === 'single') {
      return runOfPairs(this.next(meter, bytesMax, pairsMax));
    }
    let run = this.#keptRuns?.pop();
    if (run === undefined) {
      const group = this.#cursor.fill(this.#loader.newGroup(bytesMax, pairsMax), meter);
      run = this.#loader.run(kind, group, meter);
    } else this.#memory.drop(run.memoryBytes);
    this.#memory.addGarbage?.(run.memoryBytes);
    return run;
  }

  #visit(group: IndexMatches, meter: WorkMeter, visit: ValueVisitor): void {
    if (group.seqs.length === 0) return;
    const bytes = this.#loader.visit(group, meter, visit);
    this.#memory.addGarbage?.(bytes);
  }

  /** Clears each slot that it returns, so that the memory which it releases can really be collected while the rest is sent. */
  #takeKept(kept: (StoredKeyValue | undefined)[], bytesMax: number): StoredKeyValue[] {
    const kvs: StoredKeyValue[] = [];
    let memoryBytes = 0;
    for (let kv = kept[this.#keptTaken]; kv !== undefined; kv = kept[this.#keptTaken]) {
      if (kvs.length > 0 && memoryBytes + kv.encoded.length > bytesMax) break;
      kvs.push(kv);
      memoryBytes += memoryOf(kv);
      kept[this.#keptTaken++] = undefined;
    }
    this.#memory.drop(memoryBytes);
    return kvs;
  }
}

function memoryOf(kv: StoredKeyValue): number {
  return kv.encoded.length + kv.key.length + PAIR_OVERHEAD_BYTES;
}
