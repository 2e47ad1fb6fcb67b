/**
 * Hierarchical start-time fair queueing (Goyal, Guo and Vin, 1996). A share is a node in a tree: a client, one of its
 * connections, or, as a leaf, a queue of work. Each share has a virtual time that advances by the cost of the work done
 * for it, and among siblings the one with the earliest time goes next.
 *
 * A share that was idle starts at the current virtual time of its siblings. So it earns no credit by being idle, but it
 * goes before every sibling that has been busy: a client that sends few requests waits for one piece of work, however
 * much the others have queued.
 */

export class Share {
  readonly #parent: Share | undefined;
  /** The child shares that have work, as a binary heap ordered by virtual time. */
  readonly #busy: Share[] = [];
  /** The virtual time of the child that was served last. */
  #presentTime = 0;
  #time = 0;
  /** A sequence number that breaks ties between equal virtual times: first come, first served. */
  #order = 0;
  #nextOrder = 0;
  #isBusy = false;

  constructor(parent?: Share) {
    this.#parent = parent;
  }

  /** Whether this share, or one below it, has work. */
  get isBusy(): boolean {
    return this.#isBusy || this.#busy.length > 0;
  }

  /** Declares that this leaf has work. */
  wake(): void {
    const parent = this.#parent;
    if (this.#isBusy || parent === undefined) return;
    this.#isBusy = true;
    this.#time = Math.max(this.#time, parent.#presentTime);
    this.#order = parent.#nextOrder++;
    parent.#push(this);
    parent.wake();
  }

  /** Declares that this leaf has no work any more. Its ancestors keep their positions if they have other work. */
  sleep(): void {
    const parent = this.#parent;
    if (!this.#isBusy || parent === undefined) return;
    this.#isBusy = false;
    // Each share above this one moves down a level, which leaves the gap at the top of the heap.
    const heap = parent.#busy;
    for (let at = heap.indexOf(this); at > 0; at = (at - 1) >> 1) {
      heap[at] = heap[(at - 1) >> 1] ?? this;
    }
    parent.#replaceFirst(undefined);
    if (heap.length === 0) parent.sleep();
  }

  /**
   * Returns the leaf to serve next, or this share if none below it has work. Call `served` on that leaf before calling
   * `next` again.
   */
  next(): Share {
    const [first] = this.#busy;
    if (first === undefined) return this;
    this.#presentTime = first.#time;
    return first.next();
  }

  /**
   * Adds `cost` to the virtual time of the leaf that `next` returned, and of its ancestors. They are still first in
   * their heaps even if the work woke other shares, because a woken share gets a virtual time that is no earlier and a
   * later sequence number.
   */
  served(cost: number, hasMore: boolean): void {
    const parent = this.#parent;
    if (parent === undefined) return;
    this.#time += cost;
    this.#order = parent.#nextOrder++;
    this.#isBusy = hasMore;
    parent.#replaceFirst(hasMore ? this : undefined);
    parent.served(cost, parent.#busy.length > 0);
  }

  #isBefore(other: Share): boolean {
    return this.#time < other.#time || (this.#time === other.#time && this.#order < other.#order);
  }

  #push(child: Share): void {
    const heap = this.#busy;
    let at = heap.length;
    while (at > 0) {
      const aboveAt = (at - 1) >> 1;
      const above = heap[aboveAt];
      if (above === undefined || !child.#isBefore(above)) break;
      heap[at] = above;
      at = aboveAt;
    }
    heap[at] = child;
  }

  /** Replaces the first child in the heap, or removes it if there is no replacement, and restores the heap's order. */
  #replaceFirst(replacement: Share | undefined): void {
    const heap = this.#busy;
    const child = replacement ?? heap.pop();
    if (child === undefined || heap.length === 0) return;
    let at = 0;
    for (;;) {
      let belowAt = 2 * at + 1;
      let below = heap[belowAt];
      if (below === undefined) break;
      const right = heap[belowAt + 1];
      if (right !== undefined && right.#isBefore(below)) {
        below = right;
        belowAt += 1;
      }
      if (!below.#isBefore(child)) break;
      heap[at] = below;
      at = belowAt;
    }
    heap[at] = child;
  }
}
