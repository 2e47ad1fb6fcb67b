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
 * create revision (8), version (8), number of revisions (4), address of the next older block or 0 (4),
 * then for each revision, ascending:
 *   main revision (8), signed sequence number (8), version and size (4), main revision minus create revision (4)
 * ```
 *
 * With the last two fields, a read at an old revision can filter, sort and measure its records without loading them. The version has 18
 * bits and the size 14. A number that does not fit is stored as 0, which means unknown, and a reader then loads the record.
 *
 * Source: etcd v3.7.1 server/storage/mvcc/key_index.go, which has the same rules in a different representation.
 */
import { unitOf, wordOf } from './block-pool.js';
import type { BlockPool } from './block-pool.js';

const COUNT_WORD = 4;
const OLDER_WORD = 5;
const HEAD_UNITS = 3;
const REVISION_UNITS = 3;
/** Offsets in a revision, in 32-bit words. */
const VERSION_AND_SIZE_WORD = 4;
const AGE_WORD = 5;
const SIZE_BITS = 14;
const SIZE_MAX = 2 ** SIZE_BITS - 1;
const VERSION_MAX = 2 ** (32 - SIZE_BITS) - 1;
const AGE_MAX = 2 ** 32 - 1;
/**
 * Up to this many revisions, the block with a key's older revisions grows by one at a time, so that the many keys with
 * few revisions waste no space. Beyond it, a block grows by half.
 */
const EXACT_REVISIONS_MAX = 8;
/**
 * The most revisions of a key in one block, which then has 64 KiB. More revisions are chained over several blocks, so
 * that growing never copies more than that.
 */
const REVISIONS_MAX = Math.floor((8192 - HEAD_UNITS) / REVISION_UNITS);

export class KeyHistories {
  /** The main revision and the sequence number (negated for a tombstone) that the last successful search found. */
  foundMain = 0;
  foundSignedSeq = 0;
  /** The create revision, version and size of the put that `findBelow` found. Each is 0 if it is unknown. */
  foundCreated = 0;
  foundVersion = 0;
  foundBytes = 0;
  readonly #pool: BlockPool;

  constructor(pool: BlockPool) {
    this.#pool = pool;
  }

  /** Allocates an empty block for a key's older revisions, with room for `capacity` of them, and returns its address. */
  make(created: number, version: number, capacity: number): number {
    return this.#makeBlock(capacity, created, version, 0);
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
   * block, which changes if the block had to grow. The block must still have that revision's create revision and version.
   */
  append(history: number, main: number, signedSeq: number, keyValueBytes: number): number {
    let block = history;
    let count = this.#count(block);
    const created = this.created(block);
    const version = this.version(block);
    if (HEAD_UNITS + REVISION_UNITS * (count + 1) > this.#pool.slab(block).blockUnits) {
      if (count >= REVISIONS_MAX) {
        block = this.#makeBlock(EXACT_REVISIONS_MAX, created, version, block);
        count = 0;
      } else {
        const capacity =
          count < EXACT_REVISIONS_MAX ? count + 1 : Math.min(REVISIONS_MAX, count + (count >> 1));
        const grown = this.#makeBlock(capacity, created, version, this.#older(block));
        this.#moveRevisions(block, 0, grown, count);
        this.#pool.release(block);
        block = grown;
      }
    }
    const slab = this.#pool.slab(block);
    const at = unitOf(block) + HEAD_UNITS + REVISION_UNITS * count;
    slab.numbers[at] = main;
    slab.numbers[at + 1] = signedSeq;
    const storedVersion = version <= VERSION_MAX && main - created <= AGE_MAX ? version : 0;
    const storedSize = keyValueBytes <= SIZE_MAX ? keyValueBytes : 0;
    slab.words[2 * at + VERSION_AND_SIZE_WORD] = (storedVersion << SIZE_BITS) | storedSize;
    slab.words[2 * at + AGE_WORD] = main - created;
    slab.words[wordOf(block) + COUNT_WORD] = count + 1;
    return block;
  }

  /**
   * Finds the newest of a key's older revisions that is at or below `at`, and stores it in `foundMain` and
   * `foundSignedSeq`. Returns false if there is none.
   */
  find(history: number, at: number): boolean {
    for (let block = history; block !== 0; block = this.#older(block)) {
      const position = this.#positionOf(block, at);
      if (position < 0) continue;
      const { numbers } = this.#pool.slab(block);
      const unit = unitOf(block) + HEAD_UNITS + REVISION_UNITS * position;
      this.foundMain = numbers[unit] ?? 0;
      this.foundSignedSeq = numbers[unit + 1] ?? 0;
      return true;
    }
    return false;
  }

  /**
   * Finds the newest of a key's older records whose sequence number is below `seq`, and stores it in all the `found` fields. Returns false
   * if there is none.
   */
  findBelow(history: number, seq: number): boolean {
    for (let block = history; block !== 0; block = this.#older(block)) {
      const { numbers, words } = this.#pool.slab(block);
      const first = unitOf(block) + HEAD_UNITS;
      let low = 0;
      let high = this.#count(block);
      while (low < high) {
        const middle = (low + high) >> 1;
        if (Math.abs(numbers[first + REVISION_UNITS * middle + 1] ?? 0) < seq) low = middle + 1;
        else high = middle;
      }
      if (low === 0) continue;
      const unit = first + REVISION_UNITS * (low - 1);
      const versionAndSize = words[2 * unit + VERSION_AND_SIZE_WORD] ?? 0;
      this.foundMain = numbers[unit] ?? 0;
      this.foundSignedSeq = numbers[unit + 1] ?? 0;
      this.foundBytes = versionAndSize & SIZE_MAX;
      this.foundVersion = versionAndSize >>> SIZE_BITS;
      this.foundCreated =
        this.foundVersion === 0 ? 0 : this.foundMain - (words[2 * unit + AGE_WORD] ?? 0);
      return true;
    }
    return false;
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
      const position = this.#positionOf(block, revision);
      if (position < 0) continue;
      const slab = this.#pool.slab(block);
      const unit = unitOf(block) + HEAD_UNITS + REVISION_UNITS * position;
      const isTombstone = (slab.numbers[unit + 1] ?? 0) < 0;
      const dropIt = isTombstone && (slab.numbers[unit] ?? 0) < revision;
      const dropped = dropIt ? position + 1 : position;
      const left = this.#count(block) - dropped;
      const older = this.#older(block);
      if (dropped > 0) this.#moveRevisions(block, dropped, block, left);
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
    if (2 * (HEAD_UNITS + REVISION_UNITS * count) > this.#pool.slab(history).blockUnits)
      return history;
    const trimmed = this.#makeBlock(
      count,
      this.created(history),
      this.version(history),
      this.#older(history),
    );
    this.#moveRevisions(history, 0, trimmed, count);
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
      for (let position = this.#count(block) - 1; position >= 0; position--) {
        const unit = unitOf(block) + HEAD_UNITS + REVISION_UNITS * position;
        visit(numbers[unit] ?? 0, numbers[unit + 1] ?? 0);
      }
    }
  }

  /**
   * Visits a key's older records whose sequence numbers are below `seq`, from the newest to the oldest, until `visit` returns false. A size
   * of 0 is unknown.
   */
  forEachBelow(
    history: number,
    seq: number,
    visit: (main: number, signedSeq: number, bytes: number) => boolean,
  ): void {
    for (let block = history; block !== 0; block = this.#older(block)) {
      const { numbers, words } = this.#pool.slab(block);
      const first = unitOf(block) + HEAD_UNITS;
      if (Math.abs(numbers[first + 1] ?? 0) >= seq) continue;
      for (let position = this.#count(block) - 1; position >= 0; position--) {
        const unit = first + REVISION_UNITS * position;
        const signedSeq = numbers[unit + 1] ?? 0;
        if (Math.abs(signedSeq) >= seq) continue;
        const bytes = (words[2 * unit + VERSION_AND_SIZE_WORD] ?? 0) & SIZE_MAX;
        if (!visit(numbers[unit] ?? 0, signedSeq, bytes)) return;
      }
    }
  }

  #count(block: number): number {
    return this.#pool.slab(block).words[wordOf(block) + COUNT_WORD] ?? 0;
  }

  #older(block: number): number {
    return this.#pool.slab(block).words[wordOf(block) + OLDER_WORD] ?? 0;
  }

  #makeBlock(capacity: number, created: number, version: number, older: number): number {
    const block = this.#pool.take((HEAD_UNITS + REVISION_UNITS * capacity) * 8);
    this.setNewest(block, created, version);
    const { words } = this.#pool.slab(block);
    words[wordOf(block) + COUNT_WORD] = 0;
    words[wordOf(block) + OLDER_WORD] = older;
    return block;
  }

  #moveRevisions(from: number, first: number, to: number, count: number): void {
    // Copy words and not doubles, because JavaScript may change the bits of a double that is not a number.
    const source = this.#pool.slab(from).words;
    const target = this.#pool.slab(to).words;
    const start = 2 * (unitOf(from) + HEAD_UNITS + REVISION_UNITS * first);
    const end = start + 2 * REVISION_UNITS * count;
    let at = 2 * (unitOf(to) + HEAD_UNITS);
    // Copy in ascending order, so that revisions can also be shifted towards the start of the same block.
    for (let word = start; word < end; word++) target[at++] = source[word] ?? 0;
  }

  /** Returns the position in a block of the newest revision at or below `at`, or -1 if there is none. */
  #positionOf(block: number, at: number): number {
    const { numbers } = this.#pool.slab(block);
    const first = unitOf(block) + HEAD_UNITS;
    let low = 0;
    let high = this.#count(block);
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((numbers[first + REVISION_UNITS * middle] ?? 0) <= at) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
