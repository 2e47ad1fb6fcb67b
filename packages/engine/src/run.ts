/**
 * Neighbouring records as one value of the engine: a call for each record would cost more than the record.
 *
 * ```
 *   heads  count | seq - id of each | where each head ends | where each tail ends | heads     (numbers of 4 bytes, little endian)
 *   tails  tails
 * ```
 *
 * A run is named by the number that it begins with when it is made, and keeps that name when its first records are removed.
 */
import { GrowingBytes } from './growing-bytes.js';

/** A run is read as a whole, so a record costs no more than this. */
const RUN_BYTES_MAX = 4 * 1024;
/** A larger tail stands alone: its neighbours would be read with it. */
const ALONE_BYTES_MIN = 2 * 1024;
const OFFSET_MAX = 0xffff_ffff;
const NUMBER_BYTES = 4;

type Column = 'offset' | 'headEnd' | 'tailEnd';

/** Records in memory or as the engine has them. */
export abstract class Run {
  readonly id: number;
  abstract readonly count: number;

  constructor(id: number) {
    this.id = id;
  }

  protected abstract number(column: Column, index: number): number;
  protected abstract heads(start: number, end: number): Uint8Array;
  protected abstract tails(start: number, end: number): Uint8Array;

  /** Of heads and tails. */
  get bytes(): number {
    return this.bytesBefore(this.count, true);
  }

  seqAt(index: number): number {
    return index < this.count ? this.id + this.number('offset', index) : Infinity;
  }

  /** Where the first record with a number of at least `seq` is; `count` if there is none. */
  placeOf(seq: number): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.seqAt(middle) < seq) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The heads of the records in `[from, to)`, one after the other. To be copied. */
  headsOf(from: number, to: number): Uint8Array {
    return this.heads(this.#endBefore('headEnd', from), this.#endBefore('headEnd', to));
  }

  /** To be copied. */
  tailOf(index: number): Uint8Array {
    return this.tails(this.#endBefore('tailEnd', index), this.#endBefore('tailEnd', index + 1));
  }

  /** Of the heads before `index`, or of whole records. */
  bytesBefore(index: number, withTails: boolean): number {
    return this.#endBefore('headEnd', index) + (withTails ? this.#endBefore('tailEnd', index) : 0);
  }

  encodeHeads(): Uint8Array {
    const { count } = this;
    const heads = this.headsOf(0, count);
    const headsAt = NUMBER_BYTES * (1 + 3 * count);
    const bytes = new Uint8Array(headsAt + heads.length);
    const view = new DataView(bytes.buffer);
    view.setUint32(0, count, true);
    const column = NUMBER_BYTES * count;
    for (let i = 0, at = NUMBER_BYTES; i < count; i++, at += NUMBER_BYTES) {
      view.setUint32(at, this.number('offset', i), true);
      view.setUint32(at + column, this.number('headEnd', i), true);
      view.setUint32(at + 2 * column, this.number('tailEnd', i), true);
    }
    bytes.set(heads, headsAt);
    return bytes;
  }

  encodeTails(): Uint8Array {
    return this.tails(0, this.#endBefore('tailEnd', this.count));
  }

  #endBefore(column: 'headEnd' | 'tailEnd', index: number): number {
    return index === 0 ? 0 : this.number(column, index - 1);
  }
}

/** As the engine has it: nothing is taken apart before it is asked for. */
export class StoredRun extends Run {
  readonly count: number;
  readonly #view: DataView;
  readonly #encoded: Uint8Array;
  readonly #readTails: () => Uint8Array;
  #loadedTails: Uint8Array | undefined;

  private constructor(id: number, encoded: Uint8Array, count: number, tails: () => Uint8Array) {
    super(id);
    this.#encoded = encoded;
    this.#view = new DataView(encoded.buffer, encoded.byteOffset, encoded.length);
    this.count = count;
    this.#readTails = tails;
  }

  /** Undefined for bytes that are no run. `tails` is called when one is first asked for. */
  static decode(id: number, bytes: Uint8Array, tails: () => Uint8Array): StoredRun | undefined {
    if (bytes.length < NUMBER_BYTES) return undefined;
    const count = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, true);
    const headsAt = NUMBER_BYTES * (1 + 3 * count);
    if (headsAt > bytes.length) return undefined;
    const run = new StoredRun(id, bytes, count, tails);
    return run.bytesBefore(count, false) === bytes.length - headsAt ? run : undefined;
  }

  protected number(column: Column, index: number): number {
    const columns = column === 'offset' ? 0 : column === 'headEnd' ? this.count : 2 * this.count;
    return this.#view.getUint32(NUMBER_BYTES * (1 + columns + index), true);
  }

  protected heads(start: number, end: number): Uint8Array {
    const at = NUMBER_BYTES * (1 + 3 * this.count);
    return this.#encoded.subarray(at + start, at + end);
  }

  protected tails(start: number, end: number): Uint8Array {
    this.#loadedTails ??= this.#readTails();
    return this.#loadedTails.subarray(start, end);
  }
}

/** To which records are added. */
export class GrowingRun extends Run {
  readonly #numbers: Readonly<Record<Column, number[]>> = {
    offset: [],
    headEnd: [],
    tailEnd: [],
  };
  readonly #headBytes = new GrowingBytes();
  readonly #tailBytes = new GrowingBytes();

  get count(): number {
    return this.#numbers.offset.length;
  }

  /** Whether a record belongs here, behind the others. */
  accepts(seq: number, bytes: number, tailBytes: number): boolean {
    if (this.count === 0) return true;
    return (
      tailBytes < ALONE_BYTES_MIN &&
      this.bytes + bytes <= RUN_BYTES_MAX &&
      seq - this.id <= OFFSET_MAX
    );
  }

  add(seq: number, head: Uint8Array, tail: Uint8Array): void {
    const { offset, headEnd, tailEnd } = this.#numbers;
    offset.push(seq - this.id);
    headEnd.push(this.#headBytes.append(head));
    tailEnd.push(this.#tailBytes.append(tail));
  }

  /** Adds the records of another run in `[from, to)`, which stand behind those of this one. */
  addFrom(other: Run, from: number, to: number): this {
    for (let i = from; i < to; i++) {
      this.add(other.seqAt(i), other.headsOf(i, i + 1), other.tailOf(i));
    }
    return this;
  }

  /** Takes back what was added behind the first `count` records. */
  truncate(count: number): void {
    this.#headBytes.truncate(this.bytesBefore(count, false));
    this.#tailBytes.truncate(this.bytesBefore(count, true) - this.bytesBefore(count, false));
    for (const numbers of Object.values(this.#numbers)) numbers.length = count;
  }

  protected number(column: Column, index: number): number {
    return this.#numbers[column][index] ?? 0;
  }

  protected heads(start: number, end: number): Uint8Array {
    return this.#headBytes.view(start, end);
  }

  protected tails(start: number, end: number): Uint8Array {
    return this.#tailBytes.view(start, end);
  }
}
