/**
 * Runs the workload of the chaos tests: clients that send requests continuously, one client that holds leases, and the
 * faults.
 */
import { Client, prefix } from '@kv/client';
import type { Cluster } from '@kv/harness';
import { expiryMsMax } from './check.js';
import { pause, runClient, runLeaseKeeper, type ClientParts } from './clients.js';
import { disturb } from './faults.js';
import type { History } from './history.js';
import { Random } from './random.js';

const CLIENTS = 6;
const ASK_AGAIN_MS = 500;

/**
 * How much longer the faults may continue until enough requests have succeeded. A busy machine needs more time for the
 * same progress.
 */
const PROGRESS_MS_MAX = 90_000;

/**
 * Runs the workload under faults for `durationMs`, and then until `isEnough` returns true. Resolves with how often each
 * fault occurred. By then `history` holds every request and response.
 */
export function runUnderFaults(
  cluster: Cluster,
  history: History,
  random: Random,
  durationMs: number,
  isEnough: () => boolean = () => true,
): ReturnType<typeof disturb> {
  const endpoints = cluster.members.map(({ endpoint }) => endpoint);
  const untilMs = performance.now() + durationMs;
  const isOver = (): boolean => {
    const nowMs = performance.now();
    return nowMs >= untilMs && (isEnough() || nowMs >= untilMs + PROGRESS_MS_MAX);
  };
  return runUnderLoad(endpoints, history, random, () => disturb(cluster, random, isOver));
}

/**
 * Runs the clients for as long as `work` takes, and then waits for their requests in flight. A failing client does not
 * stop the run early.
 */
export async function runUnderLoad<T>(
  endpoints: readonly string[],
  history: History,
  random: Random,
  work: () => Promise<T>,
): Promise<T> {
  const stop = new AbortController();
  const parts = (name: string): ClientParts => ({
    name,
    endpoints,
    history,
    signal: stop.signal,
    random: new Random(random.between(0, 2 ** 31)),
  });
  const clients = [
    ...Array.from({ length: CLIENTS }, (_, n) => runClient(parts(`client ${n}`))),
    runLeaseKeeper(parts('lease keeper')),
  ];
  const ends = Promise.allSettled(clients);
  const result = await work().finally(async () => {
    stop.abort();
    await ends;
  });
  await Promise.all(clients);
  return result;
}

/** Waits until all of the workload's leases have expired. If one remains, the history check reports it. */
export async function leasesExpire(endpoints: readonly string[], history: History): Promise<void> {
  await using client = await Client.open({ endpoints });
  const untilMs = performance.now() + expiryMsMax(history.leases);
  while ((await client.kv.count(prefix('lease/'))) > 0 && performance.now() < untilMs) {
    await pause(ASK_AGAIN_MS);
  }
}
