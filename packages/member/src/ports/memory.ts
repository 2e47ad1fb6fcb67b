/**
 * Reports how close the process is to its memory limit. The member uses it to refuse data in time, because a process
 * that runs out of memory is killed without a useful message.
 */

export interface MemoryUse {
  /** Which limit is closest to being reached: that of the JavaScript heap, or that of the whole process. */
  readonly of: 'heap' | 'process';
  readonly usedBytes: number;
  readonly limitBytes: number;
  /** The figures of the whole process, if those above are the heap's. */
  readonly process?: { readonly usedBytes: number; readonly limitBytes: number };
}

/** Returns the current memory usage, not counting garbage. It is called on every tick. */
export type MemoryGauge = () => MemoryUse;

/**
 * The fraction of the memory limit above which the member refuses new data. The remainder is reserved for deletions,
 * compactions and reads.
 */
export const MEMORY_PART_MAX = 0.8;

/** Returns how many more bytes of buffers, such as log entries or a key index, the member can hold before it refuses new data. */
export function spareBytesOf(use: MemoryUse | undefined): number {
  if (use === undefined) return Infinity;
  const { usedBytes, limitBytes } = use.process ?? use;
  return Math.max(0, MEMORY_PART_MAX * limitBytes - usedBytes);
}
