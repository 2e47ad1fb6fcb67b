/** Records in memory that two threads see, one behind the other: one thread adds them, the other writes them into the database. */
import { copyBytes } from './copy-bytes.js';

export const blockBytes: number = 256 * 1024;
const recordsMax = 1024;

/** What crosses to the other thread: the same memory. */
export interface SharedRecords {
  /** Ascending. */
  readonly seqs: Float64Array<SharedArrayBuffer>;
  /** Where the head of record `i` ends, then where its tail ends. */
  readonly ends: Uint32Array<SharedArrayBuffer>;
  readonly bytes: Uint8Array<SharedArrayBuffer>;
  readonly count: number;
}

export class RecordBlock implements SharedRecords {
  readonly seqs: Float64Array<SharedArrayBuffer>;
  readonly ends: Uint32Array<SharedArrayBuffer>;
  readonly bytes: Uint8Array<SharedArrayBuffer>;
  count = 0;

  /** For a record of `bytes`, and more if it is small. */
  constructor(bytes: number) {
    const memory = new SharedArrayBuffer(16 * recordsMax + Math.max(bytes, blockBytes));
    this.seqs = new Float64Array(memory, 0, recordsMax);
    this.ends = new Uint32Array(memory, 8 * recordsMax, 2 * recordsMax);
    this.bytes = new Uint8Array(memory, 16 * recordsMax);
  }

  /** Copies a record. False, with nothing changed, if there is no room for it. */
  add(seq: number, head: Uint8Array, tail: Uint8Array): boolean {
    const { count } = this;
    const start = this.startOf(count);
    const headEnd = start + head.length;
    if (count === recordsMax || headEnd + tail.length > this.bytes.length) return false;
    copyBytes(head, 0, head.length, this.bytes, start);
    copyBytes(tail, 0, tail.length, this.bytes, headEnd);
    this.seqs[count] = seq;
    this.ends[2 * count] = headEnd;
    this.ends[2 * count + 1] = headEnd + tail.length;
    this.count = count + 1;
    return true;
  }

  /** The place of the first record at or above `seq`; `count` if there is none. */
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
