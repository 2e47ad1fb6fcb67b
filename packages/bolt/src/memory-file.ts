/** A database in memory: for tests, and for stores that have no disk. */
import type { ByteSink, ByteSource } from './ports.js';

export class MemoryFile implements ByteSource, ByteSink {
  readonly name: string = 'memory';
  #content: Uint8Array;
  #length: number;

  /** `bytes` are not copied, and not to be changed while this is read. */
  constructor(bytes: Uint8Array = new Uint8Array(0)) {
    this.#content = bytes;
    this.#length = bytes.length;
  }

  get bytes(): number {
    return this.#length;
  }

  /** All of it, as a view until the next `write`. */
  get contents(): Uint8Array {
    return this.#content.subarray(0, this.#length);
  }

  read(at: number, length: number): Uint8Array {
    return this.#content.slice(at, at + length);
  }

  write(bytes: Uint8Array, at: number): void {
    const end = at + bytes.length;
    if (end > this.#content.length) {
      const grown = new Uint8Array(Math.max(end, 2 * this.#content.length));
      grown.set(this.#content);
      this.#content = grown;
    }
    this.#content.set(bytes, at);
    this.#length = Math.max(this.#length, end);
  }
}
