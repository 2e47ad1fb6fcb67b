/** Measures the jobs of `jobs.ts`, and many clients that want the same key, on any store. */
import type { Client } from '@kv/client';
import { increments, type Job } from './jobs.js';
import { Traffic } from './traffic.js';

export interface Store {
  readonly admin: Client;
  /** Opens a client whose traffic is counted. */
  connect(traffic: Traffic): Promise<Client>;
  /** Lets time pass until the work is done. */
  drive<T>(work: Promise<T>): Promise<T>;
}

export interface Cost {
  readonly requests: number;
  readonly bytes: number;
  /** Of the main thread, so it includes the job's second client. */
  readonly cpuMs: number;
}

let nameCount = 0;
/** All names have the same length, so that it does not count as growth. */
const newName = (): string => `job${String(nameCount++).padStart(5, '0')}`;

/** The CPU time of the main thread. That of the process would include the compiler's threads, which work on whatever became hot earlier. */
function cpuMs(): number {
  // Linux updates the time of a running thread only at a tick of the scheduler, and when the time of the process is read.
  process.cpuUsage();
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

/** The mean cost of `runCount` runs. All are prepared first, so that they make one long sample, which pays for its own garbage and for no other. */
export async function costOf(store: Store, job: Job, size: number, runCount = 1): Promise<Cost> {
  const traffic = new Traffic();
  await using clients = new AsyncDisposableStack();
  const works = [];
  for (let run = 0; run < runCount; run++) {
    const client = clients.use(await store.connect(traffic));
    const name = newName();
    await store.drive(client.kv.get(name));
    const stage = { client, admin: store.admin, name, size };
    works.push(await store.drive(Promise.resolve(job.prepare(stage))));
  }
  // The second collection moves what has survived the first out of the young generation.
  for (let pass = 0; pass < 2; pass++) globalThis.gc?.({ type: 'minor' });
  traffic.reset();
  const beforeMs = cpuMs();
  for (const work of works) await store.drive(work());
  return {
    requests: traffic.requests / runCount,
    bytes: traffic.bytes / runCount,
    cpuMs: (cpuMs() - beforeMs) / runCount,
  };
}

/** With 64 clients, none of these may take more unary requests. */
export const REQUESTS_MAX = 12;

export const rivalries: Readonly<
  Record<string, (client: Client, name: string) => Promise<unknown>>
> = {
  lock: async (client, name) => (await client.lock(name)).release(),
  permit: async (client, name) => (await client.semaphore(name, 4).acquire()).release(),
  update: increments.update,
  addition: increments.counter,
};

export interface Rivalry {
  /** Unary requests for each operation. */
  readonly requests: number;
  readonly perSecond: number;
  /** The operations of the client that got the fewest, as a part of an equal share. */
  readonly leastShare: number;
}

/** Each of `clientCount` clients repeats `act` on the same name without a pause, for `forMs`. */
export async function rivalryOf(
  store: Store,
  act: (client: Client, name: string) => Promise<unknown>,
  clientCount: number,
  forMs: number,
): Promise<Rivalry> {
  const traffic = new Traffic();
  const name = newName();
  const clients = await Promise.all(
    Array.from({ length: clientCount }, () => store.connect(traffic)),
  );
  try {
    await store.drive(Promise.all(clients.map((client) => client.kv.get(name))));
    traffic.reset();
    const { clock } = store.admin.raw;
    const beganMs = clock.monotonicMs();
    const loops = clients.map(async (client) => {
      let count = 0;
      for (; clock.monotonicMs() < beganMs + forMs; count++) await act(client, name);
      return count;
    });
    const counts = await store.drive(Promise.all(loops));
    const total = counts.reduce((sum, count) => sum + count, 0);
    return {
      requests: traffic.unaryRequests / total,
      perSecond: (1_000 * total) / (clock.monotonicMs() - beganMs),
      leastShare: (Math.min(...counts) * clientCount) / total,
    };
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}
