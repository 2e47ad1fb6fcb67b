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
  /** Of the whole process, so it includes the job's second client. */
  readonly cpuMs: number;
}

let nameCount = 0;
/** All names have the same length, so that it does not count as growth. */
const newName = (): string => `job${String(nameCount++).padStart(5, '0')}`;

export async function costOf(store: Store, job: Job, size: number): Promise<Cost> {
  const traffic = new Traffic();
  await using client = await store.connect(traffic);
  const name = newName();
  await store.drive(client.kv.get(name));
  const work = await store.drive(
    Promise.resolve(job.prepare({ client, admin: store.admin, name, size })),
  );
  traffic.reset();
  const before = process.cpuUsage();
  await store.drive(work());
  const { user, system } = process.cpuUsage(before);
  return { requests: traffic.requests, bytes: traffic.bytes, cpuMs: (user + system) / 1_000 };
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
