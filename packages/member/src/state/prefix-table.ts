/**
 * Finds the longest of many prefixes that a key begins with. The key is hashed once from left to right, and looked up at each length that
 * some prefix has. A binary search would touch ten prefixes that are rarely in the CPU's cache, at a twentieth of the cost of a put.
 */

const FNV_OFFSET = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;

/** Continues an FNV-1a hash with the characters in `[from, to)`. */
function hashOn(hash: number, text: string, from: number, to: number): number {
  for (let at = from; at < to; at++) hash = Math.imul(hash ^ text.charCodeAt(at), FNV_PRIME);
  return hash;
}

/** Holds up to 65,535 prefixes. Its arrays are as small as possible, because a lookup costs little besides its cache misses. */
export class PrefixTable {
  /** All prefixes side by side, and where each begins. */
  readonly #bytes: Uint8Array;
  readonly #starts: Int32Array;
  /** The distinct lengths of the prefixes, ascending. */
  readonly #lengths: readonly number[];
  /** An open-addressing table that is at most half full. Each slot has a prefix's position plus 1, or 0 if it is free. */
  readonly #slots: Uint16Array;
  /** The upper bits of a hash choose its slot, after one more multiplication has spread the last character to them. */
  readonly #shift: number;

  /** A prefix has only characters up to 255. */
  constructor(prefixes: readonly string[]) {
    this.#bytes = new Uint8Array(Buffer.from(prefixes.join(''), 'latin1'));
    this.#starts = new Int32Array(prefixes.length + 1);
    this.#lengths = [...new Set(prefixes.map(({ length }) => length))].sort((a, b) => a - b);
    this.#shift = Math.clz32(2 * prefixes.length + 1);
    this.#slots = new Uint16Array(2 ** (32 - this.#shift));
    prefixes.forEach((prefix, n) => {
      let at = this.#firstSlot(hashOn(FNV_OFFSET, prefix, 0, prefix.length));
      while (this.#slots[at] !== 0) at = this.#nextSlot(at);
      this.#slots[at] = n + 1;
      this.#starts[n + 1] = (this.#starts[n] ?? 0) + prefix.length;
    });
  }

  /** Returns the position of the longest prefix of the key, or -1. */
  longestOf(key: string): number {
    const slots = this.#slots;
    let found = -1;
    let hash = FNV_OFFSET;
    let hashed = 0;
    for (const length of this.#lengths) {
      if (length > key.length) break;
      hash = hashOn(hash, key, hashed, length);
      hashed = length;
      for (let at = this.#firstSlot(hash); slots[at] !== 0; at = this.#nextSlot(at)) {
        const position = (slots[at] ?? 0) - 1;
        if (!this.#matches(position, key, length)) continue;
        found = position;
        break;
      }
    }
    return found;
  }

  /** Whether the prefix at `position` equals the first `length` characters of the key. Prefixes differ mostly at their ends. */
  #matches(position: number, key: string, length: number): boolean {
    const bytes = this.#bytes;
    const start = this.#starts[position] ?? 0;
    if (this.#starts[position + 1] !== start + length) return false;
    for (let n = length - 1; n >= 0; n--) if (bytes[start + n] !== key.charCodeAt(n)) return false;
    return true;
  }

  #firstSlot(hash: number): number {
    return Math.imul(hash, FNV_PRIME) >>> this.#shift;
  }

  #nextSlot(at: number): number {
    return (at + 1) & (this.#slots.length - 1);
  }
}
