/**
 * Reorders the records of a range for a reader that needs their values in no particular order. Keys that are neighbours have rarely been
 * written together, so in key order each record costs the read of a page. In the order of their sequence numbers, records share pages.
 *
 * The window is filled, sorted and emptied in turn. It begins with one group and grows by a constant factor, so a reader that stops
 * early reads only a few times as many records as it would in key order.
 */
import type { FixedView } from './fixed-view.js';
import type { IndexMatches } from '../index/key-index.js';
import type { RecordGroup } from './record-group.js';
import { COST_US, type WorkMeter } from '../api/work-meter.js';

/** Sorting this many records takes about a millisecond. */
const RECORDS_MAX = 16_384;
const GROWTH = 4;
/** A sort key has a record's position in its low bits. The last group may exceed the window, so there is room for twice its size. */
const POSITIONS = 2 * RECORDS_MAX;
/** Its high bits say in which of this many parts of the window's sequence numbers the record lies. */
const PARTS = 2 ** 32 / POSITIONS;
/** The memory for a sequence number, an index entry and a sort key, and the spare room of arrays that grow. */
const RECORD_BYTES = 28;

/** The part of `ReaderMemory` that a window uses. Without memory, it holds one group at a time. */
interface WindowMemory {
  keep(bytes: number): boolean;
  drop(bytes: number): void;
}

export class RecordWindow {
  readonly #view: FixedView;
  readonly #memory: WindowMemory;
  /** The number of records for which memory has been granted. */
  #capacity = 0;
  #seqs: number[] = [];
  #slots: number[] = [];
  #order = new Uint32Array(0);
  #taken = 0;
  /** The layout of the index when the first of `#slots` was found. */
  #layout = 0;

  constructor(view: FixedView, memory: WindowMemory) {
    this.#view = view;
    this.#memory = memory;
  }

  get isFull(): boolean {
    return this.#seqs.length >= Math.max(1, this.#capacity);
  }

  /** Whether `fill` has records left. */
  get hasSorted(): boolean {
    return this.#taken < this.#order.length;
  }

  /** Adds a group that was found in this step. */
  add({ seqs, slots }: IndexMatches): void {
    if (this.#seqs.length === 0) this.#layout = this.#view.layout;
    this.#seqs.push(...seqs);
    this.#slots.push(...slots);
  }

  /** The order need not be exact, so the sort keys are 32-bit integers, which are sorted without a callback. */
  sort(meter: WorkMeter): void {
    const seqs = this.#seqs;
    let min = Infinity;
    let max = 0;
    for (const seq of seqs) {
      min = Math.min(min, seq);
      max = Math.max(max, seq);
    }
    const partSeqs = Math.ceil((max - min + 1) / (PARTS - 1));
    const order = new Uint32Array(seqs.length);
    for (let i = 0; i < seqs.length; i++)
      order[i] = Math.floor(((seqs[i] ?? 0) - min) / partSeqs) * POSITIONS + i;
    this.#order = order.sort();
    meter.spend(2 * seqs.length * COST_US.comparison);
  }

  /** Moves the next of the sorted records into an empty group. */
  fill(group: RecordGroup, meter: WorkMeter): RecordGroup {
    const view = this.#view;
    const hasMoved = view.layout !== this.#layout;
    for (; this.hasSorted; this.#taken++) {
      const position = (this.#order[this.#taken] ?? 0) % POSITIONS;
      const seq = this.#seqs[position] ?? 0;
      if (hasMoved) meter.spend(COST_US.record);
      if (!group.add(hasMoved ? view.entryOf(seq) : (this.#slots[position] ?? 0), seq)) break;
    }
    return group;
  }

  /** Empties the window for the next records, and enlarges it if there is memory. */
  renew(): void {
    const added = Math.min(RECORDS_MAX, GROWTH * this.#seqs.length) - this.#capacity;
    this.#seqs = [];
    this.#slots = [];
    this.#order = new Uint32Array(0);
    this.#taken = 0;
    if (added > 0 && this.#memory.keep(added * RECORD_BYTES)) this.#capacity += added;
  }

  close(): void {
    this.#memory.drop(this.#capacity * RECORD_BYTES);
    this.#capacity = 0;
  }
}
