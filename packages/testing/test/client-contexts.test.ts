/**
 * Goal: no callback starts with an async context that another one has entered. Method: every callback notes the tenant that it finds, and then
 * enters one of its own.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { prefix, text } from '@kv/client';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { createTestCluster } from '../src/index.js';

const cluster = await createTestCluster();
afterAll(() => cluster.close());

const tenant = new AsyncLocalStorage<string>();
let found: (string | undefined)[];
beforeEach(async () => {
  await cluster.reset();
  found = [];
});

function enter(): void {
  found.push(tenant.getStore());
  tenant.enterWith(`tenant ${found.length}`);
}

const jobs = Array.from({ length: 6 }, (_, at) => ({ value: String(at) }));

test.each([1, 4])(
  'jobs start in the context of `work`, with concurrency %i',
  async (concurrency) => {
    const queue = (await cluster.client()).queue('q').withCodec(text);
    await queue.addMany(jobs);
    await using _worker = tenant.run('app', () => queue.work(enter, { concurrency }));
    await cluster.advance('1s');
    expect(found).toEqual(Array(6).fill('app'));
  },
);

test('the callbacks for failed jobs are kept apart', async () => {
  const queue = (await cluster.client()).queue('q').withCodec(text);
  await queue.addMany(jobs);
  const fail = (): never => {
    enter();
    throw new Error('503');
  };
  const retryDelaySeconds = (): number => (enter(), 0);
  const worker = queue.work(fail, { attemptsMax: 2, onError: enter, retryDelaySeconds });
  await cluster.advance('1s');
  await worker.close();
  await queue.discardAll({ filter: () => (enter(), true), onResult: enter });
  expect(found).toEqual(Array(12 + 12 + 6 + 6 + 6).fill(undefined));
});

test('the listeners of jobs that are lost together are kept apart', async () => {
  const client = await cluster.client();
  const queue = client.queue('q').withCodec(text);
  await queue.addMany(jobs);
  const worker = queue.work(
    ({ signal }) => {
      signal.addEventListener('abort', enter);
      return new Promise(() => undefined);
    },
    { concurrency: 6 },
  );
  await cluster.advance('1s');
  await cluster.waitFor(worker.close({ timeoutMs: 0 }));
  expect(found).toEqual(Array(6).fill(undefined));
});

test('each listener of a cache starts in the context in which it was added', async () => {
  const client = await cluster.client();
  await using cache = client.cache(prefix('config/'));
  for (const name of ['a', 'b']) tenant.run(name, () => cache.onFreshness(enter.bind(name)));
  await cache.ready;
  for (const name of ['c', 'd']) tenant.run(name, () => cache.onChange(enter.bind(name)));
  for (const value of ['1', '2'])
    await cache.waitFor((await client.kv.put('config/a', value)).revision);
  expect(found).toEqual(['a', 'b', 'c', 'd', 'c', 'd']);
});

test('the ticks of a schedule are kept apart', async () => {
  const queue = (await cluster.client()).queue('q').withCodec(text);
  await using _schedule = await queue.schedule('s', {
    everySeconds: 1,
    value: () => (enter(), ''),
  });
  await cluster.advance('5s');
  expect(found.length).toBeGreaterThan(3);
  expect(new Set(found)).toEqual(new Set([undefined]));
});

test('the hooks of a request see the context of its caller, and do not change it', async () => {
  const client = await cluster.client({ hooks: { onRequest: enter, onResponse: enter } });
  await client.kv.find('a');
  found = [];
  await tenant.run('caller', async () => {
    await client.kv.find('a');
    found.push(tenant.getStore());
  });
  expect(found).toEqual(['caller', 'caller', 'caller']);
});

test('an attempt of `update` or `stm` does not start with the context of the attempt before it', async () => {
  const { kv } = await cluster.client();
  const conflictOnce = async (): Promise<string> => {
    enter();
    if (found.length % 2 === 1) await kv.put('a', 'other');
    return 'own';
  };
  await cluster.waitFor(kv.update('a', conflictOnce));
  await cluster.waitFor(
    kv.stm(async (stm) => {
      const [, value] = await Promise.all([stm.get('a'), conflictOnce()]);
      stm.put('a', value);
    }),
  );
  expect(found).toEqual(Array(4).fill(undefined));
});
