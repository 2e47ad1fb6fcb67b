// Measures the memory of one thread for `probe.mjs`. Preloaded into a worker thread, it does so whenever the main thread asks.
import { getHeapSpaceStatistics } from 'node:v8';
import { BroadcastChannel, isMainThread, threadId } from 'node:worker_threads';

export const CHANNEL = 'soak probe';

/** Collects the garbage of the calling thread, and returns the bytes that are still in use. */
export function memoryInUse() {
  globalThis.gc();
  // Buffers are freed in the background, and the next collection waits for that.
  globalThis.gc({ type: 'minor' });
  // Compiled code comes and goes for hours.
  const spaces = getHeapSpaceStatistics().filter((space) => !/code|trusted/.test(space.space_name));
  const heap = spaces.reduce((sum, space) => sum + space.space_used_size, 0);
  return { heap, buffers: process.memoryUsage().external };
}

if (!isMainThread) {
  const channel = new BroadcastChannel(`${CHANNEL} ${threadId}`);
  channel.onmessage = () => channel.postMessage(memoryInUse());
  channel.unref();
}
