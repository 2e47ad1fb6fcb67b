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
import { confirmingGauge, heapLimit, nearestLimit, provokeCollection } from '@kv/server/daemon';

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
