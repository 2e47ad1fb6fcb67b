/**
 * The arithmetic of a member's memory: which limit is nearest, and how much of it clients may use. Nothing here changes a V8 flag, so a
 * member inside an application can use it too.
 */
import type { MemoryUse } from '@kv/member';

const MIB = 1024 * 1024;
/** V8 reports one heap limit for both generations. Up to this much of it belongs to the young generation. */
const YOUNG_BYTES_MAX = 96 * MIB;
/** An estimate of the memory that V8 does not report: code, stacks, and the caches of the database. */
const OTHER_BYTES = 64 * MIB;

/** An empty member takes about 100 MiB and refuses data at 80 % of its limit, so a lower limit leaves almost no room for keys. */
export const MEMORY_BYTES_MIN: number = 256 * 1024 * 1024;

export interface MemoryReading {
  /** The bytes in use on the heap after the last full collection. */
  readonly heapBytes: number;
  /** The size limit of the old generation. */
  readonly heapLimitBytes: number;
  readonly externalBytes: number;
  /** The memory limit of the process: that of its cgroup, or the memory of the machine. */
  readonly processLimitBytes: number;
}

/** Returns the use and the limit of the heap or of the whole process, whichever is closer to its limit. */
export function nearestLimit(reading: MemoryReading): MemoryUse {
  const { heapBytes, heapLimitBytes, externalBytes, processLimitBytes } = reading;
  const process = {
    usedBytes: heapBytes + externalBytes + OTHER_BYTES,
    limitBytes: processLimitBytes,
  };
  return heapBytes / heapLimitBytes > process.usedBytes / process.limitBytes
    ? { of: 'heap', usedBytes: heapBytes, limitBytes: heapLimitBytes, process }
    : { of: 'process', ...process };
}

/**
 * Returns the size limit of the old generation in bytes: `--max-old-space-size` if Node was given that, and otherwise
 * an estimate from V8's total heap limit.
 */
export function heapLimit(nodeOptions: string, limitOfAll: number): number {
  const configured = /--max[-_]old[-_]space[-_]size=(\d+)/.exec(nodeOptions)?.[1];
  if (configured !== undefined) return Number(configured) * MIB;
  return Math.max(limitOfAll - YOUNG_BYTES_MAX, limitOfAll / 2);
}

/** The part of the heap that is reserved for the member's own use. */
const OWN_HEAP_BYTES = 128 * 1024 * 1024;

/**
 * Returns half of the heap beyond the member's reserve (but at least a quarter of the heap), capped at a quarter of the
 * process's memory limit. The rest is left for the data and for garbage, because memory that a client has released
 * stays resident until the next collection.
 */
export function budgetBytes(heapLimitBytes: number, processLimitBytes: number): number {
  const ofHeap = Math.max((heapLimitBytes - OWN_HEAP_BYTES) / 2, heapLimitBytes / 4);
  return Math.floor(Math.min(ofHeap, processLimitBytes / 4));
}
