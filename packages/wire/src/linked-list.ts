/**
 * A collection in the order of insertion, for objects that come and go thousands of times a second.
 *
 * V8's `Set` replaces its table now and then, and the old table keeps its entries and refers to the new one. Once such a table is in the
 * old generation, every later entry survives the young collections, although it was deleted long ago. A removed link refers to nothing.
 */

/** The place of a value in a {@link LinkedList}. Only the list changes it. */
export interface Link<T> {
  value: T | undefined;
  previous: Link<T> | undefined;
  next: Link<T> | undefined;
}

export class LinkedList<T extends object> {
  #first: Link<T> | undefined;
  #last: Link<T> | undefined;

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  add(value: T): Link<T> {
    const previous = this.#last;
    const link: Link<T> = { value, previous, next: undefined };
    if (previous === undefined) this.#first = link;
    else previous.next = link;
    this.#last = link;
    return link;
  }

  /** Takes a link that `add` of this list has returned. Returns false if it was removed before. */
  remove(link: Link<T> | undefined): boolean {
    if (link?.value === undefined) return false;
    const { previous, next } = link;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    link.value = undefined;
    link.previous = undefined;
    link.next = undefined;
    return true;
  }

  /** Returns a copy, oldest first, so the caller may change the list while it goes through the values. */
  values(): T[] {
    const values: T[] = [];
    for (let link = this.#first; link?.value !== undefined; link = link.next)
      values.push(link.value);
    return values;
  }
}
