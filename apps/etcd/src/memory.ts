/**
 * Measures how close the process is to its memory limits, so that the member can refuse writes before it runs out. The
 * heap is measured after each full garbage collection, because its growth in between is mostly garbage. The process's
 * use also includes the buffers outside the heap, which hold the key index. Threads and helper processes count with a fixed
 * amount, so that their temporary memory never raises NOSPACE. Optional work asks `freeMemoryBytes` instead.
 *
 * V8 collects only after much has been allocated. A member that refuses writes allocates little, so it would not notice
 * that deleted keys have freed memory. Near a limit, the gauge therefore triggers a collection from time to time.
 */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import type { MemoryGauge, MemoryUse } from '@kv/server';
import { limitDeadBuffers } from '@kv/server/internal';
import { confirmingGauge, heapLimit, nearestLimit, provokeCollection } from '@kv/server/daemon';
import { findAllocator, limitFreedMemory, returnFreedMemory } from './allocator.js';
import {
  countBuffers,
  HAS_LITTLE_MEMORY,
  letHeapGrow,
  letYoungGenerationGrow,
  limitYoungGeneration,
} from './heap.js';
import { followMemoryLimit } from './memory-limit.js';
import { OldBuffers } from './old-buffers.js';

/**
 * Above this fraction of a memory limit, the memory gauge triggers garbage collections. It is a little below the
 * fraction at which the member refuses writes.
 */
const NEARLY_FULL_FRACTION = 0.75;
/** Above this fraction, the member cannot afford to accept data while a garbage collection tells it how many buffers are dead. */
const URGENT_FRACTION = 0.9;
/**
 * The minimum time between two garbage collections that the gauge triggers. One takes up to a second of CPU time per
 * GiB, mostly concurrently with other work.
 */
const COLLECTION_INTERVAL_MS = 10_000;
/** With little memory, freed memory is returned to the system once the process is this many times as large as its heap limit. */
const TRIM_ABOVE_HEAP_LIMITS = 1.25;
/** From this multiple on, any further growth forces a full collection. */
const COLLECT_ABOVE_HEAP_LIMITS = 1.5;

/** The buffers are measured again once the thread has worked for this long. In an idle member that takes a second or two. */
const WORK_MS_PER_MEASUREMENT = 5;

/** Asking V8 at every tick would take a tenth of an idle member's CPU time, although nothing has changed. */
function bufferMeter(): () => number {
  let last = { bytes: 0, workedMs: -Infinity };
  return () => {
    const workedMs = performance.now() - performance.nodeTiming.idleTime;
    if (workedMs - last.workedMs >= WORK_MS_PER_MEASUREMENT) {
      last = { bytes: getHeapStatistics().external_memory, workedMs };
    }
    return last.bytes;
  };
}

/** The process is flooded while it has this many garbage collections within this time. Their durations would depend on the machine's load. */
const FLOOD_COLLECTIONS = 16;
const FLOOD_MS = 1000;

/** Returns a function that takes the newest garbage collections, and returns whether a larger young generation is worth its memory. */
export function floodMeter(): (collections: readonly { readonly startTime: number }[]) => boolean {
  let timesMs: readonly number[] = [];
  return (collections) => {
    timesMs = [...timesMs, ...collections.map(({ startTime }) => startTime)].slice(
      -FLOOD_COLLECTIONS,
    );
    const spanMs = (timesMs.at(-1) ?? Infinity) - (timesMs[0] ?? 0);
    return timesMs.length === FLOOD_COLLECTIONS && spanMs < FLOOD_MS;
  };
}

/**
 * Creates the memory gauge of this process. It observes garbage collections until the process exits, and also adjusts
 * the heap flags after them. While `mayCollect` returns false, it starts no collection that only saves memory.
 */
export function memoryGauge(mayCollect: () => boolean): MemoryGauge {
  let heapBytes = 0;
  let collectionCount = 0;
  let returnSoon = (): void => undefined;
  const oldBuffers = new OldBuffers();
  const measureFlood = floodMeter();
  new PerformanceObserver((list) => {
    const isFlooded = measureFlood(list.getEntries());
    letYoungGenerationGrow(isFlooded);
    limitYoungGeneration();
    const isFull = list.getEntries().some((entry) => {
      const { detail } = entry as { readonly detail?: { readonly kind: number } };
      return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
    });
    if (!isFull) return;
    collectionCount += 1;
    if (!isFlooded) returnSoon();
    const { used_heap_size: usedBytes, external_memory: externalBytes } = getHeapStatistics();
    heapBytes = usedBytes;
    oldBuffers.collected(performance.now(), heapBytes);
    letHeapGrow(heapBytes);
    countBuffers(externalBytes);
  }).observe({ entryTypes: ['gc'] });
  const processLimitAt = followMemoryLimit();
  const heapLimitBytes = heapLimit(
    [process.env['NODE_OPTIONS'], ...process.execArgv].join(' '),
    getHeapStatistics().heap_size_limit,
  );
  if (HAS_LITTLE_MEMORY) {
    limitDeadBuffers({ residentBytes: COLLECT_ABOVE_HEAP_LIMITS * heapLimitBytes });
  }
  void findAllocator().then((allocator) => {
    if (allocator === undefined) return;
    returnSoon = returnFreedMemory(allocator);
    if (HAS_LITTLE_MEMORY) limitFreedMemory(allocator, TRIM_ABOVE_HEAP_LIMITS * heapLimitBytes);
  });
  const bufferBytes = bufferMeter();
  let collectedAtMs = 0;
  const read = (): MemoryUse => {
    const externalBytes = bufferBytes();
    const nowMs = performance.now();
    const processLimitBytes = processLimitAt(nowMs);
    const use = nearestLimit({ heapBytes, heapLimitBytes, externalBytes, processLimitBytes });
    const isDue = nowMs - collectedAtMs > COLLECTION_INTERVAL_MS;
    if (isDue && use.usedBytes > NEARLY_FULL_FRACTION * use.limitBytes) {
      collectedAtMs = nowMs;
      provokeCollection();
    } else if (mayCollect() && oldBuffers.take(nowMs, externalBytes)) provokeCollection();
    return use;
  };
  return confirmingGauge({
    read,
    collectionCount: () => collectionCount,
    provokeCollection,
    isCertain: (use) => use.of === 'heap' || use.usedBytes > URGENT_FRACTION * use.limitBytes,
  });
}
