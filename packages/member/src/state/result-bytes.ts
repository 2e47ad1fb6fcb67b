/** A writer and a reader for the records of kept results, which consist of varints and of byte strings that follow their length. */
import { writeVarint } from '@kv/wire';

const VARINT_BYTES_MAX = 10;

/** A buffer that grows as needed and is reused, so that writing a record allocates nothing. */
export class ResultWriter {
  bytes: Buffer = Buffer.alloc(0);
  length = 0;

  number(value: number): void {
    this.#reserve(VARINT_BYTES_MAX);
    this.length = writeVarint(this.bytes, this.length, value);
  }

  /** Appends the bytes from `start` to `end`, after their length. */
  string(source: Uint8Array, start = 0, end: number = source.length): void {
    this.number(end - start);
    this.raw(source, start, end);
  }

  raw(source: Uint8Array, start: number, end: number): void {
    this.#reserve(end - start);
    const { bytes } = this;
    let at = this.length;
    // For the usual few bytes, a loop is faster than creating a view to copy from.
    if (end - start > 64) bytes.set(source.subarray(start, end), at);
    else for (let from = start; from < end; from++) bytes[at++] = source[from] ?? 0;
    this.length += end - start;
  }

  /** Returns what was written. The view is valid until the next write. */
  view(): Buffer {
    return this.bytes.subarray(0, this.length);
  }

  #reserve(count: number): void {
    if (this.length + count <= this.bytes.length) return;
    const larger = Buffer.alloc(2 * (this.length + count));
    this.bytes.copy(larger, 0, 0, this.length);
    this.bytes = larger;
  }
}

export class ResultReader {
  at = 0;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get done(): boolean {
    return this.at >= this.#bytes.length;
  }

  number(): number {
    let value = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 128) {
      byte = this.#bytes[this.at++] ?? 0;
      value += (byte & 0x7f) * scale;
    }
    return value;
  }

  string(): Uint8Array {
    return this.#bytes.subarray(this.skipString(), this.at);
  }

  /** Moves past a byte string, and returns the offset at which its bytes start. */
  skipString(): number {
    const length = this.number();
    this.at += length;
    return this.at - length;
  }
}
