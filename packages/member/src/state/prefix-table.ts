/**
 * Finds the longest of many prefixes that a key begins with. The key is hashed once from left to right, and looked up at each length that
 * some prefix has. A binary search would touch ten prefixes that are rarely in the CPU's cache, at a twentieth of the cost of a put.
 * Reading a string's characters is slow, so that is done once, and hashing and comparing work on words of four bytes.
 */

/** The golden ratio as a 32-bit fraction. Multiplying by it spreads every bit of a word to the upper bits. */
const MULTIPLIER = 0x9e3779b1 | 0;

const hashOn = (hash: number, word: number): number =>
  Math.imul(((hash << 5) | (hash >>> 27)) ^ word, MULTIPLIER);

/** A record begins with the position and the length of its prefix. Its words follow, and the last one has zero to three bytes. */
const HEAD_WORDS = 2;

export class PrefixTable {
  /** The records of all prefixes, side by side. The first word is unused, so that no record begins at 0. */
  readonly #records: Int32Array;
  /** The distinct lengths of the prefixes, ascending. */
  readonly #lengths: readonly number[];
  /** An open-addressing table that is at most half full. Each slot has the beginning of a record, or 0 if it is free. */
  readonly #slots: Int32Array;
  /** The upper bits of a hash choose its slot. */
  readonly #shift: number;
  /** The beginning of the key that is being looked up, as bytes and as words. */
  readonly #bytes: Uint8Array;
  readonly #words: DataView;

  /** A prefix has only characters up to 255. */
  constructor(prefixes: readonly string[]) {
    this.#lengths = [...new Set(prefixes.map(({ length }) => length))].sort((a, b) => a - b);
    this.#bytes = new Uint8Array((this.#lengths.at(-1) ?? 0) + 4);
    this.#words = new DataView(this.#bytes.buffer);
    this.#shift = Math.clz32(2 * prefixes.length + 1);
    this.#slots = new Int32Array(2 ** (32 - this.#shift));
    const records = [0];
    prefixes.forEach((prefix, position) => {
      const { length } = prefix;
      this.#load(prefix);
      const words = Array.from({ length: length >> 2 }, (_, n) => this.#word(n));
      words.push(this.#lastWord(length));
      let at = words.reduce(hashOn, 0) >>> this.#shift;
      while (this.#slots[at] !== 0) at = this.#nextSlot(at);
      this.#slots[at] = records.length;
      records.push(position, length, ...words);
    });
    this.#records = Int32Array.from(records);
  }

  /** Returns the position of the longest prefix of the key, or -1. */
  longestOf(key: string): number {
    const slots = this.#slots;
    this.#load(key);
    let found = -1;
    let hash = 0;
    let hashed = 0;
    for (const length of this.#lengths) {
      if (length > key.length) break;
      while (hashed < length >> 2) hash = hashOn(hash, this.#word(hashed++));
      const first = hashOn(hash, this.#lastWord(length)) >>> this.#shift;
      for (let at = first; slots[at] !== 0; at = this.#nextSlot(at)) {
        const record = slots[at] ?? 0;
        if (!this.#matches(record, length)) continue;
        found = this.#records[record] ?? -1;
        break;
      }
    }
    return found;
  }

  /** Whether the record's prefix equals the first `length` bytes of the key. */
  #matches(record: number, length: number): boolean {
    const records = this.#records;
    if (records[record + 1] !== length) return false;
    const words = record + HEAD_WORDS;
    for (let n = 0; n < length >> 2; n++) if (records[words + n] !== this.#word(n)) return false;
    return records[words + (length >> 2)] === this.#lastWord(length);
  }

  #load(key: string): void {
    const bytes = this.#bytes;
    for (let n = Math.min(key.length, bytes.length - 4) - 1; n >= 0; n--)
      bytes[n] = key.charCodeAt(n);
  }

  #word(n: number): number {
    return this.#words.getInt32(4 * n, true);
  }

  /** Returns the bytes between the last whole word and `length`. */
  #lastWord(length: number): number {
    return this.#word(length >> 2) & ((1 << (8 * (length & 3))) - 1);
  }

  #nextSlot(at: number): number {
    return (at + 1) & (this.#slots.length - 1);
  }
}
