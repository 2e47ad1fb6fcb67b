/** Collects a request body in linear time and with little memory overhead, even if its bytes arrive one at a time. */
import { bufferOver } from '@kv/base';
import { freeBytes } from '@kv/rpc';
import type { Pacer } from './pacer.js';

const NO_BYTES = Buffer.alloc(0);
/**
 * A buffer of at least this size is freed as soon as it is outgrown or discarded. Under a flood of large requests, such
 * garbage would otherwise reach a multiple of the memory budget before it is collected.
 */
const FREED_BYTES_MIN = 32 * 1024;

/**
 * A byte buffer that doubles its capacity when it is full. A list of the received pieces would cost about a hundred
 * bytes per piece, however small the pieces are.
 */
export class ByteCollector {
  #buffer: Buffer = NO_BYTES;
  #length = 0;
  #hasGrown = false;

  get length(): number {
    return this.#length;
  }

  /**
   * The memory to charge for the collector. A buffer that has grown counts twice, because the allocator may keep
   * the memory of its smaller predecessors, which add up to the same size.
   */
  get heldBytes(): number {
    return this.#hasGrown ? 2 * this.#buffer.length : this.#buffer.length;
  }

  /** Appends a piece. The first piece is kept without copying, because most bodies consist of only one. */
  add(piece: Uint8Array): void {
    const length = this.#length + piece.length;
    if (this.#length === 0) {
      this.#buffer = bufferOver(piece);
    } else {
      if (length > this.#buffer.length) {
        const larger = Buffer.allocUnsafeSlow(Math.max(length, 2 * this.#buffer.length));
        this.#buffer.copy(larger, 0, 0, this.#length);
        this.#free();
        this.#buffer = larger;
        this.#hasGrown = true;
      }
      this.#buffer.set(piece, this.#length);
    }
    this.#length = length;
  }

  /** Returns the collected bytes and empties the collector. */
  take(): Buffer {
    const buffer = this.#buffer;
    const length = this.#length;
    this.#reset();
    return length === buffer.length ? buffer : buffer.subarray(0, length);
  }

  /** Empties the collector, and frees its memory without waiting for a garbage collection. */
  discard(): void {
    this.#free();
    this.#reset();
  }

  #reset(): void {
    this.#buffer = NO_BYTES;
    this.#length = 0;
    this.#hasGrown = false;
  }

  /** Only a buffer that has grown is the collector's own. The first piece belongs to the caller. */
  #free(): void {
    if (this.#hasGrown && this.#buffer.length >= FREED_BYTES_MIN) freeBytes(this.#buffer);
  }
}

/** Reads a whole request body. Returns undefined as soon as the body exceeds `bytesMax`. */
export async function readBody(
  body: AsyncIterable<Uint8Array>,
  bytesMax: number,
  pacer: Pacer,
): Promise<Buffer | undefined> {
  const collector = new ByteCollector();
  try {
    for await (const piece of body) {
      if (collector.length + piece.length > bytesMax) return undefined;
      collector.add(piece);
      const room = pacer.received(collector.heldBytes);
      if (room !== undefined) await room;
    }
    return collector.take();
  } finally {
    collector.discard();
  }
}
