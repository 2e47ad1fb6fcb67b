/** A set of integers, kept as sorted ranges. It holds the sequence numbers or revision times that unwritten transactions delete. */

/** Both ends are included. */
export type Range = readonly [first: number, last: number];

export class Ranges {
  readonly #list: Range[] = [];

  get all(): readonly Range[] {
    return this.#list;
  }

  add(first: number, last: number): void {
    if (last < first) return;
    const list = this.#list;
    const from = this.#placeOf(first - 1);
    let merged: Range = [first, last];
    let to = from;
    for (let next = list[to]; next !== undefined && next[0] <= last + 1; next = list[++to]) {
      merged = [Math.min(merged[0], next[0]), Math.max(merged[1], next[1])];
    }
    list.splice(from, to - from, merged);
  }

  /** Returns the range that contains `value`, or else the first one above it. */
  next(value: number): Range | undefined {
    return this.#list[this.#placeOf(value)];
  }

  find(value: number): Range | undefined {
    const range = this.next(value);
    return range !== undefined && range[0] <= value ? range : undefined;
  }

  #placeOf(value: number): number {
    let low = 0;
    let high = this.#list.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#list[middle]?.[1] ?? 0) < value) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Yields the ranges from `from` on that are in none of the sets, in ascending order. */
export function* gapsOf(sets: readonly Ranges[], from: number): Generator<Range, void> {
  for (let first = from; first <= Number.MAX_SAFE_INTEGER;) {
    let nearest: Range = [Number.MAX_SAFE_INTEGER + 1, Infinity];
    for (const set of sets) {
      const range = set.next(first);
      if (range !== undefined && range[0] < nearest[0]) nearest = range;
    }
    if (nearest[0] > first) yield [first, nearest[0] - 1];
    first = nearest[1] + 1;
  }
}
