/**
 * Keeps blocks of records for reuse. Shared memory is freed only after a full garbage collection in both threads, and V8 does not count it
 * when it decides on one. If each large value had a block of its own, hundreds of MiB of them would pile up.
 */
import { BLOCK_BYTES, RecordBlock } from './record-block.js';

/** Blocks have few sizes, so that most fit a later record too. */
function sizeFor(recordBytes: number): number {
  let size = BLOCK_BYTES;
  while (size < recordBytes) size *= 2;
  return size;
}

export class SpareBlocks {
  readonly #bytesMax: number;
  /** The oldest first. */
  readonly #blocks: RecordBlock[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Returns an empty block with room for a record of this size. */
  take(recordBytes: number): RecordBlock {
    const size = sizeFor(recordBytes);
    const at = this.#blocks.findLastIndex(({ bytes }) => bytes.length === size);
    const [spare] = at < 0 ? [] : this.#blocks.splice(at, 1);
    if (spare === undefined) return new RecordBlock(size > this.#bytesMax ? recordBytes : size);
    this.#bytes -= size;
    return spare;
  }

  /** Takes back a block that no thread reads any longer. The oldest blocks make room for it, so the sizes follow the load. */
  give(block: RecordBlock): void {
    if (sizeFor(block.bytes.length) > this.#bytesMax) return;
    block.count = 0;
    this.#blocks.push(block);
    this.#bytes += block.bytes.length;
    while (this.#bytes > this.#bytesMax) this.#bytes -= this.#blocks.shift()?.bytes.length ?? 0;
  }
}
