/**
 * Forces minor garbage collections when V8 would wait too long. Sockets and large values allocate many buffers but few
 * JavaScript objects, and V8 lets about 64 MiB of dead buffers pile up in each thread. The allocator then keeps that
 * memory resident.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** A collection is forced when the memory of buffers has grown by this much since the last one. */
const GROWTH_BYTES_MAX: number = 8 * 1024 * 1024;

/**
 * The polling period right after a forced collection. It lengthens gradually to `IDLE_PERIOD_MS` while no collection is
 * needed.
 */
const BUSY_PERIOD_MS = 5;
const IDLE_PERIOD_MS = 100;

let collect: ((options: { readonly type: 'minor' }) => void) | undefined;

/** Collects the young generation of this thread, which takes about a millisecond. */
export function collectYoungGarbage(): void {
  if (collect === undefined) {
    // `--expose-gc` applies to the whole process and is left set. Clearing it could hide `gc` from another thread that
    // is about to fetch it.
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('gc') as NonNullable<typeof collect>;
  }
  collect({ type: 'minor' });
}

/**
 * Starts polling this thread's buffer memory, and forces a collection whenever it has grown. That costs CPU time, so it
 * is meant for a process with little memory.
 */
export function limitYoungGarbage(): void {
  let floorBytes = Infinity;
  let periodMs = IDLE_PERIOD_MS;
  const look = (): void => {
    const bytes = getHeapStatistics().external_memory;
    const hasGrown = bytes - floorBytes > GROWTH_BYTES_MAX;
    if (hasGrown) collectYoungGarbage();
    floorBytes = hasGrown ? bytes : Math.min(floorBytes, bytes);
    periodMs = hasGrown ? BUSY_PERIOD_MS : Math.min(IDLE_PERIOD_MS, periodMs + 1);
    setTimeout(look, periodMs).unref();
  };
  look();
}
