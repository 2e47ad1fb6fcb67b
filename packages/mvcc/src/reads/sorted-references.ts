/**
 * Sorts the pairs of a range without holding them. Each pair is a reference of 37 bytes outside the JavaScript heap: its index entry, its
 * sequence number and a rank of two numbers. Pairs of equal rank stay in the order in which they were added, which is key order.
 *
 * A value does not fit into a number, so a sort by value ranks each value relative to a pivot: by the side on which it lies, the length of the
 * prefix that it shares with the pivot, and the next eight bytes. Values that still tie are ranked again with a pivot of their own. Each
 * round reads the values once, and a long common prefix costs no extra round.
 */
import { borrowValue } from '../codec/record.js';
import type { FixedView } from './fixed-view.js';
import type { RangeQuery } from '../api/range-query.js';
import { RecordGroup } from './record-group.js';
import { sortInSteps } from '../api/sort-in-steps.js';
import { COST_US, type Steps, type WorkMeter } from '../api/work-meter.js';

const REFERENCE_BYTES = 37;
const FIRST_CAPACITY = 8;
/** A byte of a value is a digit of a rank. The end of the value is a further digit, the lowest, because a prefix sorts first. */
const RADIX = 257;
/** The digits that fit into a rank beside the side and the length of the shared prefix, and into its second number. */
const RANK_DIGITS = 2;
const FINE_RANK_DIGITS = 6;
/** The size to assume for a record below 16 KiB while values are ranked. */
const RANKED_RECORD_BYTES = 2048;
/**
 * If the query has a limit, the collected references to records are sorted and those beyond the limit are dropped
 * whenever their number exceeds twice the limit by this many.
 */
const SURPLUS_MAX = 256;

export class SortedReferences {
  length = 0;
  readonly #view: FixedView;
  readonly #query: RangeQuery;
  readonly #reserve: (bytes: number) => boolean;
  readonly #sign: number;
  /**
   * The number of references to keep after sorting. It is one more than the limit, because the extra one shows that the
   * limit cut the result short.
   */
  readonly #wanted: number;
  #added = 0;
  /** The layout of the index to which `#entries` refers. */
  readonly #layout: number;
  /** The sort order, as a permutation of the slots of the other arrays. The first `length` elements are in use. */
  #order = new Uint32Array(0);
  #scratch = new Uint32Array(0);
  #entries = new Uint32Array(0);
  #seqs = new Float64Array(0);
  #ranks = new Float64Array(0);
  /** Used during a sort by value, to order references of equal rank. */
  #fineRanks = new Float64Array(0);
  /**
   * Used during a sort by value: `#ties[i]` is 1 while the order of the references at positions i and i + 1 is still
   * unknown.
   */
  #ties = new Uint8Array(0);

  /** `reserve` is called before memory is allocated, and can refuse it. */
  constructor(view: FixedView, query: RangeQuery, reserve: (bytes: number) => boolean) {
    this.#view = view;
    this.#layout = view.layout;
    this.#query = query;
    this.#reserve = reserve;
    this.#sign = query.sortOrder === 'descend' ? -1 : 1;
    this.#wanted = query.limit > 0 ? query.limit + 1 : Infinity;
  }

  /**
   * Adds a reference to a record. Returns false, and adds nothing, if the arrays are full and `makeRoom` must be called
   * first.
   */
  add(entry: number, seq: number, meter: WorkMeter): boolean {
    const slot = this.#order[this.length];
    if (slot === undefined) return false;
    const target = this.#query.sortTarget;
    const isCounter = target !== 'key' && target !== 'value';
    const rank = isCounter ? this.#view.counterOf(entry, seq, target, meter) : this.#added;
    this.#entries[slot] = entry;
    this.#seqs[slot] = seq;
    this.#ranks[slot] = this.#sign * rank;
    this.#added++;
    this.length++;
    return true;
  }

  get isFull(): boolean {
    return this.length === this.#order.length;
  }

  /**
   * Makes room for more references, by dropping those beyond the limit or by growing the arrays. Returns false if the
   * memory was refused.
   */
  *makeRoom(meter: WorkMeter): Steps<boolean> {
    if (this.length >= 2 * this.#wanted + SURPLUS_MAX) {
      yield* this.sort(meter);
      return true;
    }
    const before = this.#order.length;
    const capacity = Math.max(FIRST_CAPACITY, before + Math.ceil(before / 2));
    if (!this.#reserve((capacity - before) * REFERENCE_BYTES)) return false;
    this.#order = grown(this.#order, new Uint32Array(capacity));
    for (let slot = before; slot < capacity; slot++) this.#order[slot] = slot;
    this.#entries = grown(this.#entries, new Uint32Array(capacity));
    this.#seqs = grown(this.#seqs, new Float64Array(capacity));
    this.#ranks = grown(this.#ranks, new Float64Array(capacity));
    this.#fineRanks = new Float64Array(capacity);
    this.#scratch = new Uint32Array(capacity);
    this.#ties = new Uint8Array(capacity);
    meter.spend(capacity * REFERENCE_BYTES * COST_US.byte);
    return true;
  }

  /** Sorts the references to records, and drops those that the query's limit excludes from the result. */
  *sort(meter: WorkMeter): Steps<void> {
    if (this.#query.sortTarget === 'value') yield* this.#sortByValue(meter);
    else yield* this.#sortByRank(0, this.length, meter);
    this.length = Math.min(this.length, this.#wanted);
  }

  /**
   * Adds the sorted references from position `from` up to `to`, exclusive, to the group of records to load next, for as
   * long as they fit. Returns the position of the first that was not added.
   */
  fill(group: RecordGroup, from: number, to: number): number {
    let at = from;
    for (; at < to; at++) {
      const slot = this.#order[at] ?? 0;
      if (!group.add(this.#entryAt(slot), this.#seqs[slot] ?? 0)) break;
    }
    return at;
  }

  /** Only a sort keeps entries from one step to the next. It looks them up again, so that a slow client cannot keep the index from being packed. */
  #entryAt(slot: number): number {
    const view = this.#view;
    return view.layout === this.#layout
      ? (this.#entries[slot] ?? 0)
      : view.entryOf(this.#seqs[slot] ?? 0);
  }

  #sortByRank(from: number, to: number, meter: WorkMeter): Steps<void> {
    const order = this.#order.subarray(from, to);
    return sortInSteps(order, this.#scratch.subarray(from, to), this.#compare, meter);
  }

  readonly #compare = (a: number, b: number): number =>
    (this.#ranks[a] ?? 0) - (this.#ranks[b] ?? 0) ||
    (this.#fineRanks[a] ?? 0) - (this.#fineRanks[b] ?? 0);

  *#sortByValue(meter: WorkMeter): Steps<void> {
    const { length } = this;
    const ties = this.#ties;
    if (length < 2) return;
    ties.fill(1, 0, length - 1).fill(0, length - 1);
    const end = Math.min(length, this.#wanted);
    for (let from = ties.indexOf(1); from >= 0 && from < end; from = ties.indexOf(1, from)) {
      const to = ties.indexOf(0, from) + 1;
      yield* this.#rankByValue(from, to, meter);
      yield* this.#sortByRank(from, to, meter);
      for (let at = from; at < to - 1; at++) {
        const slot = this.#order[at] ?? 0;
        // Rank 0 means that a value equals the pivot. That includes the pivot itself, so every round of the sort makes
        // progress.
        ties[at] = Number(
          this.#ranks[slot] !== 0 && this.#compare(slot, this.#order[at + 1] ?? 0) === 0,
        );
        meter.spend(COST_US.comparison);
        if (meter.isSpent) yield;
      }
    }
  }

  *#rankByValue(from: number, to: number, meter: WorkMeter): Steps<void> {
    const pivotSlot = this.#order[(from + to) >>> 1] ?? 0;
    for (let at = from; at < to;) {
      at = this.#rankGroup(pivotSlot, at, to, meter);
      if (meter.isSpent) yield;
    }
  }

  /**
   * Ranks one group of records, and returns the position after it. A paused sort must hold no value in memory. So the pivot is loaded again
   * for each group, normally from the record cache, and this is not part of the generator, whose variables would keep the values alive.
   */
  #rankGroup(pivotSlot: number, from: number, to: number, meter: WorkMeter): number {
    const view = this.#view;
    const pivot = view.load(this.#entryAt(pivotSlot), this.#seqs[pivotSlot] ?? 0, meter);
    const pivotValue = borrowValue(pivot);
    const group = new RecordGroup(view, Infinity, RANKED_RECORD_BYTES);
    const end = this.fill(group, from, to);
    view.visitValues(group, meter, (value, _, position) => {
      this.#rank(this.#order[from + position] ?? 0, value, pivotValue);
    });
    return end;
  }

  /** Ranks a value relative to the pivot. The rank never falls as `value` rises in byte order, and it is 0 if and only if the two are equal. */
  #rank(slot: number, value: Uint8Array, pivot: Uint8Array): void {
    const shorter = Math.min(value.length, pivot.length);
    let shared = 0;
    while (shared < shorter && value[shared] === pivot[shared]) shared++;
    const side = Math.sign(digitsOf(value, shared, 1) - digitsOf(pivot, shared, 1));
    // Equal values end where their shared prefix ends, so all their digits are 0.
    const rank = side * (2 ** 32 - shared) * 2 ** 17 + digitsOf(value, shared, RANK_DIGITS);
    this.#ranks[slot] = this.#sign * rank;
    this.#fineRanks[slot] = this.#sign * digitsOf(value, shared + RANK_DIGITS, FINE_RANK_DIGITS);
  }
}

function grown<T extends Uint32Array | Float64Array>(old: T, larger: T): T {
  larger.set(old);
  return larger;
}

/** Returns `count` bytes of a value from offset `from` on, as a number that sorts as they do. */
function digitsOf(value: Uint8Array, from: number, count: number): number {
  let digits = 0;
  for (let at = from; at < from + count; at++)
    digits = digits * RADIX + (at < value.length ? (value[at] ?? 0) + 1 : 0);
  return digits;
}
