/**
 * Writes a protobuf message of unknown size into one growing buffer; generated encoders drive it. `fork` leaves one byte for the
 * length of a message inside, `join` fills it in and moves the message up when one byte is too little.
 *
 * Invariant: 0 <= pos <= buffer.length, and no byte at or after `pos` is part of the result.
 */
import { utf8Encoder } from './utf8.js';
import { varintSize, writeHalves, writeVarint, writeVarint64 } from './varint.js';

const FIRST_BYTES = 512;
/** A buffer up to this size is kept for the next message. */
const KEPT_BYTES_MAX = 65_536;
/** Ten bytes of seven bits hold 64. */
const VARINT_BYTES_MAX = 10;
/** Up to here a loop over char codes is faster than a TextEncoder. */
const ASCII_LOOP_CHARS_MAX = 48;

/** Taken by the writer that is at work; absent meanwhile, so that a second one makes its own. */
let spare: Uint8Array | undefined;

export class WireWriter {
  #buffer: Uint8Array;
  #pos = 0;
  /** Where the open messages begin: the place of their length. */
  readonly #forks: number[] = [];

  constructor() {
    this.#buffer = spare ?? new Uint8Array(FIRST_BYTES);
    spare = undefined;
  }

  /** The bytes written, in a new array. The writer is of no use afterwards. */
  finish(): Uint8Array {
    const result = this.#buffer.slice(0, this.#pos);
    if (this.#buffer.length <= KEPT_BYTES_MAX) spare = this.#buffer;
    return result;
  }

  /** Starts a message or a packed list, of which the length will precede it. */
  fork(): this {
    this.#reserve(1);
    this.#forks.push(this.#pos++);
    return this;
  }

  /** Ends what the last `fork` started. */
  join(): this {
    const start = this.#forks.pop() ?? 0;
    const length = this.#pos - start - 1;
    const more = varintSize(length) - 1;
    if (more > 0) {
      this.#reserve(more);
      this.#buffer.copyWithin(start + 1 + more, start + 1, this.#pos);
      this.#pos += more;
    }
    writeVarint(this.#buffer, start, length);
    return this;
  }

  /** Throws for what is no unsigned integer of 32 bits. Tags are written with this. */
  uint32(value: number): this {
    if (value >>> 0 !== value) throw new RangeError(`${value} is no uint32`);
    this.#reserve(VARINT_BYTES_MAX);
    this.#pos = writeVarint(this.#buffer, this.#pos, value);
    return this;
  }

  /** A negative number takes ten bytes, as a 64-bit number would. Enums are written with this. */
  int32(value: number): this {
    if ((value | 0) !== value) throw new RangeError(`${value} is no int32`);
    this.#reserve(VARINT_BYTES_MAX);
    this.#pos = writeHalves(this.#buffer, this.#pos, value >>> 0, value < 0 ? 0xffff_ffff : 0);
    return this;
  }

  /** The caller has checked the range. */
  uint64(value: bigint): this {
    return this.int64(value);
  }

  /** The caller has checked the range. */
  int64(value: bigint): this {
    this.#reserve(VARINT_BYTES_MAX);
    this.#pos = writeVarint64(this.#buffer, this.#pos, value);
    return this;
  }

  bool(value: boolean): this {
    this.#reserve(1);
    this.#buffer[this.#pos++] = value ? 1 : 0;
    return this;
  }

  /** Copies. */
  bytes(value: Uint8Array): this {
    this.uint32(value.length);
    this.#reserve(value.length);
    this.#buffer.set(value, this.#pos);
    this.#pos += value.length;
    return this;
  }

  /** Half a surrogate pair becomes U+FFFD, for it has no UTF-8. */
  string(value: string): this {
    if (value.length <= ASCII_LOOP_CHARS_MAX && this.#ascii(value)) return this;
    return this.bytes(utf8Encoder.encode(value));
  }

  /** Writes a short text of ASCII. False, and nothing written, for another. */
  #ascii(value: string): boolean {
    this.#reserve(1 + value.length);
    let at = this.#pos + 1;
    for (let i = 0; i < value.length; i++) {
      const code = value.charCodeAt(i);
      if (code > 0x7f) return false;
      this.#buffer[at++] = code;
    }
    this.#buffer[this.#pos] = value.length;
    this.#pos = at;
    return true;
  }

  #reserve(length: number): void {
    const needed = this.#pos + length;
    if (needed <= this.#buffer.length) return;
    // Of few sizes: one that is a little larger than half of what is kept would soon be doubled beyond it.
    const larger = new Uint8Array(2 ** Math.ceil(Math.log2(needed)));
    larger.set(this.#buffer.subarray(0, this.#pos));
    this.#buffer = larger;
  }
}
