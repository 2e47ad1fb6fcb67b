/**
 * Reads the result of a RangeRequest from a fixed view in steps and in bounded memory. It can be read twice: once to compute the size of
 * the response, and once to send it. The result is that of `runRangeQuery`, including etcd's quirks.
 */
import { invariant, lengthFieldSize } from '@kv/wire';
import type { FixedView } from './fixed-view.js';
import type { IndexMatches } from '../index/key-index.js';
import { rangeEnd, rangeStart } from '../key-range.js';
import { LARGE_RECORD_BYTES } from '../records/large-records.js';
import type { Key, LeaseId, StoredKeyValue } from '../model.js';
import { hasFilter, readsKeysOnly, withoutValue, type RangeQuery } from '../api/range-query.js';
import { PAIR_FIELD, PAIR_OVERHEAD_BYTES, runOfPairs, type PairRun } from './pair-run.js';
import { RecordGroup } from './record-group.js';
import { SortedReferences } from './sorted-references.js';
import type { ValueVisitor } from './values.js';
import { COST_US, type Steps, type WorkMeter } from '../api/work-meter.js';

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

type RunKind = 'readRun' | 'planRun';

const NO_PAIRS = runOfPairs([]);

export class RangeReader {
  /** Whether the limit cut the result short. It is known once all pairs have been read or measured. */
  more = false;
  /** The number of pairs in the result, and their size as a repeated protobuf field. Set by `measure`. */
  pairCount = 0;
  fieldBytes = 0;
  readonly #view: FixedView;
  readonly #query: RangeQuery;
  readonly #memory: ReaderMemory;
  readonly #end: Key | undefined;
  readonly #isFiltered: boolean;
  #count: number | undefined;
  /** The key at which the walk of the index continues, or undefined at the end of the range. */
  #position: Key | undefined;
  /** How many keys of the range have been visited so far, and how many of those passed the revision filters. */
  #walked = 0;
  #matched = 0;
  #isWalkOver = false;
  #sorted: SortedReferences | undefined;
  /**
   * The number of pairs that `next` has returned from the sorted result (`#sorted`) or from the pairs that `measure`
   * kept in memory (`#kept`).
   */
  #returned = 0;
  #kept: (StoredKeyValue | undefined)[] | undefined;
  /** The runs of a list of keys that `measure` has encoded and that have not been returned yet, the last one first. */
  #keptRuns: PairRun[] | undefined;
  #isMeasured = false;
  /**
   * The size to assume for a record below 16 KiB when deciding how many records to load next: the average size in the
   * previous load.
   */
  #smallBytes = 2048;

  /** `count` is the number of keys in the range, if the caller knows it. */
  constructor(view: FixedView, query: RangeQuery, memory: ReaderMemory, count?: number) {
    this.#view = view;
    this.#query = query;
    this.#memory = memory;
    this.#end = rangeEnd(query.range);
    this.#isFiltered = hasFilter(query);
    // Visiting a single key counts it too, so counting it here would only look it up twice.
    const isVisited = query.range.type === 'single' && !query.countOnly;
    this.#count = count ?? (isVisited ? undefined : view.quickCount(query.range));
    this.#rewind();
  }

  /** The number of keys in the range, before filters and limit. Known after `measure` or `finishCount`. */
  get count(): number {
    return this.#count ?? 0;
  }

  /** All pairs of the result, if `measure` was allowed to keep them and `next` has not been called. */
  get keptPairs(): readonly StoredKeyValue[] | undefined {
    return this.#kept as readonly StoredKeyValue[] | undefined;
  }

  /** Whether `next` has returned all pairs. */
  get done(): boolean {
    if (this.#kept !== undefined) return this.#returned === this.pairCount;
    if (this.#keptRuns !== undefined) return this.#keptRuns.length === 0;
    return this.#sorted === undefined ? this.#isWalkOver : this.#returned === this.#sorted.length;
  }

  /**
   * The first pass: sorts if necessary, and computes the counts and the encoded size of the result. Returns false if
   * the memory for sorting was refused.
   */
  *measure(meter: WorkMeter): Steps<boolean> {
    const { range, sortTarget, sortOrder, keysOnly, countOnly } = this.#query;
    if (range.type === 'single' && !keysOnly && !countOnly && !this.#isFiltered) {
      this.#measureKey(range.key, meter);
      return true;
    }
    const isSorted = sortTarget !== 'key' || sortOrder === 'descend';
    if (isSorted && !(yield* this.#sort(meter))) return false;
    let kept: StoredKeyValue[] | undefined = this.#isTooLargeToKeep() ? undefined : [];
    let runs: PairRun[] | undefined;
    let keptBytes = 0;
    while (!this.done) {
      if (meter.isSpent) yield;
      const group = this.#nextPlainGroup(meter) ?? this.#nextGroup(meter, Infinity, Infinity);
      if (kept?.length === 0 && this.#beginsList(group)) kept = undefined;
      if (kept === undefined && this.pairCount === 0 && this.#mayKeepRuns) runs = [];
      const bytes = this.#measureGroup(group, kept, runs, meter);
      if (kept === undefined && runs === undefined) this.#memory.addGarbage?.(bytes);
      else if (this.#memory.keep(bytes)) keptBytes += bytes;
      else {
        this.#memory.drop(keptBytes);
        if (runs !== undefined) this.#memory.addGarbage?.(keptBytes + bytes);
        kept = runs = undefined;
      }
    }
    if (this.#position === undefined) this.#count ??= this.#walked;
    else yield* this.finishCount(meter);
    this.#kept = kept;
    this.#keptRuns = runs?.reverse();
    this.#isMeasured = true;
    this.#rewind();
    return true;
  }

  /** One pair needs no walk, group, sort or limit. Setting those up costs more than reading it, and a transaction can have many such reads. */
  #measureKey(key: Key, meter: WorkMeter): void {
    const kv = this.#count === 0 ? undefined : this.#view.get(key, meter);
    if (kv !== undefined) {
      this.pairCount = 1;
      this.fieldBytes = lengthFieldSize(PAIR_FIELD, kv.encoded.length);
    }
    this.#count ??= this.pairCount;
    if (this.#memory.keep(kv ? memoryOf(kv) : 0)) this.#kept = kv ? [kv] : [];
    this.#isMeasured = true;
    this.#isWalkOver = kv === undefined;
  }

  /**
   * Returns the next pairs of the result: about `bytesMax` at most, unless a single pair is larger. The array can be
   * empty before the end is reached. Unless `measure` has run first, pairs come in key order, whatever order the query
   * asks for.
   */
  next(meter: WorkMeter, bytesMax: number, pairsMax: number = Infinity): StoredKeyValue[] {
    if (this.#kept !== undefined) return this.#takeKept(this.#kept, bytesMax);
    invariant(this.#keptRuns === undefined, 'a list of keys is read in runs');
    // Do not cache the pairs if `measure` has already read this range. The cache would mistake this second pass for a
    // repeated request.
    const kvs = this.#load(this.#nextGroup(meter, bytesMax, pairsMax), !this.#isMeasured, meter);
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

  /** Like `next`, for a caller that only examines the values. They come in no particular order. */
  visitNext(meter: WorkMeter, visit: ValueVisitor): void {
    this.#visit(
      this.#nextPlainGroup(meter) ?? this.#nextGroup(meter, Infinity, Infinity),
      meter,
      visit,
    );
  }

  /**
   * Visits each lease that the next pairs have, at least once and in no particular order. It reads no record of which the index knows that it
   * has no lease.
   */
  visitNextLeases(meter: WorkMeter, visit: (lease: LeaseId) => void): void {
    const group = this.#nextPlainGroup(meter) ?? this.#nextGroup(meter, Infinity, Infinity);
    const leased = this.#view.maybeLeased(group, meter);
    if (leased.seqs.length < group.seqs.length) visit(0n as LeaseId);
    this.#visit(leased, meter, (_, lease) => {
      visit(lease);
    });
  }

  #visit(group: IndexMatches, meter: WorkMeter, visit: ValueVisitor): void {
    if (group.seqs.length === 0) return;
    const bytes = this.#view.visitValues(group, meter, visit);
    this.#smallBytes = Math.min(LARGE_RECORD_BYTES, bytes / group.seqs.length);
    this.#memory.addGarbage?.(bytes);
  }

  /** Whether the next pair in key order has 16 KiB or more. If that takes more than one step to find out, the result is false. */
  isNextLarge(meter: WorkMeter): boolean {
    const view = this.#view;
    const start = this.#position;
    if (start === undefined || !view.hasLargeRecords || readsKeysOnly(this.#query)) return false;
    const next = { isLarge: false };
    view.walk(start, this.#end, meter, (_, seq) => {
      next.isLarge = view.largeBytesOf(seq) !== undefined;
      return false;
    });
    return next.isLarge;
  }

  #nextRun(kind: RunKind, meter: WorkMeter, bytesMax: number, pairsMax: number): PairRun {
    if (this.#kept !== undefined || this.#dropsValues || this.#query.range.type === 'single') {
      return runOfPairs(this.next(meter, bytesMax, pairsMax));
    }
    const keptRun = this.#keptRuns?.pop();
    if (keptRun !== undefined) this.#memory.drop(keptRun.memoryBytes);
    const run = keptRun ?? this.#loadRun(kind, this.#nextGroup(meter, bytesMax, pairsMax), meter);
    this.#memory.addGarbage?.(run.memoryBytes);
    return run;
  }

  get #mayKeepRuns(): boolean {
    return this.#memory.listBytesMin !== undefined && readsKeysOnly(this.#query);
  }

  /** Whether the pairs have their leases but not their values, so that neither the index nor a record has their bytes. */
  get #dropsValues(): boolean {
    return this.#query.keysOnly && !readsKeysOnly(this.#query);
  }

  /**
   * Completes `count` by counting the keys of the range that have not been visited, for example because of the limit.
   */
  *finishCount(meter: WorkMeter): Steps<void> {
    if (this.#count !== undefined) return;
    const position = this.#position;
    const end = this.#end;
    if (position === undefined || (end !== undefined && position >= end)) {
      this.#count = this.#walked;
      return;
    }
    const known = this.#view.recallCount(end);
    let rest: number;
    if (known === undefined) rest = yield* this.#countKeys(position, end, meter);
    else if (known.start <= position) {
      rest = known.count - (yield* this.#countKeys(known.start, position, meter));
    } else rest = known.count + (yield* this.#countKeys(position, known.start, meter));
    this.#view.rememberCount(end, { start: position, count: rest });
    this.#position = undefined;
    this.#count = this.#walked + rest;
  }

  *#countKeys(start: Key, end: Key | undefined, meter: WorkMeter): Steps<number> {
    let count = 0;
    const visit = (): boolean => {
      count++;
      return true;
    };
    for (let position: Key | undefined = start; position !== undefined;) {
      if (meter.isSpent) yield;
      position = this.#view.walk(position, end, meter, visit);
    }
    return count;
  }

  /**
   * Returns whether the number of pairs alone shows that they cannot be kept. Trying would load thousands of them
   * twice.
   */
  #isTooLargeToKeep(): boolean {
    const { limit, countOnly } = this.#query;
    if (countOnly || this.#isFiltered) return false;
    const pairs = limit > 0 ? Math.min(limit, this.count) : this.count;
    return pairs * PAIR_OVERHEAD_BYTES > (this.#memory.keptBytesMax ?? Infinity);
  }

  /** Returns whether the result is a list, if all its pairs are as large as those of its first group. */
  #beginsList({ seqs, slots }: IndexMatches): boolean {
    const { listBytesMin } = this.#memory;
    const { limit, keysOnly } = this.#query;
    if (listBytesMin === undefined || this.done || this.#dropsValues) return false;
    const pairs = Math.min(limit > 0 ? limit : Infinity, this.#expectedMatches());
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

  /**
   * Estimates how many keys of the range pass the filters, from those that were visited so far. A wrong estimate only costs time. A list is
   * walked twice, so a filtered range of unknown size is assumed to have no further match.
   */
  #expectedMatches(): number {
    if (!this.#isFiltered) return this.#count ?? Infinity;
    if (this.#count === undefined || this.#matched === 0) return this.#matched;
    return (this.#count * this.#matched) / this.#walked;
  }

  #rewind(): void {
    this.#position = rangeStart(this.#query.range);
    this.#walked = 0;
    this.#matched = 0;
    this.#returned = 0;
    this.#isWalkOver = this.#query.countOnly || this.#count === 0;
  }

  *#sort(meter: WorkMeter): Steps<boolean> {
    const { limit, sortOrder } = this.#query;
    const sorted = new SortedReferences(this.#view, this.#query, (bytes) =>
      this.#memory.reserve(bytes),
    );
    // With sort order `none` and no filters, etcd sorts only the first `limit + 1` keys.
    const cutsEarly = limit > 0 && sortOrder === 'none' && !this.#isFiltered;
    const add = (entry: number, seq: number): boolean => sorted.add(entry, seq, meter);
    while (!this.#isWalkOver) {
      if (meter.isSpent) yield;
      if (sorted.isFull && !(yield* sorted.makeRoom(meter))) return false;
      this.#walk(cutsEarly ? limit + 1 : Infinity, meter, add);
    }
    yield* sorted.sort(meter);
    this.more = limit > 0 && sorted.length > limit;
    if (this.more) sorted.length = limit;
    this.#sorted = sorted;
    return true;
  }

  /**
   * Passes the keys that match the filters to `take`. It stops when `take` refuses a key, `meter` has used up the CPU
   * time allowed for one step, or more than `matchesMax` keys have matched.
   */
  #walk(matchesMax: number, meter: WorkMeter, take: (entry: number, seq: number) => boolean): void {
    if (this.#position === undefined) return;
    const visit = (entry: number, seq: number): boolean => {
      if (!this.#isFiltered || this.#passes(entry, seq, meter)) {
        if (this.#matched === matchesMax) {
          this.more = true;
          this.#isWalkOver = true;
          return false;
        }
        if (!take(entry, seq)) return false;
        this.#matched++;
      }
      this.#walked++;
      return true;
    };
    this.#position =
      this.#query.range.type === 'single'
        ? this.#view.visitKey(this.#position, meter, visit)
        : this.#view.walk(this.#position, this.#end, meter, visit);
    if (this.#position === undefined) this.#isWalkOver = true;
  }

  #passes(entry: number, seq: number, meter: WorkMeter): boolean {
    const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = this.#query;
    const mod = this.#view.counterOf(entry, seq, 'mod', meter);
    if (!isWithin(mod, minModRevision, maxModRevision)) return false;
    const created = this.#view.counterOf(entry, seq, 'create', meter);
    return isWithin(created, minCreateRevision, maxCreateRevision);
  }

  #nextGroup(meter: WorkMeter, bytesMax: number, pairsMax: number): RecordGroup {
    const group = new RecordGroup(this.#view, bytesMax, this.#smallBytes, pairsMax);
    const sorted = this.#sorted;
    const { limit } = this.#query;
    if (sorted !== undefined) this.#returned = sorted.fill(group, this.#returned, sorted.length);
    else if (!this.#isWalkOver) {
      this.#walk(limit > 0 ? limit : Infinity, meter, (entry, seq) => group.add(entry, seq));
    }
    return group;
  }

  /**
   * Returns the next group without examining each record, if that is possible: none can be filtered out, lie beyond the limit, or be too
   * large for the group. `next` does not use this, because a stream's last chunk depends on finding the end with the last pair.
   */
  #nextPlainGroup(meter: WorkMeter): IndexMatches | undefined {
    const view = this.#view;
    const start = this.#position;
    const isPlain = this.#sorted === undefined && !this.#isFiltered && !view.hasLargeRecords;
    const { limit, range } = this.#query;
    if (!isPlain || start === undefined || range.type === 'single') return undefined;
    const group = new RecordGroup(view, Infinity, this.#smallBytes);
    if (limit > 0 && this.#matched + group.smallRecordsMax >= limit) return undefined;
    this.#position = view.collect(start, this.#end, meter, group.smallRecordsMax, group);
    this.#matched += group.seqs.length;
    this.#walked += group.seqs.length;
    this.#isWalkOver = this.#position === undefined;
    return group;
  }

  /**
   * Adds a group of records to the computed size of the response, and appends their pairs to `kept` or their run to `runs`, if one of
   * them is given. Returns the memory that the loaded pairs take.
   */
  #measureGroup(
    group: IndexMatches,
    kept: StoredKeyValue[] | undefined,
    runs: PairRun[] | undefined,
    meter: WorkMeter,
  ): number {
    this.pairCount += group.seqs.length;
    if (kept === undefined && !this.#dropsValues) {
      const unknown = this.#query.keysOnly ? group : this.#measureKnown(group, meter);
      const run = this.#loadRun('readRun', unknown, meter);
      this.fieldBytes += run.fieldBytes;
      if (run.count > 0) runs?.push(run);
      return run.memoryBytes;
    }
    const kvs = this.#load(group, kept !== undefined, meter);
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
   * Adds to the computed size of the response those records whose size is known without reading them, and returns the
   * others.
   */
  #measureKnown({ seqs, slots }: IndexMatches, meter: WorkMeter): IndexMatches {
    meter.spend(seqs.length * COST_US.size);
    const unknown: IndexMatches = { seqs: [], slots: [] };
    let smallBytes = 0;
    for (let i = 0; i < seqs.length; i++) {
      const seq = seqs[i] ?? 0;
      const entry = slots[i] ?? 0;
      const bytes = this.#view.knownBytesOf(entry, seq);
      if (bytes === undefined) {
        unknown.seqs.push(seq);
        unknown.slots.push(entry);
        continue;
      }
      this.fieldBytes += lengthFieldSize(PAIR_FIELD, bytes);
      if (bytes < LARGE_RECORD_BYTES) smallBytes += bytes;
    }
    if (smallBytes > 0) this.#smallBytes = smallBytes / (seqs.length - unknown.seqs.length);
    return unknown;
  }

  #loadRun(kind: RunKind, group: IndexMatches, meter: WorkMeter): PairRun {
    if (group.seqs.length === 0) return NO_PAIRS;
    if (this.#query.keysOnly) return this.#view.keyRun(group, meter);
    const run =
      kind === 'planRun' ? this.#view.planRun(group, meter) : this.#view.readRun(group, meter);
    if (run.smallBytes > 0) this.#smallBytes = run.smallBytes / run.count;
    return run;
  }

  #load(group: IndexMatches, mayCache: boolean, meter: WorkMeter): StoredKeyValue[] {
    const view = this.#view;
    const query = this.#query;
    const { seqs, slots } = group;
    if (seqs.length === 0) return [];
    if (readsKeysOnly(query)) return seqs.map((seq, i) => view.loadKey(slots[i] ?? 0, seq, meter));
    const kvs =
      query.range.type === 'single'
        ? [view.load(slots[0] ?? 0, seqs[0] ?? 0, meter)]
        : view.loadGroup(group, mayCache, meter);
    let smallBytes = 0;
    for (const { encoded } of kvs) {
      if (encoded.length < LARGE_RECORD_BYTES) smallBytes += encoded.length;
    }
    if (smallBytes > 0) this.#smallBytes = smallBytes / kvs.length;
    return query.keysOnly ? kvs.map(withoutValue) : kvs;
  }

  #takeKept(kept: (StoredKeyValue | undefined)[], bytesMax: number): StoredKeyValue[] {
    const kvs: StoredKeyValue[] = [];
    let memoryBytes = 0;
    for (let kv = kept[this.#returned]; kv !== undefined; kv = kept[this.#returned]) {
      if (kvs.length > 0 && memoryBytes + kv.encoded.length > bytesMax) break;
      kvs.push(kv);
      memoryBytes += memoryOf(kv);
      kept[this.#returned++] = undefined;
    }
    this.#memory.drop(memoryBytes);
    return kvs;
  }
}

function memoryOf(kv: StoredKeyValue): number {
  return kv.encoded.length + kv.key.length + PAIR_OVERHEAD_BYTES;
}

/** Whether a revision is within a filter's bounds. Both bounds are inclusive, and 0 disables a bound. */
function isWithin(value: number, min: number, max: number): boolean {
  return (min === 0 || value >= min) && (max === 0 || value <= max);
}
