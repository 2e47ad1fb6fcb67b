/**
 * Stores the older revisions of each key in off-heap blocks, and decides which of them survive a compaction.
 *
 * Example: a key is put at revisions 1 and 2, deleted at 3, put at 4, and deleted at 5. In etcd's terms it has the
 * generations {1, 2, 3t} and {4, 5t}, where `t` marks a tombstone. It exists at revisions 1, 2 and 4. Compactions leave:
 *
 * ```
 * compact(2)  2, 3t, 4, 5t      the newest put at or below 2 stays
 * compact(3)  3t, 4, 5t         a tombstone at exactly the compact revision stays, for watchers that start there
 * compact(4)  4, 5t
 * compact(5)  5t
 * compact(6)  nothing           the key leaves the index
 * ```
 *
 * The newest revision (5t) is in the key's entry. The others are in a chain of blocks with this layout, in bytes:
 *
 * ```
 * create revision (8), version (8), number of pairs (4), address of the next older block or 0 (4),
 * pairs of main revision and signed sequence number (8 each), ascending
 * ```
 *
 * Source: etcd v3.7.1 server/storage/mvcc/key_index.go, which has the same rules in a different representation.
 */
import { unitOf, wordOf } from './block-pool.js';
import type { BlockPool } from './block-pool.js';

const COUNT_WORD = 4;
const OLDER_WORD = 5;
const HEAD_UNITS = 3;
/**
 * Up to this many revisions, the block with a key's older revisions grows by one at a time, so that the many keys with
 * few revisions waste no space. Beyond it, a block grows by half.
 */
const EXACT_PAIRS_MAX = 8;
/**
 * The most revisions of a key in one block, which then has 64 KiB. More revisions are chained over several blocks, so
 * that growing never copies more than that.
 */
const PAIRS_MAX = (8192 - HEAD_UNITS) >> 1;

export class KeyHistories {
  /** The main revision and the sequence number (negated for a tombstone) that the last successful `find` found. */
  foundMain = 0;
  foundSignedSeq = 0;
  readonly #pool: BlockPool;

  constructor(pool: BlockPool) {
    this.#pool = pool;
  }

  /** Allocates an empty block for a key's older revisions, with room for `pairs` of them, and returns its address. */
  make(created: number, version: number, pairs: number): number {
    return this.#makeBlock(pairs, created, version, 0);
  }

  /** Returns the key's current create revision. It is meaningless for a deleted key. */
  created(history: number): number {
    return this.#pool.slab(history).numbers[unitOf(history)] ?? 0;
  }

  /** Returns the version of the key's newest record. It is meaningless for a deleted key. */
  version(history: number): number {
    return this.#pool.slab(history).numbers[unitOf(history) + 1] ?? 0;
  }

  setNewest(history: number, created: number, version: number): void {
    const { numbers } = this.#pool.slab(history);
    const at = unitOf(history);
    numbers[at] = created;
    numbers[at + 1] = version;
  }

  /**
   * Appends the revision that was the key's newest until now to the key's older revisions. Returns the address of their
   * block, which changes if the block had to grow.
   */
  append(history: number, main: number, signedSeq: number): number {
    let block = history;
    let count = this.#count(block);
    if (HEAD_UNITS + 2 * count + 2 > this.#pool.slab(block).blockUnits) {
      const created = this.created(block);
      const version = this.version(block);
      if (count >= PAIRS_MAX) {
        block = this.#makeBlock(EXACT_PAIRS_MAX, created, version, block);
        count = 0;
      } else {
        const pairs =
          count < EXACT_PAIRS_MAX ? count + 1 : Math.min(PAIRS_MAX, count + (count >> 1));
        const grown = this.#makeBlock(pairs, created, version, this.#older(block));
        this.#movePairs(block, 0, grown, count);
        this.#pool.release(block);
        block = grown;
      }
    }
    const slab = this.#pool.slab(block);
    const at = unitOf(block) + HEAD_UNITS + 2 * count;
    slab.numbers[at] = main;
    slab.numbers[at + 1] = signedSeq;
    slab.words[wordOf(block) + COUNT_WORD] = count + 1;
    return block;
  }

  /**
   * Finds the newest of a key's older revisions that is at or below `at`, and stores it in `foundMain` and
   * `foundSignedSeq`. Returns false if there is none.
   */
  find(history: number, at: number): boolean {
    for (let block = history; block !== 0; block = this.#older(block)) {
      const pair = this.#positionOf(block, at);
      if (pair < 0) continue;
      const { numbers } = this.#pool.slab(block);
      const unit = unitOf(block) + HEAD_UNITS + 2 * pair;
      this.foundMain = numbers[unit] ?? 0;
      this.foundSignedSeq = numbers[unit + 1] ?? 0;
      return true;
    }
    return false;
  }

  /**
   * Among a key's older revisions, finds the newest record below `seq`. Returns its sequence number, negated for a
   * tombstone, or 0 if there is none.
   */
  signedSeqBelow(history: number, seq: number): number {
    for (let block = history; block !== 0; block = this.#older(block)) {
      const { numbers } = this.#pool.slab(block);
      const first = unitOf(block) + HEAD_UNITS + 1;
      let low = 0;
      let high = this.#count(block);
      while (low < high) {
        const middle = (low + high) >> 1;
        if (Math.abs(numbers[first + 2 * middle] ?? 0) < seq) low = middle + 1;
        else high = middle;
      }
      if (low > 0) return numbers[first + 2 * (low - 1)] ?? 0;
    }
    return 0;
  }

  /** Returns the sequence number of the oldest record among a key's older revisions, or 0 if there are none. */
  oldestSeq(history: number): number {
    let signedSeq = 0;
    for (let block = history; block !== 0; block = this.#older(block)) {
      if (this.#count(block) === 0) continue;
      signedSeq = this.#pool.slab(block).numbers[unitOf(block) + HEAD_UNITS + 1] ?? 0;
    }
    return Math.abs(signedSeq);
  }

  /** Returns how many older revisions a key has, not counting its newest one. */
  size(history: number): number {
    let size = 0;
    for (let block = history; block !== 0; block = this.#older(block)) size += this.#count(block);
    return size;
  }

  /**
   * Drops the older revisions of a key that a compaction at `revision` makes obsolete, and returns their number. The
   * key's newest revision, which is stored in its index entry, must be above `revision`.
   */
  compact(history: number, revision: number): number {
    for (let block = history; block !== 0; block = this.#older(block)) {
      const pair = this.#positionOf(block, revision);
      if (pair < 0) continue;
      const slab = this.#pool.slab(block);
      const unit = unitOf(block) + HEAD_UNITS + 2 * pair;
      const isTombstone = (slab.numbers[unit + 1] ?? 0) < 0;
      const dropIt = isTombstone && (slab.numbers[unit] ?? 0) < revision;
      const dropped = dropIt ? pair + 1 : pair;
      const left = this.#count(block) - dropped;
      const older = this.#older(block);
      this.#movePairs(block, dropped, block, left);
      slab.words[wordOf(block) + COUNT_WORD] = left;
      slab.words[wordOf(block) + OLDER_WORD] = 0;
      return dropped + this.release(older);
    }
    return 0;
  }

  /**
   * Moves a key's older revisions to a smaller block if at least half of their block is unused. Returns the block's
   * address, which may have changed.
   */
  trim(history: number): number {
    const count = this.#count(history);
    if (2 * (HEAD_UNITS + 2 * count) > this.#pool.slab(history).blockUnits) return history;
    const trimmed = this.#makeBlock(
      count,
      this.created(history),
      this.version(history),
      this.#older(history),
    );
    this.#movePairs(history, 0, trimmed, count);
    this.#pool.slab(trimmed).words[wordOf(trimmed) + COUNT_WORD] = count;
    this.#pool.release(history);
    return trimmed;
  }

  /**
   * Frees all blocks with a key's older revisions, and returns the number of revisions that they held. The address 0
   * means that there are none.
   */
  release(history: number): number {
    let released = 0;
    for (let block = history; block !== 0;) {
      const older = this.#older(block);
      released += this.#count(block);
      this.#pool.release(block);
      block = older;
    }
    return released;
  }

  /** Moves a key's blocks out of slabs that are being drained, and returns the address of the first. */
  relocate(history: number): number {
    const first = this.#pool.relocate(history);
    for (let block = first; block !== 0;) block = this.#pool.relocateAt(block, OLDER_WORD);
    return first;
  }

  /** Calls `visit` for each of a key's older revisions, from the newest to the oldest. */
  forEach(history: number, visit: (main: number, signedSeq: number) => void): void {
    for (let block = history; block !== 0; block = this.#older(block)) {
      const { numbers } = this.#pool.slab(block);
      for (let pair = this.#count(block) - 1; pair >= 0; pair--) {
        const unit = unitOf(block) + HEAD_UNITS + 2 * pair;
        visit(numbers[unit] ?? 0, numbers[unit + 1] ?? 0);
      }
    }
  }

  #count(block: number): number {
    return this.#pool.slab(block).words[wordOf(block) + COUNT_WORD] ?? 0;
  }

  #older(block: number): number {
    return this.#pool.slab(block).words[wordOf(block) + OLDER_WORD] ?? 0;
  }

  #makeBlock(pairs: number, created: number, version: number, older: number): number {
    const block = this.#pool.take((HEAD_UNITS + 2 * pairs) * 8);
    this.setNewest(block, created, version);
    const { words } = this.#pool.slab(block);
    words[wordOf(block) + COUNT_WORD] = 0;
    words[wordOf(block) + OLDER_WORD] = older;
    return block;
  }

  #movePairs(from: number, first: number, to: number, count: number): void {
    const source = this.#pool.slab(from).numbers;
    const target = this.#pool.slab(to).numbers;
    const start = unitOf(from) + HEAD_UNITS + 2 * first;
    const end = start + 2 * count;
    let at = unitOf(to) + HEAD_UNITS;
    // Copy in ascending order, so that revisions can also be shifted towards the start of the same block.
    for (let unit = start; unit < end; unit++) target[at++] = source[unit] ?? 0;
  }

  /** Returns the position in a block of the newest revision at or below `at`, or -1 if there is none. */
  #positionOf(block: number, at: number): number {
    const { numbers } = this.#pool.slab(block);
    const first = unitOf(block) + HEAD_UNITS;
    let low = 0;
    let high = this.#count(block);
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((numbers[first + 2 * middle] ?? 0) <= at) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
