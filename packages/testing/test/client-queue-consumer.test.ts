/**
 * Goal: a consumer sends the same requests on every clock, and a miscount of its slots stops its claims without ending the application.
 * Method: virtual time, and defects that are planted in the class that counts.
 */
import { Client, prefix, text } from '@kv/client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { createTestCluster, type TestCluster } from '../src/index.js';
import { intercepted, setQuota } from './client-faults.js';

type Counting = Record<
  'attemptEnded' | 'claimDecided' | 'requestSent' | 'requestEnded',
  () => void
>;
const slotsUrl = new URL('recipes/queue/slots.js', import.meta.resolve('@kv/client'));
const { Slots } = (await import(slotsUrl.href)) as { Slots: { prototype: Counting } };
const broken = { message: expect.stringMatching(/^invariant broken: /) as unknown };

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await createTestCluster();
});
afterEach(() => cluster.close());

const jobsOf = (count: number): { value: string }[] =>
  Array.from({ length: count }, (_, at) => ({ value: String(at) }));

test('handlers that end in one iteration of the event loop share a request', async () => {
  let requestCount = 0;
  const connection = cluster.connection();
  const transport = intercepted(connection.transport, (_method, send) => {
    requestCount += 1;
    return send();
  });
  await using client = await Client.open({ ...connection, transport });
  const queue = client.queue('q').withCodec(text);
  await queue.addMany(jobsOf(8));
  const gate = Promise.withResolvers<undefined>();
  const worker = queue.work(
    async ({ value }) => {
      for (let step = 0; step <= 20 * Number(value); step++) await gate.promise;
    },
    { concurrency: 8 },
  );
  await cluster.settle();
  const closing = worker.close();
  await cluster.settle();
  requestCount = 0;
  gate.resolve(undefined);
  expect(await closing).toBe(true);
  // The other request revokes the worker's lease.
  expect([requestCount, await queue.size()]).toEqual([2, 0]);
});

test('a job stays if its worker gives up while a full quota refuses the retry', async () => {
  const client = await cluster.client();
  const queue = client.queue('q').withCodec(text);
  await queue.addMany(jobsOf(2));
  const failure = Promise.withResolvers<never>();
  const options = { concurrency: 2, retryDelaySeconds: 60, onError: () => undefined };
  const worker = queue.work(() => failure.promise, options);
  await cluster.settle();
  await setQuota(cluster, 'q/', { keys: await client.kv.count(prefix('q/')) });
  failure.reject(new Error('a bad job'));
  await cluster.advance(100);
  expect(await cluster.waitFor(worker.close({ timeoutMs: 50 }))).toBe(false);
  await setQuota(cluster, 'q/', {});
  await cluster.advance('10s');
  expect(await queue.counts()).toMatchObject({ waiting: 2, active: 0, retrying: 0 });
});

test('a worker stops when its cluster is closed', async () => {
  const queue = (await cluster.client()).queue('q');
  await queue.addMany(jobsOf(3));
  const worker = queue.work(() => undefined);
  await cluster.close();
  await expect(worker.closed).resolves.toBeUndefined();
});

test.each(['attemptEnded', 'claimDecided', 'requestSent', 'requestEnded'] as const)(
  'a worker that misses one %s reports that, claims no more, and completes the jobs that it has',
  async (method) => {
    const queue = (await cluster.client()).queue('q').withCodec(text);
    await queue.addMany(jobsOf(20));
    const [seen, errors]: [string[], unknown[]] = [[], []];
    using spy = vi.spyOn(Slots.prototype, method);
    const worker = queue.work(
      ({ value }) => {
        if (seen.push(value) === 1) spy.mockImplementationOnce(() => undefined);
      },
      { concurrency: 2, onError: (error) => errors.push(error) },
    );
    await cluster.advance('20s');
    expect(errors[0]).toMatchObject(broken);
    expect(new Set(errors).size).toBe(1);
    expect(seen.length).toBeLessThan(10);
    expect(await queue.counts()).toMatchObject({ active: 0, waiting: 20 - seen.length });
    expect(await cluster.waitFor(worker.close())).toBe(true);
  },
);

test('a call of take that miscounts rejects, and the next call gets the job', async () => {
  const queue = (await cluster.client()).queue('q').withCodec(text);
  await queue.add('job');
  using spy = vi.spyOn(Slots.prototype as Counting & { check(): void }, 'check');
  spy.mockImplementationOnce(function (
    this: Counting & { check(...all: unknown[]): void },
    ...all
  ) {
    this.attemptEnded();
    this.check(...all);
  });
  await expect(queue.take()).rejects.toMatchObject(broken);
  await using job = await queue.take();
  expect([job.value, job.attempt]).toEqual(['job', 1]);
});
