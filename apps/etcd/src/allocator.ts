/**
 * Makes glibc return freed memory to the system. Buffers are allocated with `malloc`, which by itself shrinks its heap
 * only from the end, so a single live buffer keeps everything below it resident. V8's heap cannot reuse that memory. A
 * flood that fills buffers, followed by one that fills V8's heap, would thus need the sum of both peaks.
 */
import { importFfi } from './ffi.js';

/** Resident memory must have grown by this much since the last trim before the next one is worth its time. */
export const TRIM_GROWTH_BYTES: number = 16 * 1024 * 1024;

/** After a peak, resident memory stays high without growing. It is then trimmed at every so many checks. */
const CHECKS_PER_TRIM = 20;

const CHECK_INTERVAL_MS = 50;

export interface Allocator {
  residentBytes(): number;
  /** Returns all free pages to the system. Using them again costs a page fault each. */
  trim(): void;
}

/** Returns undefined unless the C library is glibc and Node can call it. */
export async function findAllocator(): Promise<Allocator | undefined> {
  try {
    const { dlopen } = await importFfi();
    const libc = dlopen(null, { malloc_trim: { return: 'i32', arguments: ['u64'] } });
    return {
      residentBytes: () => process.memoryUsage.rss(),
      trim: () => void libc.functions.malloc_trim(0n),
    };
  } catch {
    // The C library has no such function, or this Node has no `node:ffi` or does not permit its use.
    return undefined;
  }
}

/**
 * Trims the allocator while resident memory is above `thresholdBytes`, until the process exits: whenever it has grown,
 * and otherwise once a second. A member that stays below the threshold pays nothing.
 */
export function limitFreedMemory(allocator: Allocator, thresholdBytes: number): void {
  let floorBytes = 0;
  let checks = 0;
  setInterval(() => {
    const bytes = allocator.residentBytes();
    floorBytes = Math.min(floorBytes, bytes);
    if (bytes <= thresholdBytes) return;
    if (bytes - floorBytes < TRIM_GROWTH_BYTES && ++checks < CHECKS_PER_TRIM) return;
    checks = 0;
    allocator.trim();
    floorBytes = allocator.residentBytes();
  }, CHECK_INTERVAL_MS).unref();
}
