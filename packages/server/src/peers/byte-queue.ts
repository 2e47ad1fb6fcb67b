/**
 * A queue of the chunks received from a socket, from which a decoder takes pieces of any size. A piece is copied only
 * if it spans several chunks.
 */
import { bufferOver } from '@kv/base';
import { invariant } from '@kv/wire';

export class ByteQueue {
  #chunks: Buffer[] = [];
  /** The read position: the index of the first chunk with unread bytes, and the offset within that chunk. */
  #head = 0;
  #at = 0;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Appends a chunk without copying it. The caller must not modify the chunk afterwards. */
  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#chunks.push(bufferOver(chunk));
    this.#length += chunk.length;
  }

  /**
   * Removes and returns the next `size` bytes, which must be available. The result is a view of a chunk, or a copy if
   * the bytes span several chunks.
   */
  take(size: number): Buffer {
    invariant(size <= this.#length, 'only bytes that are there are taken', {
      size,
      length: this.#length,
    });
    const first = this.#chunks[this.#head];
    if (first === undefined || size === 0) return Buffer.alloc(0);
    if (first.length - this.#at >= size) return this.#takeFrom(first, size);
    const whole = Buffer.allocUnsafe(size);
    for (let filled = 0; filled < size;) {
      const chunk = this.#chunks[this.#head];
      if (chunk === undefined) break;
      const part = this.#takeFrom(chunk, Math.min(size - filled, chunk.length - this.#at));
      filled += part.copy(whole, filled);
    }
    return whole;
  }

  /**
   * Removes the next four bytes, which must be available, and returns them as a big-endian number. It allocates nothing
   * if they lie in one chunk.
   */
  takeUint32(): number {
    const first = this.#chunks[this.#head];
    if (first === undefined || first.length - this.#at < 4) return this.take(4).readUInt32BE(0);
    const value = first.readUInt32BE(this.#at);
    this.#advance(first, 4);
    return value;
  }

  #takeFrom(chunk: Buffer, size: number): Buffer {
    const taken = chunk.subarray(this.#at, this.#at + size);
    this.#advance(chunk, size);
    return taken;
  }

  #advance(chunk: Buffer, size: number): void {
    this.#at += size;
    this.#length -= size;
    if (this.#at < chunk.length) return;
    this.#at = 0;
    this.#head += 1;
    if (this.#head < this.#chunks.length) return;
    this.#chunks = [];
    this.#head = 0;
  }
}
