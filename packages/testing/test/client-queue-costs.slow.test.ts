/** Goal: what a worker sends and reads for a healthy job does not depend on the other jobs. Method: count requests and bytes in virtual time. */
import { Client, type ClientHooks } from '@kv/client';
import { scaled } from '@kv/harness/campaign';
import { expect, test } from 'vitest';
import { createTestCluster } from '../src/index.js';
import { intercepted } from './client-faults.js';
import { seeded } from './outages.js';

const OTHER_JOBS = scaled(1_000);
const values = (length: number): { value: string }[] =>
  Array.from({ length }, () => ({ value: 'x' }));

/** The costs of a job that comes to an idle worker, and of one in a backlog. */
async function costsOf(
  prepare: (client: Client) => Promise<unknown>,
  priorityCount = 1,
): Promise<number[]> {
  await using cluster = await createTestCluster();
  const producer = await cluster.client();
  await cluster.waitFor(prepare(producer), '1h');
  const queue = producer.queue('q');
  let [requests, bytes, finished] = [0, 0, 0];
  const hooks: ClientHooks = {
    onRequest: ({ requestBytes }) => {
      requests += 1;
      bytes += requestBytes;
    },
    onResponse: ({ responseBytes }) => {
      bytes += responseBytes;
    },
  };
  await queue.addMany(
    values(1_000).map((job, at) => ({ ...job, priority: 50_000 + (at % priorityCount) })),
  );
  (await cluster.client({ hooks })).queue('q').work(() => finished++, { concurrency: 16 });
  await cluster.advance('1s');
  const backlog = [requests / 1_000, bytes / 1_000];
  [requests, bytes] = [0, 0];
  for (let at = 0; at < 10; at++) {
    await queue.add('x', { priority: 50_000 + (at % priorityCount) });
    await cluster.advance(100);
  }
  expect(finished).toBe(1_010);
  return [...backlog, requests / 10, bytes / 10];
}

function failing(how: 'retry' | 'setAside'): (client: Client) => Promise<unknown> {
  return async (client) => {
    const queue = client.queue('q');
    await queue.addMany(values(OTHER_JOBS));
    let count = 0;
    const worker = queue.work(
      (job) => {
        if (++count === OTHER_JOBS) void worker.close();
        return how === 'retry' ? job.retry({ delaySeconds: 50 }) : job.setAside('404');
      },
      { concurrency: 120 },
    );
    await worker.closed;
  };
}

const nothing = (): Promise<void> => Promise.resolve();
const alone = await costsOf(nothing);

test('an idle worker claims a new job without reading the queue first', () => {
  // The claim, the completion, and the read that finds the queue empty again.
  expect(alone[2]).toBe(3);
});

test.for([
  ['retrying jobs', failing('retry'), 1],
  ['failed jobs', failing('setAside'), 1],
  [
    'delayed jobs',
    (client: Client) =>
      client.queue('q').addMany(values(OTHER_JOBS).map((job) => ({ ...job, delaySeconds: 50 }))),
    1,
  ],
  ['1,000 priorities', nothing, 1_000],
] as const)(
  'a job costs less than twice as much beside %s',
  async ([, prepare, priorityCount], { annotate }) => {
    const costs = await costsOf(prepare, priorityCount);
    await annotate(
      `requests and bytes in a backlog and when idle: ${costs.join(', ')}; alone: ${alone.join(', ')}`,
    );
    expect(Math.max(...costs.map((cost, at) => cost / (alone[at] ?? 0)))).toBeLessThan(2);
  },
);

test('workers that start together each read a ticket less than twice', async () => {
  const [workerCount, jobCount, ticketBytes] = [32, 1_500, 110];
  await using cluster = await createTestCluster();
  await (await cluster.client()).queue('q').addMany(values(jobCount));
  const random = seeded(1);
  let [bytes, finished] = [0, 0];
  const hooks: ClientHooks = { onResponse: ({ responseBytes }) => (bytes += responseBytes) };
  await using clients = new AsyncDisposableStack();
  for (let at = 0; at < workerCount; at++) {
    const connection = cluster.connection();
    // Uneven delays let each worker see another number of rivals.
    const transport = intercepted(connection.transport, async (_method, send) => {
      await new Promise<void>((resolve) => connection.clock.after(5 + 15 * random(), resolve));
      return send();
    });
    const client = await cluster.waitFor(Client.open({ ...connection, transport, hooks, random }));
    clients.defer(() => cluster.waitFor(client.close()));
    client.queue('q').work(() => finished++);
  }
  while (finished < jobCount) await cluster.advance(10);
  expect(bytes / jobCount).toBeLessThan(2 * workerCount * ticketBytes);
});

test('a worker with more slots than one request has jobs sends only full requests', async () => {
  const [jobCount, requestJobs] = [1_024, 32];
  await using cluster = await createTestCluster();
  await (await cluster.client()).queue('q').addMany(values(jobCount));
  const { revision: before } = await (await cluster.client()).kv.get('q');
  const client = await cluster.client();
  client.queue('q').work(() => undefined, { concurrency: 128 });
  await cluster.advance('1s');
  const { revision, count } = await client.kv.get({ prefix: 'q/values/' });
  expect(count).toBe(0);
  // Each of the two windows ends with four requests that claim nothing.
  expect(revision - before).toBeLessThanOrEqual(jobCount / requestJobs + 2 * 4);
});
