/**
 * Loaded into a member by `--import`: times the turns of its event loop and its garbage collections. Each connection to the port in
 * `KV_PROBE_PORT` gets the longest ones since the last. The member's own metrics sample too coarsely to see every turn of 25 ms.
 */
import { createServer } from 'node:net';
import { PerformanceObserver } from 'node:perf_hooks';
import { isMainThread } from 'node:worker_threads';

export interface Pauses {
  /** By the clock: with what the thread waited for the disk or a core, and up to a millisecond of rest. */
  turnMs: number;
  /** Processor time of the thread, which a busy machine hardly changes. */
  turnProcessorMs: number;
  collectionMs: number;
}

const none = (): Pauses => ({ turnMs: 0, turnProcessorMs: 0, collectionMs: 0 });

function now(): { readonly clockMs: number; readonly processorMs: number } {
  const { user, system } = process.threadCpuUsage();
  return { clockMs: performance.now(), processorMs: (user + system) / 1000 };
}

function observe(port: number): void {
  let longest = none();
  let before = now();
  const look = (): void => {
    const at = now();
    longest.turnMs = Math.max(longest.turnMs, at.clockMs - before.clockMs);
    longest.turnProcessorMs = Math.max(
      longest.turnProcessorMs,
      at.processorMs - before.processorMs,
    );
    before = at;
  };
  // Each connection moves on to the next period. A long one costs an idle member little, but adds up the turns within it.
  const periodsMs = (process.env['KV_PROBE_PERIODS_MS'] ?? '1').split(',').map(Number);
  let timer = setInterval(look, periodsMs.shift()).unref();
  new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) {
      longest.collectionMs = Math.max(longest.collectionMs, duration);
    }
  }).observe({ entryTypes: ['gc'] });
  const server = createServer((socket) => {
    look();
    socket.end(JSON.stringify(longest));
    longest = none();
    if (periodsMs.length === 0) return;
    clearInterval(timer);
    timer = setInterval(look, periodsMs.shift()).unref();
  });
  server.listen(port, '127.0.0.1').unref();
}

if (isMainThread) observe(Number(process.env['KV_PROBE_PORT']));
