/** A contiguous buffer that grows as bytes are appended. */
const FIRST_BYTES = 1024;

export class GrowingBytes {
  #bytes = new Uint8Array(0);
  #length = 0;

  /** Returns the length. */
  append(added: Uint8Array): number {
    const length = this.#length + added.length;
    if (length > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(FIRST_BYTES, length, 2 * this.#length));
      grown.set(this.view(0, this.#length));
      this.#bytes = grown;
    }
    this.#bytes.set(added, this.#length);
    this.#length = length;
    return length;
  }

  truncate(length: number): void {
    this.#length = length;
  }

  /** Returns a view of `[start, end)`. It is valid until the buffer is truncated below `end`. */
  view(start: number, end: number): Uint8Array {
    return this.#bytes.subarray(start, end);
  }
}
