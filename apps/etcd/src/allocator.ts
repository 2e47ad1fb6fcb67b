/**
 * Controls when glibc returns freed memory to the system. Buffers are allocated with `malloc`, which by itself shrinks its heap
 * only from the end, so a single live buffer keeps everything below it resident. V8's heap cannot reuse that memory. A
 * flood that fills buffers, followed by one that fills V8's heap, would thus need the sum of both peaks.
 */
import { importFfi } from '@kv/base/ffi';

/** Resident memory must have grown by this much since the last trim before the next one is worth its time. */
const TRIM_GROWTH_BYTES: number = 16 * 1024 * 1024;

/** After a peak, resident memory stays high without growing. It is then trimmed at every so many checks. */
const CHECKS_PER_TRIM = 20;

const CHECK_INTERVAL_MS = 50;

/** With the usual heap limit, freed memory is returned this often. Every second would cost a busy member a tenth of its CPU time. */
const RETURN_INTERVAL_MS = 10_000;

/** V8 has freed the buffers of a full collection within this time. */
const SWEEP_MS = 500;
/** Full collections bring a trim forward to at most this often. */
const RETURN_INTERVAL_MS_MIN = 3000;

/** The numbers of two parameters of mallopt(3). */
const M_TRIM_THRESHOLD = -1;
const M_MMAP_THRESHOLD = -3;

/** The free memory that may stay at the end of a heap of a busy process. It is enough for the large responses of one event-loop iteration. */
const BUSY_SPARE_BYTES = 8 * 1024 * 1024;
/** Each thread has a heap of its own, and `malloc_trim` shortens only that of the main thread. So a process that is not busy spares less. */
const SPARE_BYTES = 512 * 1024;

/** Smaller blocks come from the heap. That includes the largest request and the parts of a response. */
const MAPPED_BYTES_MIN = 2 * 1024 * 1024;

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
 * Returns a function that lets glibc keep a few freed mebibytes while the process is busy. With a low threshold it shrinks the heap as soon as two large responses have been freed, and the next ones
 * then pay a page fault for every 4 KiB.
 * A threshold that the operator has set in the environment stays in force.
 */
export async function spareMemorySwitch(
  env: NodeJS.ProcessEnv,
): Promise<((isBusy: boolean) => void) | undefined> {
  const isTuned =
    'MALLOC_MMAP_THRESHOLD_' in env ||
    'MALLOC_TRIM_THRESHOLD_' in env ||
    /glibc\.malloc\.(mmap|trim)_threshold=/.test(env['GLIBC_TUNABLES'] ?? '');
  if (isTuned) return undefined;
  try {
    const { dlopen } = await importFfi();
    const libc = dlopen(null, {
      // Only glibc has this function, and other libraries number the parameters differently.
      gnu_get_libc_version: { return: 'pointer', arguments: [] },
      mallopt: { return: 'i32', arguments: ['i32', 'i32'] },
    });
    // Setting either threshold stops glibc from adjusting the other, so both must be set.
    libc.functions.mallopt(M_MMAP_THRESHOLD, MAPPED_BYTES_MIN);
    const keep = (isBusy: boolean): void => {
      libc.functions.mallopt(M_TRIM_THRESHOLD, isBusy ? BUSY_SPARE_BYTES : SPARE_BYTES);
    };
    keep(false);
    return keep;
  } catch {
    // The C library is not glibc, or this Node cannot call it. Large responses then only take more CPU time.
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

/**
 * Returns freed memory from time to time, until the process exits. Otherwise the compilers' and a burst's peaks would stay resident for good,
 * and an idle member would hold a quarter more memory.
 * The result brings the next trim forward. Call it after a full garbage collection.
 */
export function returnFreedMemory(allocator: Pick<Allocator, 'trim'>): () => void {
  let timer: NodeJS.Timeout | undefined;
  let earlyAtMs = -Infinity;
  const trimAfter = (delayMs: number): void => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      allocator.trim();
      trimAfter(RETURN_INTERVAL_MS);
    }, delayMs).unref();
  };
  trimAfter(RETURN_INTERVAL_MS);
  return () => {
    if (performance.now() - earlyAtMs < RETURN_INTERVAL_MS_MIN) return;
    earlyAtMs = performance.now();
    trimAfter(SWEEP_MS);
  };
}
