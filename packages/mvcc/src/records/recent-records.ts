/**
 * A cache of the most recently written records in their encoded form, by sequence number and limited in bytes. Most
 * reads and compares concern keys that were just written.
 *
 * The records are copied into large blocks that are reused. Retaining the encoder's buffers instead would promote each
 * of them to V8's old generation before it becomes garbage, and only a full collection frees that. One object per
 * record would be copied by every collection of the young generation.
 */
import { Buffer } from 'node:buffer';
import { invariant } from '@kv/wire';
import { copyBytes } from '../backend/sqlite/copy-bytes.js';

const BLOCK_BYTES_MAX = 256 * 1024;
/** The cache is divided into at least this many blocks, because eviction drops the oldest block as a whole. */
const BLOCKS_MIN = 4;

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

/** A buffer that holds records with consecutive sequence numbers, one after another. */
interface Block {
  readonly bytes: Buffer;
  readonly firstSeq: number;
  /** `ends[i]` is the offset at which the record with sequence number `firstSeq + i` ends. */
  readonly ends: number[];
}

export class RecentRecords {
  readonly #bytesMax: number;
  readonly #blockBytes: number;
  /** The cache's blocks, oldest first. None is empty. */
  #blocks: Block[] = [];
  #bytes = 0;
  /** The sequence number after the newest record at the last `trim`. */
  #trimmedBelow = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#blockBytes = Math.min(BLOCK_BYTES_MAX, Math.floor(bytesMax / BLOCKS_MIN));
  }

  /**
   * Copies the record in `slab[start, end)` into the cache. `seq` must be one more than that of the previous record.
   */
  add(seq: number, slab: Uint8Array, start: number, end: number = slab.length): void {
    const size = end - start;
    let block = this.#blocks.at(-1);
    let at = block?.ends.at(-1) ?? 0;
    if (block !== undefined && seq !== block.firstSeq + block.ends.length) {
      invariant(false, 'records are added in order', { seq });
    }
    if (block === undefined || at + size > block.bytes.length) {
      block = { bytes: this.#takeBytes(size), firstSeq: seq, ends: [] };
      at = 0;
      this.#blocks.push(block);
    }
    copyBytes(slab, start, end, block.bytes, at);
    block.ends.push(at + size);
  }

  /**
   * Calls `use` with the location of record `seq`, and returns its result. The bytes are valid only during that call.
   * Returns undefined if the record is not in the cache.
   */
  read<T>(seq: number, use: (bytes: Buffer, start: number, end: number) => T): T | undefined {
    if (seq < (this.#blocks[0]?.firstSeq ?? Infinity)) return undefined;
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
    return end === undefined ? undefined : use(block.bytes, block.ends[at - 1] ?? 0, end);
  }

  get count(): number {
    let count = 0;
    for (const block of this.#blocks) count += block.ends.length;
    return count;
  }

  /** Drops the blocks that have received no record since the previous call. */
  static trim(recent: RecentRecords): void {
    const endOf = (block: Block): number => block.firstSeq + block.ends.length;
    const below = recent.#trimmedBelow;
    const newest = recent.#blocks.at(-1);
    if (newest !== undefined) recent.#trimmedBelow = endOf(newest);
    for (let block = recent.#blocks[0]; block && endOf(block) <= below; block = recent.#blocks[0]) {
      recent.#blocks.shift();
      recent.#bytes -= block.bytes.length;
      // A block is in V8's old generation, and a quiet member may not collect that for hours.
      (block.bytes.buffer as ArrayBuffer).transfer(0);
    }
  }

  clear(): void {
    this.#blocks = [];
    this.#bytes = 0;
  }

  /**
   * Returns a buffer for a new block. If the cache is full, it evicts the oldest blocks, and reuses the buffer of one
   * that has the right size.
   */
  #takeBytes(size: number): Buffer {
    const wanted = Math.max(size, this.#blockBytes);
    let spare: Buffer | undefined;
    while (this.#bytes + wanted > this.#bytesMax) {
      const oldest = this.#blocks.shift();
      if (oldest === undefined) break;
      this.#bytes -= oldest.bytes.length;
      if (oldest.bytes.length === wanted) spare = oldest.bytes;
    }
    this.#bytes += wanted;
    return spare ?? Buffer.allocUnsafeSlow(wanted);
  }
}
