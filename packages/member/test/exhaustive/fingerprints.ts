/**
 * Identifies states by 52-bit hashes of their contents, as TLC and SPIN do. Among n states, two share a hash, so that one of them is
 * skipped, with a probability of about n² / 2^53.
 */

/** A constructor that returns its argument lets a subclass add a private field to any object. A spread does not copy such a field. */
const Same = function (object: object) {
  return object;
} as unknown as new (object: object) => object;

class Hashed extends Same {
  readonly #hash: number;

  constructor(object: object, hash: number) {
    super(object);
    this.#hash = hash;
  }

  static of(object: object): number | undefined {
    return #hash in object ? object.#hash : undefined;
  }
}

const RANGE = 2 ** 52;
const primitives = new Map<unknown, number>();

function scramble(x: number): number {
  const once = Math.imul(x ^ (x >>> 16), 0x85ebca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2ae35);
  return twice ^ (twice >>> 16);
}

export function mix(a: number, b: number): number {
  const low = scramble((a | 0) ^ scramble(((b / 2 ** 32) | 0) + 0x9e3779b9));
  const high = scramble(scramble(((a / 2 ** 32) | 0) + 0x7f4a7c15) + (b | 0) + low);
  return (scramble(low + high) >>> 12) * 2 ** 32 + (high >>> 0);
}

/** The value must be immutable. The order of an object's fields does not count, and neither does a field that is undefined. */
export function hashOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) {
    let hash = primitives.get(value);
    if (hash === undefined) primitives.set(value, (hash = mix(primitives.size, 1)));
    return hash;
  }
  let hash = Hashed.of(value);
  if (hash !== undefined) return hash;
  hash = 2;
  if (Array.isArray(value) || value instanceof Map) {
    for (const item of value) hash = mix(hash, hashOf(item));
  } else {
    for (const name in value) {
      const field = (value as Record<string, unknown>)[name];
      if (field === undefined) continue;
      hash += mix(hashOf(name), hashOf(field));
      if (hash >= RANGE) hash -= RANGE;
    }
  }
  new Hashed(value, hash);
  return hash;
}

/** A set of hashes, by open addressing. A `Set` would allocate each of them, and holds at most 2^24. */
export class Hashes {
  #table = new Float64Array(1024);
  size = 0;

  /** Returns whether the hash is new. */
  add(hash: number): boolean {
    if (!insert(this.#table, hash + 1)) return false;
    if (2 * ++this.size > this.#table.length) {
      const larger = new Float64Array(2 * this.#table.length);
      for (const entry of this.#table) if (entry !== 0) insert(larger, entry);
      this.#table = larger;
    }
    return true;
  }
}

function insert(table: Float64Array, entry: number): boolean {
  const mask = table.length - 1;
  let at = entry & mask;
  for (; table[at] !== 0; at = (at + 1) & mask) if (table[at] === entry) return false;
  table[at] = entry;
  return true;
}
