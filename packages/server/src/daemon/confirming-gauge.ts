/** Keeps garbage from raising the NOSPACE alarm: a high reading of the memory counts only once a full garbage collection has confirmed it. */
import type { MemoryGauge, MemoryUse } from '@kv/member';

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
  /** Returns whether a reading counts without confirmation. By default none does. */
  readonly isCertain?: (use: MemoryUse) => boolean;
}

const isFull = ({ usedBytes, limitBytes }: MemoryUse): boolean =>
  usedBytes > FULL_FRACTION * limitBytes;

/** Returns a gauge that reports full memory only if it is still full after a collection. The member calls it once per tick. */
export function confirmingGauge(ports: HeapPorts): MemoryGauge {
  let reported: MemoryUse | undefined;
  let seenCount = ports.collectionCount();
  let ticksToSettle: number | undefined;
  let ticksSinceProvoked = Infinity;
  return () => {
    const use = ports.read();
    // A start that finds the memory full must not conclude that it has plenty.
    reported ??= { ...use, usedBytes: Math.floor(FULL_FRACTION * use.limitBytes) };
    const hasCollected = ports.collectionCount() !== seenCount;
    seenCount = ports.collectionCount();
    ticksSinceProvoked += 1;
    if (!isFull(use) || ticksToSettle === 0 || ports.isCertain?.(use) === true) {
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
