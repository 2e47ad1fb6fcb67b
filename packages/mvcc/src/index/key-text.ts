/** Stores keys as bytes in the blocks of the index, and compares them with the key that is being searched for. */
import { Buffer } from 'node:buffer';
import type { Key } from '../model.js';
import { byteOf, wordOf } from './block-pool.js';
import type { BlockPool } from './block-pool.js';

/** Up to this length, a plain loop copies a key faster than a call of a native method. */
const SHORT_BYTES = 64;

/**
 * The key that is being searched for, as bytes.
 *
 * A key is stored in a block as one 32-bit word with its length, then its bytes, padded with zeros to a whole word. The
 * parameter `lengthWord` is the offset of that length within the block, in words.
 */
export class Probe {
  length = 0;
  /** The length of the prefix that the search key shares with the key that it was last compared with. */
  shared = 0;
  #bytes: Buffer = Buffer.alloc(0);
  /** The same memory as `bytes`, viewed as 32-bit words. */
  #words: Uint32Array = new Uint32Array(0);
  readonly #pool: BlockPool;

  constructor(pool: BlockPool) {
    this.#pool = pool;
    this.#reserve(252);
  }

  set(key: Key): void {
    const { length } = key;
    this.#reserve(length);
    const bytes = this.#bytes;
    if (length > SHORT_BYTES) bytes.write(key, 0, length, 'latin1');
    else for (let i = 0; i < length; i++) bytes[i] = key.charCodeAt(i);
  }

  setBytes(source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    this.#reserve(length);
    const bytes = this.#bytes;
    if (length > SHORT_BYTES) bytes.set(source.subarray(start, end));
    else for (let i = 0; i < length; i++) bytes[i] = source[start + i] ?? 0;
  }

  /**
   * Returns four bytes of the search key, from offset `from`, as a big-endian number. Bytes past the end of the key
   * count as 0.
   */
  head(from: number): number {
    return headIn(this.#bytes, from, this.length);
  }

  /**
   * Compares the key stored at `address` with the search key. The result is negative if the stored key is smaller, and
   * 0 if they are equal. The caller knows that the first `from` bytes are equal, so they are skipped.
   */
  compare(address: number, lengthWord: number, from: number): number {
    const slab = this.#pool.slab(address);
    const there = slab.words;
    const here = this.#words;
    const start = wordOf(address) + lengthWord;
    const length = there[start] ?? 0;
    const end = length < this.length ? length : this.length;
    const words = (end + 3) >> 2;
    let word = from >> 2;
    while (word < words && there[start + 1 + word] === here[word]) word++;
    let at = word * 4;
    const first = (start + 1) * 4;
    while (at < end && slab.bytes[first + at] === this.#bytes[at]) at++;
    if (at >= end) {
      this.shared = end;
      return length - this.length;
    }
    this.shared = at;
    return (slab.bytes[first + at] ?? 0) - (this.#bytes[at] ?? 0);
  }

  /** Stores the search key in the block at `address`. */
  write(address: number, lengthWord: number): void {
    const { words } = this.#pool.slab(address);
    const start = wordOf(address) + lengthWord;
    words[start] = this.length;
    const count = (this.length + 3) >> 2;
    if (count > SHORT_BYTES) words.set(this.#words.subarray(0, count), start + 1);
    else for (let i = 0; i < count; i++) words[start + 1 + i] = this.#words[i] ?? 0;
  }

  /** Makes room for a key of this length, and zeroes the padding in its last word. */
  #reserve(length: number): void {
    this.length = length;
    if (length + 4 > this.#bytes.length) {
      const buffer = new ArrayBuffer((2 * length + 8) & ~3);
      this.#bytes = Buffer.from(buffer);
      this.#words = new Uint32Array(buffer);
    }
    const last = length >> 2;
    this.#words[last] = 0;
  }
}

function headIn(bytes: Uint8Array, from: number, end: number): number {
  if (from + 4 <= end) {
    const high = ((bytes[from] ?? 0) << 8) | (bytes[from + 1] ?? 0);
    return high * 65_536 + (((bytes[from + 2] ?? 0) << 8) | (bytes[from + 3] ?? 0));
  }
  let head = 0;
  for (let i = from; i < from + 4; i++) head = head * 256 + (i < end ? (bytes[i] ?? 0) : 0);
  return head;
}

/**
 * Returns four bytes of the key stored in a block, from offset `from`, as a big-endian number. Bytes past the end of
 * the key count as 0.
 */
export function headOf(pool: BlockPool, address: number, lengthWord: number, from: number): number {
  const slab = pool.slab(address);
  const start = byteOf(address) + lengthWord * 4 + 4;
  const length = slab.words[wordOf(address) + lengthWord] ?? 0;
  return headIn(slab.bytes, start + from, start + length);
}

/** Returns the length of the common prefix of the keys stored in two blocks. */
export function sharedBytes(pool: BlockPool, a: number, b: number, lengthWord: number): number {
  const slabA = pool.slab(a);
  const slabB = pool.slab(b);
  const startA = byteOf(a) + lengthWord * 4 + 4;
  const startB = byteOf(b) + lengthWord * 4 + 4;
  const lengthA = slabA.words[wordOf(a) + lengthWord] ?? 0;
  const end = Math.min(lengthA, slabB.words[wordOf(b) + lengthWord] ?? 0);
  let shared = 0;
  while (shared < end && slabA.bytes[startA + shared] === slabB.bytes[startB + shared]) shared++;
  return shared;
}

/** Allocates a block that holds the first `length` bytes of the key stored at `address`, and returns its address. */
export function copyStart(
  pool: BlockPool,
  address: number,
  lengthWord: number,
  length: number,
): number {
  const copy = pool.take(8 + length);
  const from = byteOf(address) + lengthWord * 4 + 4;
  const slab = pool.slab(copy);
  slab.words[wordOf(copy)] = length;
  slab.words[wordOf(copy) + 1 + (length >> 2)] = 0;
  slab.bytes.set(pool.slab(address).bytes.subarray(from, from + length), byteOf(copy) + 4);
  return copy;
}

/**
 * Declares `latin1Slice`, which Node's types omit. `toString('latin1')` calls it internally, and calling it directly
 * takes two thirds of the time.
 */
interface SliceableBuffer extends Buffer {
  latin1Slice(start: number, end: number): string;
}

/** Whether the key stored in a block equals `bytes[start, end)`. */
export function equalsKey(
  pool: BlockPool,
  address: number,
  lengthWord: number,
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  const slab = pool.slab(address);
  if (slab.words[wordOf(address) + lengthWord] !== end - start) return false;
  const there = slab.bytes;
  const offset = byteOf(address) + lengthWord * 4 + 4 - start;
  for (let at = start; at < end; at++) if (there[offset + at] !== bytes[at]) return false;
  return true;
}

export function keyLength(pool: BlockPool, address: number, lengthWord: number): number {
  return pool.slab(address).words[wordOf(address) + lengthWord] ?? 0;
}

/** Copies the key stored in a block to `into[at]`, and returns the offset after it. */
export function copyKey(
  pool: BlockPool,
  address: number,
  lengthWord: number,
  into: Uint8Array,
  at: number,
): number {
  const { bytes } = pool.slab(address);
  const start = byteOf(address) + lengthWord * 4 + 4;
  const length = keyLength(pool, address, lengthWord);
  if (length > SHORT_BYTES) bytes.copy(into, at, start, start + length);
  else for (let i = 0; i < length; i++) into[at + i] = bytes[start + i] ?? 0;
  return at + length;
}

export function readKey(pool: BlockPool, address: number, lengthWord: number): Key {
  const slab = pool.slab(address);
  const start = byteOf(address) + lengthWord * 4 + 4;
  const length = slab.words[wordOf(address) + lengthWord] ?? 0;
  return (slab.bytes as SliceableBuffer).latin1Slice(start, start + length) as Key;
}
