/**
 * The newest records as they were encoded, by sequence number, bounded in bytes: most reads and compares are of what was
 * written just now.
 *
 * It copies them into blocks that it uses again and again. To keep the encoder's slabs would make each of them old before it
 * is garbage, which only a collection of the whole heap removes; and an object per record would be copied by each collection
 * of the young generation.
 */
import { Buffer } from 'node:buffer';
import { invariant } from '@kv/wire';
import { copyBytes } from './backend/copy-bytes.js';

const blockBytesMax = 256 * 1024;
/** Blocks that fill the bound, at least: the oldest goes as a whole. */
const blocksMin = 4;

/** Copies of records that are read together: pieces of memory that are never written again. */
export class RecordCopies {
  /** What the last copy was written into. */
  bytes: Buffer = Buffer.alloc(0);
  private used = 0;
  private readonly pieceBytes: number;

  /** `pieceBytes`: 0 where each record may be kept by itself for long. */
  constructor(pieceBytes = 0) {
    this.pieceBytes = pieceBytes;
  }

  /** Returns where the copy begins. */
  add(source: Uint8Array, start: number, end: number): number {
    const size = end - start;
    if (this.used + size > this.bytes.length) {
      this.bytes = Buffer.allocUnsafeSlow(Math.max(size, this.pieceBytes));
      this.used = 0;
    }
    const at = this.used;
    copyBytes(source, start, end, this.bytes, at);
    this.used += size;
    return at;
  }
}

/** Records of consecutive sequence numbers, one behind the other. */
interface Block {
  readonly bytes: Buffer;
  readonly firstSeq: number;
  /** Where record `firstSeq + i` ends. */
  readonly ends: number[];
}

export class RecentRecords {
  private readonly bytesMax: number;
  private readonly blockBytes: number;
  /** Oldest first; none is empty. */
  private blocks: Block[] = [];
  private bytes = 0;

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
    this.blockBytes = Math.min(blockBytesMax, Math.floor(bytesMax / blocksMin));
  }

  /** Copies record `seq`, which is `slab[start, end)`. Numbers rise one by one. */
  add(seq: number, slab: Uint8Array, start: number, end: number = slab.length): void {
    const size = end - start;
    let block = this.blocks.at(-1);
    let at = block?.ends.at(-1) ?? 0;
    if (block !== undefined && seq !== block.firstSeq + block.ends.length) {
      invariant(false, 'records are added in order', { seq });
    }
    if (block === undefined || at + size > block.bytes.length) {
      block = { bytes: this.takeBytes(size), firstSeq: seq, ends: [] };
      at = 0;
      this.blocks.push(block);
    }
    copyBytes(slab, start, end, block.bytes, at);
    block.ends.push(at + size);
  }

  /** Calls back with where record `seq` is, borrowed; undefined if it is not among the newest. */
  read<T>(seq: number, use: (bytes: Buffer, start: number, end: number) => T): T | undefined {
    if (seq < (this.blocks[0]?.firstSeq ?? Infinity)) return undefined;
    let low = 0;
    let high = this.blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.blocks[middle]?.firstSeq ?? Infinity) <= seq) low = middle + 1;
      else high = middle;
    }
    const block = this.blocks[low - 1];
    if (block === undefined) return undefined;
    const at = seq - block.firstSeq;
    const end = block.ends[at];
    return end === undefined ? undefined : use(block.bytes, block.ends[at - 1] ?? 0, end);
  }

  get count(): number {
    let count = 0;
    for (const block of this.blocks) count += block.ends.length;
    return count;
  }

  clear(): void {
    this.blocks = [];
    this.bytes = 0;
  }

  /** Memory for a block: that of the oldest ones, as soon as there are as many bytes as there may be. */
  private takeBytes(size: number): Buffer {
    const wanted = Math.max(size, this.blockBytes);
    let spare: Buffer | undefined;
    while (this.bytes + wanted > this.bytesMax) {
      const oldest = this.blocks.shift();
      if (oldest === undefined) break;
      this.bytes -= oldest.bytes.length;
      if (oldest.bytes.length === wanted) spare = oldest.bytes;
    }
    this.bytes += wanted;
    return spare ?? Buffer.allocUnsafeSlow(wanted);
  }
}
