/**
 * Decides when dead buffers are worth a full garbage collection. V8 waits until the heap and its buffers have tripled. That suits a flood, but a
 * member with few requests would carry twice its live memory as garbage for half an hour.
 */

const MIB = 1024 * 1024;
/** The buffers must have grown by this much since the last full collection, and by this share of all memory that it has left. */
const GROWTH_BYTES_MIN = 10 * MIB;
const GROWTH_SHARE_MIN = 0.2;
/** A collection takes about 2 ms for each MiB of heap. These pauses keep the additional ones below half a percent of a core. */
const PAUSE_MS_MIN = 15_000;
const PAUSE_MS_PER_HEAP_MIB = 400;

export class OldBuffers {
  #collectedMs = 0;
  #heapBytes = 0;
  /** The least size since the last full collection. The size right after it still includes what V8 is freeing in the background. */
  #leastBytes = Infinity;

  /** Call this after each full collection. */
  collected(nowMs: number, heapBytes: number): void {
    this.#collectedMs = nowMs;
    this.#heapBytes = heapBytes;
    this.#leastBytes = Infinity;
  }

  /** Returns whether a collection is due. If so, the caller must start one. */
  take(nowMs: number, bufferBytes: number): boolean {
    const least = (this.#leastBytes = Math.min(this.#leastBytes, bufferBytes));
    const growthMin = Math.max(GROWTH_BYTES_MIN, GROWTH_SHARE_MIN * (least + this.#heapBytes));
    const pauseMs = Math.max(PAUSE_MS_MIN, (PAUSE_MS_PER_HEAP_MIB * this.#heapBytes) / MIB);
    if (bufferBytes - least < growthMin || nowMs - this.#collectedMs < pauseMs) return false;
    this.#collectedMs = nowMs;
    return true;
  }
}
