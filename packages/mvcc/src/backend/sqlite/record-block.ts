/**
 * A block of records in shared memory. The main thread appends records to it, and the writer thread inserts them into
 * the database.
 */
import { copyBytes } from './copy-bytes.js';

export const BLOCK_BYTES: number = 256 * 1024;
const RECORDS_MAX = 1024;

/** The fields of a block of records that are sent to the writer thread. The arrays are shared, not copied. */
export interface SharedRecords {
  /** The sequence numbers of the records, in ascending order. */
  readonly seqs: Float64Array<SharedArrayBuffer>;
  /**
   * For record `i`, `ends[2 * i]` is the offset in `bytes` where its head (key and revisions) ends, and `ends[2 * i +
   * 1]` where its tail (value) ends.
   */
  readonly ends: Uint32Array<SharedArrayBuffer>;
  readonly bytes: Uint8Array<SharedArrayBuffer>;
  readonly count: number;
}

export class RecordBlock implements SharedRecords {
  readonly seqs: Float64Array<SharedArrayBuffer>;
  readonly ends: Uint32Array<SharedArrayBuffer>;
  readonly bytes: Uint8Array<SharedArrayBuffer>;
  count = 0;

  /** Allocates a block of the standard size, or a larger one if a record of `bytes` bytes would not fit. */
  constructor(bytes: number) {
    const memory = new SharedArrayBuffer(16 * RECORDS_MAX + Math.max(bytes, BLOCK_BYTES));
    this.seqs = new Float64Array(memory, 0, RECORDS_MAX);
    this.ends = new Uint32Array(memory, 8 * RECORDS_MAX, 2 * RECORDS_MAX);
    this.bytes = new Uint8Array(memory, 16 * RECORDS_MAX);
  }

  /** Copies a record into the block. Returns false and changes nothing if the block is full. */
  add(seq: number, head: Uint8Array, tail: Uint8Array): boolean {
    const { count } = this;
    const start = this.startOf(count);
    const headEnd = start + head.length;
    if (count === RECORDS_MAX || headEnd + tail.length > this.bytes.length) return false;
    copyBytes(head, 0, head.length, this.bytes, start);
    copyBytes(tail, 0, tail.length, this.bytes, headEnd);
    this.seqs[count] = seq;
    this.ends[2 * count] = headEnd;
    this.ends[2 * count + 1] = headEnd + tail.length;
    this.count = count + 1;
    return true;
  }

  /** Returns the position of the first record numbered `seq` or higher, or `count` if there is none. */
  placeOf(seq: number): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.seqs[middle] ?? 0) < seq) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  startOf(place: number): number {
    return place === 0 ? 0 : (this.ends[2 * place - 1] ?? 0);
  }

  headEndOf(place: number): number {
    return this.ends[2 * place] ?? 0;
  }
}
