/**
 * The index's data for each key. It is one off-heap block, whose address (the *entry*) identifies the key until
 * the key leaves the index, or the index is packed. The layout, with sizes in bytes:
 *
 * ```
 * main revision (8), sequence number (8; negative for a tombstone)     both of the newest record
 * address of the history (4), length of the newest record's KeyValue (4; 0 if unknown), length of the key (4), key
 * ```
 *
 * Most keys were put only once, so their version is 1, their create revision is their main revision, and they need
 * nothing more. Any other key has a history (`key-history.ts`) with its older revisions, create revision and version.
 */
import type { Key } from '../model.js';
import { unitOf, wordOf } from './block-pool.js';
import type { BlockPool } from './block-pool.js';
import { copyKey, equalsKey, keyLength, readKey } from './key-text.js';
import type { Probe } from './key-text.js';

const HISTORY_WORD = 4;
const NEWEST_BYTES_WORD = 5;
/** The highest bit of that word says whether the newest record has a lease. */
const LEASE_BIT = 1 << 31;
/**
 * The offset, in 32-bit words, at which an index entry stores the length of its key, followed by the key's bytes.
 * `Probe` reads that layout.
 */
export const ENTRY_KEY_WORD = 6;
const HEAD_BYTES = 28;

export class KeyEntries {
  readonly #pool: BlockPool;

  constructor(pool: BlockPool) {
    this.#pool = pool;
  }

  /**
   * Allocates an index entry, without older revisions, for the search key that `probe` holds, and returns its address.
   */
  add(probe: Probe, main: number, signedSeq: number): number {
    const entry = this.#pool.take(HEAD_BYTES + probe.length);
    const { numbers, words } = this.#pool.slab(entry);
    const at = unitOf(entry);
    numbers[at] = main;
    numbers[at + 1] = signedSeq;
    words[2 * at + HISTORY_WORD] = 0;
    words[2 * at + NEWEST_BYTES_WORD] = 0;
    probe.write(entry, ENTRY_KEY_WORD);
    return entry;
  }

  release(entry: number): void {
    this.#pool.release(entry);
  }

  key(entry: number): Key {
    return readKey(this.#pool, entry, ENTRY_KEY_WORD);
  }

  keyLength(entry: number): number {
    return keyLength(this.#pool, entry, ENTRY_KEY_WORD);
  }

  copyKey(entry: number, into: Uint8Array, at: number): number {
    return copyKey(this.#pool, entry, ENTRY_KEY_WORD, into, at);
  }

  hasKey(entry: number, bytes: Uint8Array, start: number, end: number): boolean {
    return equalsKey(this.#pool, entry, ENTRY_KEY_WORD, bytes, start, end);
  }

  /** Returns the main revision of the key's newest record. */
  main(entry: number): number {
    return this.#pool.slab(entry).numbers[unitOf(entry)] ?? 0;
  }

  /** Returns the sequence number of the key's newest record, negated if that record is a tombstone. */
  signedSeq(entry: number): number {
    return this.#pool.slab(entry).numbers[unitOf(entry) + 1] ?? 0;
  }

  isLive(entry: number): boolean {
    return this.signedSeq(entry) > 0;
  }

  setNewest(entry: number, main: number, signedSeq: number): void {
    const { numbers, words } = this.#pool.slab(entry);
    const at = unitOf(entry);
    numbers[at] = main;
    numbers[at + 1] = signedSeq;
    words[2 * at + NEWEST_BYTES_WORD] = 0;
  }

  newestBytes(entry: number): number {
    return (this.#pool.slab(entry).words[wordOf(entry) + NEWEST_BYTES_WORD] ?? 0) & ~LEASE_BIT;
  }

  hasLease(entry: number): boolean {
    return (
      ((this.#pool.slab(entry).words[wordOf(entry) + NEWEST_BYTES_WORD] ?? 0) & LEASE_BIT) !== 0
    );
  }

  setNewestBytes(entry: number, bytes: number, hasLease: boolean): void {
    this.#pool.slab(entry).words[wordOf(entry) + NEWEST_BYTES_WORD] = hasLease
      ? bytes | LEASE_BIT
      : bytes;
  }

  /** Returns the address of the block with the key's older revisions, or 0 if it has none. */
  history(entry: number): number {
    return this.#pool.slab(entry).words[wordOf(entry) + HISTORY_WORD] ?? 0;
  }

  setHistory(entry: number, history: number): void {
    this.#pool.slab(entry).words[wordOf(entry) + HISTORY_WORD] = history;
  }
}
