/**
 * A cache of the most recently written records in their encoded form, by sequence number and limited in bytes. Most
 * reads and compares concern keys that were just written.
 *
 * The records are copied into large blocks that are reused. Retaining the encoder's buffers instead would promote each
 * of them to V8's old generation before it becomes garbage, and only a full collection frees that. One object per
 * record would be copied by every collection of the young generation.
 *
 * A large value that lies in a block of Raft's in-memory log is not copied. The cache refers to it there, and counts that block as its own
 * memory, because it keeps the block alive even after the log has dropped it.
 */
import { Buffer } from 'node:buffer';
import { invariant, logBlockOf } from '@kv/wire';
import { copyBytes } from '../backend/sqlite/copy-bytes.js';

const BLOCK_BYTES_MAX = 256 * 1024;
/** The cache is divided into at least this many blocks, because eviction drops the oldest block as a whole. */
const BLOCKS_MIN = 4;
/** For the same reason, a block refers to at most this share of the cache's size in the log. */
const SHARED_SHARE_MAX = 1 / 8;

const NO_VALUE: Uint8Array = new Uint8Array(0);

/** A record whose value is in the log is joined here for a read, unless it is larger. */
const joined = Buffer.allocUnsafeSlow(32 * 1024);

/**
 * Allocates copies of records that are read together, in shared buffers. A copy is never overwritten, unlike the
 * cache's own blocks.
 */
export class RecordCopies {
  /** The buffer that holds the most recent copy. */
  bytes: Buffer = Buffer.alloc(0);
  #used = 0;
  readonly #pieceBytes: number;

  /**
   * `pieceBytes` is the size of the shared buffers. Pass 0 to give each record its own buffer, if single records may be
   * retained for long.
   */
  constructor(pieceBytes = 0) {
    this.#pieceBytes = pieceBytes;
  }

  /** Copies a record, and returns the offset in `bytes` at which the copy begins. */
  add(source: Uint8Array, start: number, end: number): number {
    const size = end - start;
    if (this.#used + size > this.bytes.length) {
      this.bytes = Buffer.allocUnsafeSlow(Math.max(size, this.#pieceBytes));
      this.#used = 0;
    }
    const at = this.#used;
    copyBytes(source, start, end, this.bytes, at);
    this.#used += size;
    return at;
  }
}

/** A value that is left out of its record's copy, because it is at `logBlock[start, end)`. */
interface SharedValue {
  readonly logBlock: Uint8Array;
  readonly start: number;
  readonly end: number;
  /** The number of the record's bytes that precede the value. */
  readonly offset: number;
}

/** A buffer that holds records with consecutive sequence numbers, one after another. */
interface Block {
  readonly bytes: Buffer;
  readonly firstSeq: number;
  /** `ends[i]` is the offset at which the record with sequence number `firstSeq + i` ends. */
  readonly ends: number[];
  /** By the position of their records. */
  readonly sharedValues: Map<number, SharedValue>;
  /** The total size of the log's blocks that hold `sharedValues`, and the newest of those blocks. */
  sharedBytes: number;
  lastLogBlock: Uint8Array | undefined;
}

export class RecentRecords {
  readonly #bytesMax: number;
  readonly #blockBytes: number;
  /** The cache's blocks, oldest first. None is empty. */
  #blocks: Block[] = [];
  #bytes = 0;
  /** The buffer of an evicted block, for the next one. */
  #spare: Buffer | undefined;
  /** The sequence number after the newest record at the last `dropUnused`. */
  #trimmedBelow = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#blockBytes = Math.min(BLOCK_BYTES_MAX, Math.floor(bytesMax / BLOCKS_MIN));
  }

  /**
   * Adds the record in `slab[start, end)` to the cache. `seq` must be one more than that of the previous record. `value` is the array from
   * which the record's value was copied to `slab[valueStart]`.
   */
  add(
    seq: number,
    slab: Uint8Array,
    start: number,
    end: number = slab.length,
    value: Uint8Array = NO_VALUE,
    valueStart: number = end,
  ): void {
    const logBlock = logBlockOf(value);
    const size = end - start - (logBlock === undefined ? 0 : value.length);
    const block = this.#blockFor(seq, size);
    const at = block.ends.at(-1) ?? 0;
    block.ends.push(at + size);
    if (logBlock === undefined) {
      copyBytes(slab, start, end, block.bytes, at);
      return;
    }
    const offset = valueStart - start;
    copyBytes(slab, start, valueStart, block.bytes, at);
    copyBytes(slab, valueStart + value.length, end, block.bytes, at + offset);
    const { byteOffset } = value;
    const shared = { logBlock, start: byteOffset, end: byteOffset + value.length, offset };
    block.sharedValues.set(seq - block.firstSeq, shared);
    if (logBlock === block.lastLogBlock) return;
    block.lastLogBlock = logBlock;
    block.sharedBytes += logBlock.length;
    this.#bytes += logBlock.length;
    while (this.#bytes > this.#bytesMax && this.#blocks.length > 1) this.#spare = this.#evict();
  }

  /**
   * Calls `use` with the location of record `seq`, and returns its result. The bytes are valid only during that call.
   * Returns undefined if the record is not in the cache.
   */
  read<T>(seq: number, use: (bytes: Buffer, start: number, end: number) => T): T | undefined {
    if (!this.has(seq)) return undefined;
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#blocks[middle]?.firstSeq ?? Infinity) <= seq) low = middle + 1;
      else high = middle;
    }
    const block = this.#blocks[low - 1];
    if (block === undefined) return undefined;
    const at = seq - block.firstSeq;
    const end = block.ends[at];
    if (end === undefined) return undefined;
    const start = block.ends[at - 1] ?? 0;
    const value = block.sharedBytes === 0 ? undefined : block.sharedValues.get(at);
    if (value === undefined) return use(block.bytes, start, end);
    const { offset } = value;
    const valueBytes = value.end - value.start;
    const size = end - start + valueBytes;
    const bytes = size <= joined.length ? joined : Buffer.allocUnsafeSlow(size);
    copyBytes(block.bytes, start, start + offset, bytes, 0);
    copyBytes(value.logBlock, value.start, value.end, bytes, offset);
    copyBytes(block.bytes, start + offset, end, bytes, offset + valueBytes);
    return use(bytes, 0, size);
  }

  /** Whether the cache has the record `seq`, which must have been added. */
  has(seq: number): boolean {
    return seq >= (this.#blocks[0]?.firstSeq ?? Infinity);
  }

  /** Copies the encoded KeyValue of a record, which is its last `pairBytes` bytes, to `into[at]`. Returns false if the record is not in the cache. */
  copyPair(seq: number, pairBytes: number, into: Uint8Array, at: number): boolean {
    const isCopied = this.read(seq, (bytes, _, end) => {
      copyBytes(bytes, end - pairBytes, end, into, at);
      return true;
    });
    return isCopied ?? false;
  }

  get count(): number {
    let count = 0;
    for (const block of this.#blocks) count += block.ends.length;
    return count;
  }

  /** Drops the blocks that have received no record since the previous call. */
  dropUnused(): void {
    const endOf = (block: Block): number => block.firstSeq + block.ends.length;
    const below = this.#trimmedBelow;
    const newest = this.#blocks.at(-1);
    if (newest !== undefined) this.#trimmedBelow = endOf(newest);
    for (let block = this.#blocks[0]; block && endOf(block) <= below; block = this.#blocks[0]) {
      this.#evict();
      free(block.bytes);
    }
    if (this.#spare !== undefined) free(this.#spare);
    this.#spare = undefined;
  }

  clear(): void {
    this.#blocks = [];
    this.#bytes = 0;
    this.#spare = undefined;
  }

  /** Returns the newest block, or a new one if that has no room for `size` bytes. */
  #blockFor(seq: number, size: number): Block {
    const newest = this.#blocks.at(-1);
    if (newest !== undefined) {
      const { bytes, ends, firstSeq, sharedBytes } = newest;
      if (seq !== firstSeq + ends.length) invariant(false, 'records are added in order', { seq });
      const fits = (ends.at(-1) ?? 0) + size <= bytes.length;
      if (fits && sharedBytes <= SHARED_SHARE_MAX * this.#bytesMax) return newest;
    }
    const block: Block = {
      bytes: this.#takeBytes(size),
      firstSeq: seq,
      ends: [],
      sharedValues: new Map(),
      sharedBytes: 0,
      lastLogBlock: undefined,
    };
    this.#blocks.push(block);
    return block;
  }

  /**
   * Returns a buffer for a new block. If the cache is full, it evicts the oldest blocks, and reuses the buffer of one
   * that has the right size.
   */
  #takeBytes(size: number): Buffer {
    const wanted = Math.max(size, this.#blockBytes);
    while (this.#bytes + wanted > this.#bytesMax && this.#blocks.length > 0) {
      this.#spare = this.#evict() ?? this.#spare;
    }
    this.#bytes += wanted;
    const spare = this.#spare;
    if (spare?.length !== wanted) return Buffer.allocUnsafeSlow(wanted);
    this.#spare = undefined;
    return spare;
  }

  /** Drops the oldest block, and returns its buffer if that has the usual size. */
  #evict(): Buffer | undefined {
    const oldest = this.#blocks.shift();
    if (oldest === undefined) return undefined;
    this.#bytes -= oldest.bytes.length + oldest.sharedBytes;
    return oldest.bytes.length === this.#blockBytes ? oldest.bytes : undefined;
  }
}

/** A block is in V8's old generation, and a quiet member may not collect that for hours. */
function free({ buffer }: Buffer): void {
  (buffer as ArrayBuffer).transfer(0);
}
