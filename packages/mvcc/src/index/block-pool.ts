/**
 * An allocator for blocks of memory outside the JavaScript heap, in which the key index is stored. As objects, the
 * index would make the garbage collector visit tens of millions of them again and again. With blocks, it sees one
 * buffer per megabyte.
 *
 * A block is identified by its *address*: its position in units of 8 bytes. 0 is the null address. Blocks of one size
 * share buffers (*slabs*), so a released block is reused for the next block of its size, and an empty slab is returned
 * to the system. Growing the pool copies nothing.
 *
 * A few surviving blocks can keep every slab alive. The pool does not know who refers to a block, so it only *drains* sparse
 * slabs: it allocates nothing more from them, and the owner of the blocks passes each address through `relocate`.
 */
import { Buffer } from 'node:buffer';
import { invariant } from '@kv/wire';

const SLAB_BITS = 17;
/**
 * The number of addresses, in units of 8 bytes, that belong to one slab (a buffer that is divided into equal blocks).
 */
const SLAB_UNITS = 1 << SLAB_BITS;
const UNIT_MASK = SLAB_UNITS - 1;
/**
 * The size of the smallest slab (a buffer of equal blocks), in units of 8 bytes. Slabs start small and grow with their
 * size class, so that a small index takes little memory.
 */
const SLAB_UNITS_MIN = 2048;
/** The number of slabs that 32-bit addresses can reach, which is 32 GiB in total. */
const SLABS_MAX = 2 ** (32 - SLAB_BITS);
/**
 * Up to this many 8-byte units, every block size is its own size class. Above it, there are four size classes for each
 * doubling.
 */
const EXACT_UNITS_MAX = 64;
/** A block of more 8-byte units than this gets a slab (a buffer) of its own. */
const SHARED_UNITS_MAX = SLAB_UNITS / 8;
/** A slab is sparse if more than this part of what it has ever handed out is free again. */
const SPARSE_PART = 1 / 4;
/** Draining costs a visit of every block, so it must free at least 2 MiB, and this part of the pool. */
const GAIN_UNITS_MIN = 2 * SLAB_UNITS;
const GAIN_PART_MIN = 1 / 8;
/** Moved blocks exist twice until their slab is empty, and memory may be short. So one round moves at most 4 MiB or this part of the pool. */
const MOVED_UNITS_MAX = 4 * SLAB_UNITS;
const MOVED_PART_MAX = 1 / 16;

/** One buffer that holds blocks of a single size, with views of it as bytes, 32-bit words and doubles. */
export class Slab {
  readonly bytes: Buffer;
  readonly words: Uint32Array;
  readonly numbers: Float64Array;
  /** The size of each block in this slab, in units of 8 bytes. */
  readonly blockUnits: number;
  /** The number of blocks in use. */
  used = 0;
  /** The high-water mark: the units from this offset on have never been allocated. */
  top = 0;
  /**
   * The head of the slab's free list: the offset of the most recently released block plus 1, or 0 if the list is empty.
   * The first word of each free block links to the next in the same way.
   */
  released = 0;
  /**
   * The slab's position in the pool's list of slabs of this size class that have room, or -1 if it is not in that list.
   */
  openPosition = -1;
  isDraining = false;
  readonly index: number;
  readonly #buffer: ArrayBuffer;

  constructor(index: number, units: number, blockUnits: number) {
    const buffer = new ArrayBuffer(units * 8);
    this.#buffer = buffer;
    this.bytes = Buffer.from(buffer);
    this.words = new Uint32Array(buffer);
    this.numbers = new Float64Array(buffer);
    this.blockUnits = blockUnits;
    this.index = index;
  }

  /** Frees the buffer at once by detaching it, because the next garbage collection may be a long time away. */
  free(): void {
    this.#buffer.transfer(0);
  }

  get usedUnits(): number {
    return this.used * this.blockUnits;
  }

  get isFull(): boolean {
    return this.released === 0 && this.top + this.blockUnits > this.numbers.length;
  }
}

/** Convert a block's address into its offset within its slab: in 8-byte units, in 32-bit words, or in bytes. */
export const unitOf = (address: number): number => address & UNIT_MASK;
export const wordOf = (address: number): number => (address & UNIT_MASK) * 2;
export const byteOf = (address: number): number => (address & UNIT_MASK) * 8;

export class BlockPool {
  /** The total size of the blocks that have been moved. While it stays the same, so does every address. */
  relocatedBytes = 0;
  /** All slabs by index. Index 0 stays unused, so that no block has the address 0. */
  readonly #slabs: (Slab | undefined)[] = [undefined];
  /** The indexes in `slabs` whose slab has been freed, and which can be reused. */
  readonly #vacant: number[] = [];
  /** The slabs that have room for another block, by size class. */
  readonly #open: Slab[][] = [];
  /** The units of all slabs that are not being drained, by the size of their blocks. */
  readonly #unitsByBlock = new Map<number, number>();
  #units = 0;
  #freedBecause: Error | undefined;

  /** The total size of all slabs in bytes, including their unused space. */
  get byteLength(): number {
    return this.#units * 8;
  }

  /** Returns the slab that contains a block. The block's contents are meaningless once it has been released. */
  slab(address: number): Slab {
    const slab = this.#slabs[address >>> SLAB_BITS];
    return slab ?? this.#throwMissing(address);
  }

  #throwMissing(address: number): never {
    if (this.#freedBecause !== undefined) throw this.#freedBecause;
    invariant(false, 'a block is used before it is released', { address });
  }

  /** Frees all blocks at once. Any later access to one of them throws `reason`. */
  free(reason: Error): void {
    this.#freedBecause = reason;
    this.#open.length = 0;
    for (const slab of this.#slabs) if (slab !== undefined) this.#dropSlab(slab);
  }

  /** Allocates a block of at least `bytes` and returns its address. Its contents are not initialized. */
  take(bytes: number): number {
    const units = (bytes + 7) >>> 3;
    if (units > SHARED_UNITS_MAX) return this.#takeFrom(this.#addSlab(units, units));
    const size = sizeOf(units);
    let open = this.#open[size];
    if (open === undefined) {
      while (this.#open.length <= size) this.#open.push([]);
      open = this.#open[size] ?? [];
    }
    let slab = open[open.length - 1];
    if (slab === undefined) {
      const blockUnits = unitsOf(size);
      const classUnits = this.#unitsByBlock.get(blockUnits) ?? 0;
      const wanted = Math.min(SLAB_UNITS, Math.max(SLAB_UNITS_MIN, classUnits >>> 3));
      slab = this.#addSlab(Math.max(wanted, blockUnits), blockUnits);
      slab.openPosition = open.push(slab) - 1;
    }
    const address = this.#takeFrom(slab);
    if (slab.isFull) {
      open.pop();
      slab.openPosition = -1;
    }
    return address;
  }

  release(address: number): void {
    const slab = this.slab(address);
    const unit = unitOf(address);
    slab.words[unit * 2] = slab.released;
    slab.released = unit + 1;
    slab.used--;
    if (slab.isDraining || slab.blockUnits > SHARED_UNITS_MAX) {
      if (slab.used === 0) this.#dropSlab(slab);
      return;
    }
    const open = this.#open[sizeOf(slab.blockUnits)] ?? [];
    if (slab.openPosition < 0) slab.openPosition = open.push(slab) - 1;
    // Keep an empty slab if it is the only one of its size class with room, because the next allocation would need it
    // again.
    if (slab.used > 0 || open.length === 1) return;
    this.#closeSlab(slab);
    this.#dropSlab(slab);
  }

  /** Begins to drain the sparsest slabs, and returns true, if that frees enough memory. */
  drainSparseSlabs(): boolean {
    if (this.#units < GAIN_UNITS_MIN) return false;
    const sparse = this.#open
      .flat()
      .filter((slab) => slab.usedUnits < (1 - SPARSE_PART) * slab.top);
    const gain = sparse.reduce((sum, slab) => sum + slab.top - slab.usedUnits, 0);
    if (gain < Math.max(GAIN_UNITS_MIN, GAIN_PART_MIN * this.#units)) return false;
    let allowance = Math.max(MOVED_UNITS_MAX, MOVED_PART_MAX * this.#units);
    for (const slab of sparse.sort((a, b) => a.usedUnits / a.top - b.usedUnits / b.top)) {
      allowance -= slab.usedUnits;
      if (allowance < 0) break;
      this.#closeSlab(slab);
      // New slabs are sized by what remains of their class.
      this.#countInClass(slab.blockUnits, -slab.numbers.length);
      slab.isDraining = true;
      if (slab.used === 0) this.#dropSlab(slab);
    }
    return true;
  }

  /** Moves the block if its slab is being drained. Returns its address, which the caller must store in place of the old one. */
  relocate(address: number): number {
    const { isDraining, blockUnits, bytes } = this.slab(address);
    if (!isDraining) return address;
    const moved = this.take(blockUnits * 8);
    const start = byteOf(address);
    bytes.copy(this.slab(moved).bytes, byteOf(moved), start, start + blockUnits * 8);
    this.release(address);
    this.relocatedBytes += blockUnits * 8;
    return moved;
  }

  /** Relocates the block whose address is stored in word `word` of the block `owner`, if there is one. Returns its address. */
  relocateAt(owner: number, word: number): number {
    const { words } = this.slab(owner);
    const at = wordOf(owner) + word;
    const address = words[at] ?? 0;
    return address === 0 ? 0 : (words[at] = this.relocate(address));
  }

  /** Takes a slab out of the list of those with room. */
  #closeSlab(slab: Slab): void {
    const open = this.#open[sizeOf(slab.blockUnits)] ?? [];
    const last = open.pop();
    if (last !== undefined && last !== slab) {
      open[slab.openPosition] = last;
      last.openPosition = slab.openPosition;
    }
    slab.openPosition = -1;
  }

  #takeFrom(slab: Slab): number {
    slab.used++;
    let unit = slab.top;
    if (slab.released === 0) slab.top += slab.blockUnits;
    else {
      unit = slab.released - 1;
      slab.released = slab.words[unit * 2] ?? 0;
    }
    return slab.index * SLAB_UNITS + unit;
  }

  #addSlab(units: number, blockUnits: number): Slab {
    const index = this.#vacant.pop() ?? this.#slabs.length;
    invariant(index < SLABS_MAX, 'the index of keys fits into 32 GiB');
    const slab = new Slab(index, units, blockUnits);
    this.#slabs[index] = slab;
    this.#units += units;
    this.#countInClass(blockUnits, units);
    return slab;
  }

  #countInClass(blockUnits: number, units: number): void {
    if (blockUnits > SHARED_UNITS_MAX) return;
    this.#unitsByBlock.set(blockUnits, (this.#unitsByBlock.get(blockUnits) ?? 0) + units);
  }

  #dropSlab(slab: Slab): void {
    this.#slabs[slab.index] = undefined;
    this.#vacant.push(slab.index);
    this.#units -= slab.numbers.length;
    if (!slab.isDraining) this.#countInClass(slab.blockUnits, -slab.numbers.length);
    slab.free();
  }
}

/** Returns the smallest size class whose blocks hold this many 8-byte units. */
function sizeOf(units: number): number {
  if (units <= EXACT_UNITS_MAX) return units;
  const doubling = 32 - Math.clz32(units - 1);
  const step = 1 << (doubling - 3);
  return EXACT_UNITS_MAX + (doubling - 7) * 4 + Math.ceil(units / step) - 4;
}

/** Returns the block size of a size class, in units of 8 bytes. It is the inverse of `sizeOf`. */
function unitsOf(size: number): number {
  if (size <= EXACT_UNITS_MAX) return size;
  const above = size - EXACT_UNITS_MAX - 1;
  return ((above & 3) + 5) << ((above >> 2) + 4);
}
