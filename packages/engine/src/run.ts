/**
 * A run stores neighbouring records as one value of the engine, because a call into the engine costs more than a record
 * does.
 *
 * ```
 *   heads  count | seq - id of each | where each head ends | where each tail ends | heads     (numbers of 4 bytes, little endian)
 *   tails  tails
 * ```
 *
 * The ID of a run is the number of its first record at its creation. It keeps that ID when its first records are
 * deleted.
 */
import { GrowingBytes } from './growing-bytes.js';

/** A run is read as a whole, so this bounds the cost of reading a small record. */
const RUN_BYTES_MAX = 4 * 1024;
/**
 * A record with a tail of this size starts a new run, so that reads of the records before it need not load that tail.
 */
const ALONE_BYTES_MIN = 2 * 1024;
const OFFSET_MAX = 0xffff_ffff;
const NUMBER_BYTES = 4;

type Column = 'offset' | 'headEnd' | 'tailEnd';

/** A run of records, either being built in memory or as stored in the engine. */
export abstract class Run {
  readonly id: number;
  abstract readonly count: number;

  constructor(id: number) {
    this.id = id;
  }

  protected abstract number(column: Column, index: number): number;
  protected abstract heads(start: number, end: number): Uint8Array;
  protected abstract tails(start: number, end: number): Uint8Array;

  /** The total size of all heads and tails. */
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

  /** Returns the concatenated heads of the records in `[from, to)` as a view. Copy it to keep it. */
  headsOf(from: number, to: number): Uint8Array {
    return this.heads(this.#endBefore('headEnd', from), this.#endBefore('headEnd', to));
  }

  /** Returns a view. Copy it to keep it. */
  tailOf(index: number): Uint8Array {
    return this.tails(this.#endBefore('tailEnd', index), this.#endBefore('tailEnd', index + 1));
  }

  /** Returns the size of the records before `index`, with or without their tails. */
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

/** A run as the engine stores it. Its fields are decoded on demand. */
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

  /** Returns undefined if the bytes are not a valid run. `tails` is called when a tail is first needed. */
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

/** A run in memory, to which records can be appended. */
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

  /** Whether a record can be appended to this run. */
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

  /** Appends the records in `[from, to)` of another run, which must come after those of this one. */
  addFrom(other: Run, from: number, to: number): this {
    for (let i = from; i < to; i++) {
      this.add(other.seqAt(i), other.headsOf(i, i + 1), other.tailOf(i));
    }
    return this;
  }

  /** Removes all but the first `count` records. */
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
