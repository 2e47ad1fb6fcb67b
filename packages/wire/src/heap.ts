/** A binary heap whose items know their slot, so that moving or removing any of them takes O(log n). */
import { invariant } from './invariant.js';

/** The slot of an item that is in no heap. */
export const NO_SLOT = -1;

/** An item belongs to at most one heap, which alone changes its slot. */
export interface HeapItem {
  heapSlot: number;
}

export class Heap<T extends HeapItem> {
  /** H1: `items[i].heapSlot === i`. H2: no item is before its parent, which is at `(i - 1) >> 1`. */
  readonly #items: T[] = [];
  readonly #isBefore: (a: T, b: T) => boolean;

  constructor(isBefore: (a: T, b: T) => boolean) {
    this.#isBefore = isBefore;
  }

  get size(): number {
    return this.#items.length;
  }

  /** Returns the first item, or undefined if there is none. */
  peek(): T | undefined {
    return this.#items[0];
  }

  add(item: T): void {
    invariant(item.heapSlot === NO_SLOT, 'an item is in one heap');
    this.#up(item, this.#items.push(item) - 1);
  }

  /** Restores the order after a change of what `isBefore` compares in this item. */
  reorder(item: T): void {
    this.#assertHere(item);
    this.#up(item, item.heapSlot);
    this.#down(item, item.heapSlot);
  }

  remove(item: T): void {
    this.#assertHere(item);
    const slot = item.heapSlot;
    const last = this.#items.pop();
    item.heapSlot = NO_SLOT;
    if (last === undefined || last === item) return;
    if (this.#isBefore(last, item)) this.#up(last, slot);
    else this.#down(last, slot);
  }

  /** Removes all items, and returns them in no particular order. */
  clear(): readonly T[] {
    for (const item of this.#items) item.heapSlot = NO_SLOT;
    return this.#items.splice(0);
  }

  #assertHere(item: T): void {
    invariant(this.#items[item.heapSlot] === item, 'the item is in this heap');
  }

  /** Places an item at `start` or above, moving later parents down. */
  #up(item: T, start: number): void {
    let slot = start;
    while (slot > 0) {
      const parentSlot = (slot - 1) >> 1;
      const parent = this.#items[parentSlot];
      if (parent === undefined || !this.#isBefore(item, parent)) break;
      this.#put(parent, slot);
      slot = parentSlot;
    }
    this.#put(item, slot);
  }

  /** Places an item at `start` or below, moving the earlier child up. */
  #down(item: T, start: number): void {
    let slot = start;
    for (;;) {
      const child = this.#firstChild(slot);
      if (child === undefined || !this.#isBefore(child, item)) break;
      const childSlot = child.heapSlot;
      this.#put(child, slot);
      slot = childSlot;
    }
    this.#put(item, slot);
  }

  #firstChild(slot: number): T | undefined {
    const left = this.#items[2 * slot + 1];
    const right = this.#items[2 * slot + 2];
    if (left === undefined || right === undefined) return left;
    return this.#isBefore(right, left) ? right : left;
  }

  #put(item: T, slot: number): void {
    this.#items[slot] = item;
    item.heapSlot = slot;
  }
}
