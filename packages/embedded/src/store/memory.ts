/**
 * Measures the memory of the store's thread against its limit, so that the member refuses new data in time. Node's `resourceLimits` cover
 * only the JavaScript heap, but the key index is in buffers.
 *
 * The daemon keeps garbage small with V8 flags, which would affect the application. Here a high reading may be mostly garbage, and must not
 * raise the NOSPACE alarm. So it counts only once a full collection has confirmed it.
 */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import type { MemoryGauge, MemoryUse } from '@kv/server';
import { heapLimit, nearestLimit, provokeCollection } from '@kv/server/daemon';

/** The fraction of the limit above which the member refuses new data. */
const FULL_FRACTION = 0.8;
/** V8 frees buffers in the background after a collection, so a reading is trusted only this many ticks later. */
const SETTLE_TICKS = 2;
/** The ticks between two provoked collections, before and after the memory is known to be full. A tick is 100 ms by default. */
const SUSPECT_TICKS = 3;
const FULL_TICKS = 50;

export interface HeapPorts {
  /** Returns the current use, including garbage. */
  readonly read: () => MemoryUse;
  /** Returns how many full collections have finished. */
  readonly collectionCount: () => number;
  readonly provokeCollection: () => void;
}

const isFull = ({ usedBytes, limitBytes }: MemoryUse): boolean =>
  usedBytes > FULL_FRACTION * limitBytes;

/** Returns a gauge that reports full memory only if it is still full after a collection. The member calls it once per tick. */
export function confirmingGauge(ports: HeapPorts): MemoryGauge {
  let reported: MemoryUse = { ...ports.read(), usedBytes: 0 };
  let seenCount = ports.collectionCount();
  let ticksToSettle: number | undefined;
  let ticksSinceProvoked = Infinity;
  return () => {
    const use = ports.read();
    const hasCollected = ports.collectionCount() !== seenCount;
    seenCount = ports.collectionCount();
    ticksSinceProvoked += 1;
    if (!isFull(use) || ticksToSettle === 0) {
      reported = use;
      ticksToSettle = undefined;
    } else if (ticksToSettle !== undefined) ticksToSettle -= 1;
    else if (hasCollected) ticksToSettle = SETTLE_TICKS - 1;
    else if (ticksSinceProvoked >= (isFull(reported) ? FULL_TICKS : SUSPECT_TICKS)) {
      // A member that refuses writes allocates little. Without this, it would never notice that deletions have freed memory.
      ticksSinceProvoked = 0;
      ports.provokeCollection();
    }
    return reported;
  };
}

/** The limit of this thread's old generation. The application's `--max-old-space-size`, if it has one, replaces `resourceLimits`. */
export function threadHeapBytes(): number {
  return heapLimit('', getHeapStatistics().heap_size_limit);
}

export function threadGauge(limitBytes: number): MemoryGauge {
  let collectionCount = 0;
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { detail } = entry as { readonly detail?: { readonly kind: number } };
      if (detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR) collectionCount += 1;
    }
  }).observe({ entryTypes: ['gc'] });
  const limits = { heapLimitBytes: threadHeapBytes(), processLimitBytes: limitBytes };
  const read = (): MemoryUse => {
    const { used_heap_size: heapBytes, external_memory: externalBytes } = getHeapStatistics();
    return nearestLimit({ ...limits, heapBytes, externalBytes });
  };
  return confirmingGauge({ read, collectionCount: () => collectionCount, provokeCollection });
}
