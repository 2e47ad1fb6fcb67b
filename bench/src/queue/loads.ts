/** The loads of the suite `queue`. Each rejects unless exactly the jobs that ran have left the queue. */
import { setTimeout as delay } from 'node:timers/promises';
import { median } from '../statistics.js';
import type { Contestant, JobQueue } from './contestants.js';

export interface Cost {
  /** Requests of the workers, and CPU time of the server, for one job. */
  readonly requests: number;
  readonly processorMicros: number;
}

async function verify(queue: JobQueue, addedCount: number, runCount: number): Promise<void> {
  const size = await queue.size();
  if (size === addedCount - runCount) return;
  throw new Error(`${addedCount} jobs were added and ${runCount} ran, but ${size} are left`);
}

export interface Backlog {
  readonly jobCount: number;
  /** Further jobs, which are still waiting at the end. */
  readonly spareCount?: number;
  readonly workerCount?: number;
  readonly concurrency?: number;
  readonly valueBytes?: number;
}

/** Workers start on a full queue. The time ends when the last completion is committed. */
export async function drain(
  contestant: Contestant,
  { jobCount, spareCount = 0, workerCount = 1, concurrency = 1, valueBytes = 0 }: Backlog,
): Promise<Cost & { readonly perSecond: number }> {
  await using queue = await contestant.open();
  await queue.fill(jobCount + spareCount, valueBytes);
  let runCount = 0;
  let onEnough = (): void => undefined;
  const enough = new Promise<void>((resolve) => (onEnough = resolve));
  const start = await queue.connect(workerCount, concurrency, () => {
    if (++runCount === jobCount) onEnough();
  });
  const [startMs, startMicros] = [performance.now(), contestant.processorMicros()];
  const workers = start();
  await enough;
  await workers.close();
  const result = {
    perSecond: (1000 * runCount) / (performance.now() - startMs),
    requests: queue.requestCount / runCount,
    processorMicros: (contestant.processorMicros() - startMicros) / runCount,
  };
  await verify(queue, jobCount + spareCount, runCount);
  return result;
}

/** Producers add jobs with one call each, `concurrency` at a time. */
export async function produce(
  contestant: Contestant,
  jobCount: number,
  concurrency: number,
): Promise<{ readonly perSecond: number }> {
  await using queue = await contestant.open();
  let leftCount = jobCount;
  const add = async (): Promise<void> => {
    while (leftCount-- > 0) await queue.add();
  };
  const startMs = performance.now();
  await Promise.all(Array.from({ length: concurrency }, add));
  const perSecond = (1000 * jobCount) / (performance.now() - startMs);
  await verify(queue, jobCount, 0);
  return { perSecond };
}

/** Long enough for a worker to complete its job and to wait again. */
const IDLE_MS = 10;
/** The first jobs compile code, and let the workers meet. */
const UNCOUNTED_JOBS = 20;

/** Jobs come one by one to idle workers. The delay lasts from the call of `add` to the call of the handler. The CPU time includes that `add`. */
export async function trickle(
  contestant: Contestant,
  jobCount: number,
  workerCount = 1,
): Promise<Cost & { readonly delayMs: number }> {
  await using queue = await contestant.open();
  let onStart: (atMs: number) => void = () => undefined;
  let runCount = 0;
  const start = await queue.connect(workerCount, 1, () => {
    runCount += 1;
    onStart(performance.now());
  });
  const workers = start();
  const addOne = async (): Promise<number> => {
    await delay(IDLE_MS);
    const started = new Promise<number>((resolve) => (onStart = resolve));
    const addedMs = performance.now();
    await queue.add();
    return (await started) - addedMs;
  };
  for (let count = 0; count < UNCOUNTED_JOBS; count++) await addOne();
  const [startCount, startMicros] = [queue.requestCount, contestant.processorMicros()];
  const delays: number[] = [];
  while (delays.length < jobCount) delays.push(await addOne());
  const result = {
    delayMs: median(delays),
    requests: (queue.requestCount - startCount) / jobCount,
    processorMicros: (contestant.processorMicros() - startMicros) / jobCount,
  };
  await workers.close();
  await verify(queue, UNCOUNTED_JOBS + jobCount, runCount);
  return result;
}
