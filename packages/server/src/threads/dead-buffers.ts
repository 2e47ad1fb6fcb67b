/**
 * Forces garbage collections when V8 would wait too long. Sockets and large values allocate many buffers but few
 * JavaScript objects, and V8 lets about 64 MiB of dead buffers pile up in each thread's young generation, and several
 * times as much in the old one. The allocator then keeps that memory resident.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { provokeCollection } from './provoke-collection.js';

type CollectionType = 'minor' | 'major';

/** A minor collection is forced when the memory of buffers has grown by this much since the last one. */
export const MINOR_GROWTH_BYTES: number = 8 * 1024 * 1024;

/**
 * A full collection is forced when it has grown by this much despite the minor ones. That happens under a flood: the
 * buffers of a client grow old while they wait, and die when it is shed. V8's incremental collection falls behind then,
 * because it advances with the allocation of objects.
 */
export const MAJOR_GROWTH_BYTES: number = 32 * 1024 * 1024;

export const RESIDENT_GROWTH_BYTES: number = 8 * 1024 * 1024;

/** After a full collection, the thread works for at least this many times as long before the next one is forced. */
const WORK_PER_PAUSE = 3;

/**
 * The polling period right after a forced collection. It lengthens gradually to `IDLE_PERIOD_MS` while no collection is
 * needed.
 */
const BUSY_PERIOD_MS = 5;
const IDLE_PERIOD_MS = 100;

/** One small buffer that lives keeps a whole block of Node's pool, with all the dead ones in it. Node's default is 64 KiB. */
const POOL_BYTES = 8 * 1024;

/** The heap of one thread. */
export interface Heap {
  bufferBytes(): number;
  /** The resident memory of the whole process. */
  residentBytes(): number;
  collect(type: CollectionType): void;
}

type Collector = (options: { readonly type: CollectionType }) => void;
let gc: Collector | undefined;

/** Forced collections protect the memory limit, so they stay when the tuning of V8 is off. */
function findCollector(): Collector {
  // `--expose-gc` applies to the whole process and is left set. Clearing it could hide `gc` from another thread
  // that is about to fetch it.
  setFlagsFromString('--expose-gc');
  const exposed = runInNewContext('globalThis.gc') as Collector | undefined;
  return exposed ?? collectWithoutFlag;
}

/** The fallback for a V8 that ignores the flag. It cannot collect the young generation alone. */
const collectWithoutFlag: Collector = ({ type }) => {
  if (type === 'major') provokeCollection();
};

const OWN_HEAP: Heap = {
  bufferBytes: () => getHeapStatistics().external_memory,
  residentBytes: () => process.memoryUsage.rss(),
  collect: (type) => {
    gc ??= findCollector();
    gc({ type });
  },
};

/** Collects the young generation of this thread, which takes about a millisecond. */
export function collectYoungGarbage(): void {
  OWN_HEAP.collect('minor');
}

export interface DeadBufferLimits {
  /** Replaces {@link MAJOR_GROWTH_BYTES}. */
  readonly majorGrowthBytes?: number;
  /**
   * Above this size of the process, a full collection is also forced whenever the process has grown by {@link RESIDENT_GROWTH_BYTES}. The
   * garbage of each heap and thread is bounded, but their peaks can coincide.
   */
  readonly residentBytes?: number;
}

/**
 * Starts polling this thread's buffer memory, and forces a collection whenever it has grown. That costs CPU time, so it
 * is meant for a process with little memory.
 */
export function limitDeadBuffers(limits: DeadBufferLimits = {}, heap: Heap = OWN_HEAP): void {
  const { majorGrowthBytes = MAJOR_GROWTH_BYTES, residentBytes = Infinity } = limits;
  Buffer.poolSize = POOL_BYTES;
  // The least memory since the last collection of each type. V8 frees buffers a little after it has found them dead.
  let minorFloorBytes = Infinity;
  let majorFloorBytes = Infinity;
  let residentFloorBytes = Infinity;
  let majorAllowedAtMs = 0;
  let periodMs = IDLE_PERIOD_MS;
  const look = (): void => {
    const bytes = heap.bufferBytes();
    const resident = heap.residentBytes();
    const startedMs = performance.now();
    const hasGrown = bytes - minorFloorBytes > MINOR_GROWTH_BYTES;
    minorFloorBytes = hasGrown ? bytes : Math.min(minorFloorBytes, bytes);
    majorFloorBytes = Math.min(majorFloorBytes, bytes);
    residentFloorBytes = Math.min(residentFloorBytes, resident);
    const isLarge =
      resident > residentBytes && resident - residentFloorBytes > RESIDENT_GROWTH_BYTES;
    if ((isLarge || bytes - majorFloorBytes > majorGrowthBytes) && startedMs >= majorAllowedAtMs) {
      heap.collect('major');
      majorFloorBytes = bytes;
      residentFloorBytes = resident;
      majorAllowedAtMs = startedMs + (1 + WORK_PER_PAUSE) * (performance.now() - startedMs);
    } else if (hasGrown) heap.collect('minor');
    periodMs = hasGrown || isLarge ? BUSY_PERIOD_MS : Math.min(IDLE_PERIOD_MS, periodMs + 1);
    setTimeout(look, periodMs).unref();
  };
  look();
}
