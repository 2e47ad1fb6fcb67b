/**
 * Reports how close the process is to its memory limit. The member uses it to refuse data in time, because a process
 * that runs out of memory is killed without a useful message.
 */

export interface MemoryUse {
  /** Which limit is closest to being reached: that of the JavaScript heap, or that of the whole process. */
  readonly of: 'heap' | 'process';
  readonly usedBytes: number;
  readonly limitBytes: number;
}

/** Returns the current memory usage, not counting garbage. It is called on every tick. */
export type MemoryGauge = () => MemoryUse;
