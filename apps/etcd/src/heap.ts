/**
 * Tunes V8's garbage collector for the daemon. Importing this file sets the flags, so it is imported before the
 * member's modules.
 */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { Script } from 'node:vm';
import { setV8Flag } from '@kv/base/v8-flags';

/** A heap of up to this size may grow to three times its size before the next full collection. */
const SMALL_HEAP_BYTES = 64 * 1024 * 1024;

/**
 * True if the heap limit is so low that the operator must expect the whole process to stay near it. Buffers count as
 * part of the heap (see `countBuffers`), so letting the heap triple between collections would take twice the limit.
 */
export const HAS_LITTLE_MEMORY: boolean = getHeapStatistics().heap_size_limit <= 448 * 1024 * 1024;
const LITTLE_GROWTH_PERCENT = 25;

/**
 * Sets how much the heap may grow before the next full collection, given its current size. V8 starts a full collection
 * while the old generation still has room for all young objects. In a member with little data the young generation can
 * be the larger one, so under load V8 would run a full collection every second and free almost nothing. For a large
 * heap, 0 restores V8's own rule. This saves a tenth of the CPU time of puts of 100 kB.
 */
export function letHeapGrow(heapBytes: number): void {
  const percent = heapBytes <= SMALL_HEAP_BYTES ? 200 : 0;
  setV8Flag('heap-growing-percent', HAS_LITTLE_MEMORY ? LITTLE_GROWTH_PERCENT : percent);
}

letHeapGrow(0);

/**
 * The total size of buffers up to which they count as part of the heap. A member with several hundred thousand keys
 * exceeds it.
 */
const FEW_BUFFERS_BYTES = 192 * 1024 * 1024;

/**
 * Makes V8 count buffers as part of the heap while their total size is small. By default V8 runs a full collection for
 * every 64 MiB of new buffers, which with values of 100 kB is every hundred puts. If buffers count as heap, young
 * collections free most of them instead, which saves a tenth of the CPU time. That leaves more garbage, so it is turned
 * off once the member holds many buffers.
 */
export function countBuffers(bufferBytes: number): void {
  setV8Flag('external-memory-accounted-in-global-limit', bufferBytes <= FEW_BUFFERS_BYTES);
}

countBuffers(0);

/**
 * V8 keeps the pages that a collection has emptied in a pool for eight seconds or more, where they stay resident but
 * count towards no limit. After a flood of small requests that is up to 100 MiB, which buffers cannot use. With a
 * timeout of 0, V8 returns the pages to the system at once.
 */
if (HAS_LITTLE_MEMORY) setV8Flag('memory-pool-timeout', 0);

/**
 * Limits on the size of both semi-spaces together. V8 would let them grow to 64 MiB, whatever the limit of the old generation, and already
 * while the modules are loaded. That size saves CPU time only in a flood of requests, and otherwise costs a seventh more memory.
 */
const CALM_YOUNG_BYTES = 8 * 1024 * 1024;
const LITTLE_YOUNG_BYTES = 16 * 1024 * 1024;
let youngBytesMax = CALM_YOUNG_BYTES;
let mayYoungGrow = false;
setV8Flag('semi-space-growth-factor', 1);

/** Stops the young generation from growing beyond its limit, which V8 does not let us set after the start. Call it after each collection. */
export function limitYoungGeneration(): void {
  let mayGrow = youngBytesMax === Infinity;
  if (!mayGrow) {
    const young = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space');
    // This covers one of the two semi-spaces and excludes its page headers, so the threshold is a little below half of the limit.
    const capacity = (young?.space_used_size ?? 0) + (young?.space_available_size ?? 0);
    mayGrow = capacity < 0.4 * youngBytesMax;
  }
  if (mayGrow !== mayYoungGrow) setV8Flag('semi-space-growth-factor', mayGrow ? 2 : 1);
  mayYoungGrow = mayGrow;
}

/** Lets the young generation grow while the process is flooded. V8 shrinks it again when little is allocated. */
export function letYoungGenerationGrow(isFlooded: boolean): void {
  const floodedBytes = HAS_LITTLE_MEMORY ? LITTLE_YOUNG_BYTES : Infinity;
  youngBytesMax = isFlooded ? floodedBytes : CALM_YOUNG_BYTES;
}

/** The time after it is ready within which an idle member has released the garbage from its start. */
const START_MS = 10_000;

/** V8's defaults for the two arguments of `setReducerDelays`. */
const USUAL_DELAYS_MS = [30_000, 8000] as const;
const STARVED_DELAY_MS = 300_000;
let isReducerPostponed = false;
let hasStarted = false;

/**
 * Sets the delays of V8's memory reducer: from a full collection to its first check whether the process is idle, and
 * between later checks.
 */
function setReducerDelays(firstMs: number, nextMs: number): void {
  setV8Flag('gc-memory-reducer-start-delay-ms', firstMs);
  setV8Flag('memory-reducer-delay-ms', nextMs);
}

/**
 * The start leaves 30 MiB of garbage and unused young-generation space. V8's memory reducer releases them once the
 * process is idle, but with its default delays only after a minute or two. So the delays are short at first.
 */
setReducerDelays(1000, 1000);
// V8 never considers a process idle that has not allocated on its C++ heap (cppgc). Creating a script makes such an
// allocation.
new Script('');

/**
 * Frees finished compilation jobs on the main thread. On the compiler's background threads they would wait behind new
 * jobs, and the allocator would keep up to 40 MiB of their memory.
 */
setV8Flag('maglev-destroy-on-background', false);

/**
 * Restores the memory reducer's default delays a little later, because a pause between two bursts of requests is no
 * reason to shrink the heap. Call this when the member is ready: a start can take any time, and the member is not idle
 * before its end.
 */
export function restoreReducerDelaysLater(): void {
  setTimeout(() => {
    hasStarted = true;
    // Leave --memory-reducer-gc-count alone: V8 aborts if it is lowered while the reducer runs its second collection.
    postponeReducer(isReducerPostponed);
  }, START_MS).unref();
}

/**
 * Makes the memory reducer wait while the process is starved of CPU time. It runs two or three full collections that are not needed, even in
 * a busy process, and under a low CPU limit they take seconds. A delay that has begun is not shortened, so this one is finite.
 */
export function postponeReducer(isStarved: boolean): void {
  isReducerPostponed = isStarved;
  // The garbage of the start is released even then, or a member on a busy machine would keep it for minutes.
  if (!hasStarted) return;
  if (isStarved) setReducerDelays(STARVED_DELAY_MS, STARVED_DELAY_MS);
  else setReducerDelays(...USUAL_DELAYS_MS);
}
