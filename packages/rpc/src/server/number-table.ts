/**
 * A hash table by number, for entries that come and go a hundred thousand times a second. It uses open addressing
 * (Knuth, TAOCP 3, §6.4, algorithms L and R) in two long-lived arrays.
 *
 * V8's `Map` regularly replaces its table as entries are deleted, and the old table refers to the new one. Once an old
 * table has been promoted to the old generation, the contents of all later tables survive every young collection. Calls
 * that ended long ago are then copied and kept, which doubles the heap and costs puts a sixth more CPU time.
 *
 * Invariant N1: at least half of the places are empty. N2: no place is empty between a number's home and its actual
 * place.
 */

const PLACES_MIN = 8;
/** A table that has become empty shrinks if it has more places than this. */
const PLACES_KEPT = 4096;
/** 2^32 divided by the golden ratio: spreads numbers that follow each other. */
const SPREAD = 0x9e37_79b1;

/** Numbers are integers from 0 to 2^53 - 1. */
export class NumberTable<T extends object> {
  #numbers: number[] = filled(PLACES_MIN, 0);
  /** An empty place holds undefined. */
  #values: (T | undefined)[] = filled<T | undefined>(PLACES_MIN, undefined);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(number: number): T | undefined {
    return this.#values[this.#placeOf(number)];
  }

  /** Replaces what this number stood for. */
  set(number: number, value: T): void {
    if (this.#size * 2 >= this.#values.length) this.#resize(this.#values.length * 2);
    const place = this.#placeOf(number);
    if (this.#values[place] === undefined) this.#size += 1;
    this.#numbers[place] = number;
    this.#values[place] = value;
  }

  /** False if there is nothing under this number. */
  delete(number: number): boolean {
    const values = this.#values;
    const mask = values.length - 1;
    let hole = this.#placeOf(number);
    if (values[hole] === undefined) return false;
    values[hole] = undefined;
    this.#size -= 1;
    // A later entry whose home is at or before the hole moves into it (N2).
    for (let place = (hole + 1) & mask; values[place] !== undefined; place = (place + 1) & mask) {
      const moved = this.#numbers[place] ?? 0;
      const distance = (place - homeOf(moved, mask)) & mask;
      if (distance < ((place - hole) & mask)) continue;
      this.#numbers[hole] = moved;
      values[hole] = values[place];
      values[place] = undefined;
      hole = place;
    }
    if (this.#size === 0 && values.length > PLACES_KEPT) this.#resize(PLACES_MIN);
    return true;
  }

  /** All values, in no order. */
  values(): T[] {
    return this.#values.filter((value) => value !== undefined);
  }

  clear(): void {
    this.#values.fill(undefined);
    this.#size = 0;
  }

  /** Returns the place that has the number, or where it would be inserted. */
  #placeOf(number: number): number {
    const values = this.#values;
    const mask = values.length - 1;
    let place = homeOf(number, mask);
    while (values[place] !== undefined && this.#numbers[place] !== number) {
      place = (place + 1) & mask;
    }
    return place;
  }

  #resize(places: number): void {
    const [numbers, values] = [this.#numbers, this.#values];
    this.#numbers = filled(places, 0);
    this.#values = filled<T | undefined>(places, undefined);
    for (const [i, value] of values.entries()) {
      if (value === undefined) continue;
      const number = numbers[i] ?? 0;
      const place = this.#placeOf(number);
      this.#numbers[place] = number;
      this.#values[place] = value;
    }
    // The old array may live on for a while, and must not keep the values alive.
    values.fill(undefined);
  }
}

/** Returns the home place of a number in a table of `mask` + 1 places. */
function homeOf(number: number, mask: number): number {
  return (Math.imul(number, SPREAD) >>> 8) & mask;
}

/** The array is built by pushing, because V8 stores a large `new Array(n)` as a dictionary. */
function filled<T>(places: number, value: T): T[] {
  const array: T[] = [];
  for (let i = 0; i < places; i += 1) array.push(value);
  return array;
}
