/** Goal: what version 0.7.0 has stored is taken over whole. Method: keys that its client wrote, in virtual time. */
import { prefix, put, text, type Client, type Queue } from '@kv/client';
import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createTestCluster, type TestCluster } from '../src/index.js';
import { setQuota } from './client-faults.js';

interface Pair {
  readonly revision: number;
  readonly key: string;
  readonly value: string;
  readonly ttlSeconds?: number;
}
const file = new URL('testdata/queue-0.7.0.json', import.meta.url);
const { pairs } = JSON.parse(readFileSync(file, 'utf8')) as { pairs: Pair[] };

let cluster: TestCluster;
let client: Client;
let queue: Queue<string, string>;
beforeEach(async () => {
  cluster = await createTestCluster();
  client = await cluster.client();
  queue = client.queue('q').withCodec(text);
});
afterEach(() => cluster.close());

async function load(): Promise<void> {
  for (const revision of new Set(pairs.map((pair) => pair.revision))) {
    const then = [];
    for (const { key, value, ttlSeconds } of pairs.filter((pair) => pair.revision === revision))
      then.push(put(key, value, ttlSeconds ? { lease: await client.lease.grant(ttlSeconds) } : {}));
    await client.kv.transact({ then });
  }
}

async function work(concurrency = 1): Promise<string[]> {
  const seen: string[] = [];
  const worker = queue.work(
    ({ value, attempt, traceContext }) =>
      seen.push(`${value} ${attempt}${traceContext ? ' traced' : ''}`),
    { concurrency, onError: () => undefined },
  );
  await cluster.advance('50s');
  await cluster.waitFor(worker.close());
  return seen;
}

const WAITING = [
  'urgent 1',
  'returned 2',
  'z 1',
  'y 1',
  'x 1',
  'first 1',
  'second 1',
  'traced 1 traced',
];
const LATER = ['claimed 2', 'retrying 3', 'delayed 1 traced'];

test('its jobs can be counted, found and changed before a worker has run', async () => {
  await load();
  expect(await queue.counts()).toEqual({
    waiting: 9,
    active: 0,
    retrying: 1,
    delayed: 1,
    failed: 2,
  });
  const ids = ['returned', 'claimed', 'retrying', 'delayed', 'failed'];
  expect(await Promise.all(ids.map((id) => queue.find({ id })))).toMatchObject([
    { state: 'waiting', attempts: 1 },
    { state: 'waiting', attempts: 1 },
    { state: 'retrying', attempts: 2 },
    { state: 'delayed', value: 'delayed' },
    { state: 'failed', reason: 'second' },
  ]);
  expect(await queue.schedules()).toMatchObject([
    { name: 'hourly', timetable: { everySeconds: 3_600 } },
  ]);
  for (const id of ids.slice(0, 4)) expect(await queue.add('again', { id })).toBe(false);
  expect(await queue.replace({ id: 'returned' }, 'new')).toBe(true);
  const removed = await Promise.all(ids.slice(2).map((id) => queue.remove({ id })));
  expect(removed).toEqual([true, true, false]);
  expect(await queue.retryAll()).toBe(1);
  expect(await work()).toEqual([...WAITING.with(1, 'new 1'), 'failed first 1', 'claimed 2']);
});

test('its jobs keep their order and attempts, and those that it holds or delays wait for that to end', async () => {
  await load();
  await queue.add('new');
  await client.kv.put('q/items/50000/inbox', 'inbox');
  await queue.add('newer');
  expect(await work()).toEqual([...WAITING, 'new 1', 'inbox 1', 'newer 1', ...LATER]);
  expect(await queue.discardAll()).toBe(2);
  const { kvs } = await client.kv.get(prefix('q/'));
  expect(kvs.map((kv) => kv.keyText())).toEqual(['q/schedules/hourly']);
});

test.each(['keys', 'bytes'] as const)(
  'a queue that it left at its quota of %s drains, while the room is taken again',
  async (unit) => {
    const ids = Array.from({ length: 20 }, (_, at) => String(10 + at));
    await setQuota(cluster, 'q/', { [unit]: unit === 'keys' ? 20 : 20 * 118 });
    const add = (id: string): Promise<unknown> =>
      client.kv.put(`q/items/50000/${id}`, id.repeat(50).padEnd(102));
    for (const id of ids) await add(id);
    await expect(add('99')).rejects.toThrow('quota exceeded');
    const seen: string[] = [];
    for (const id of ids) {
      const job = await cluster.waitFor(queue.take({ value: 'host' }));
      expect(await queue.add('', { id })).toBe(false);
      expect(await queue.find({ id })).toMatchObject({ state: 'active', value: job.value });
      seen.push(job.value.trim());
      await job.done({ writes: [put(`q/items/50000/${Number(id) + 50}`, ''.padEnd(102))] });
    }
    expect(seen).toEqual(ids.map((id) => id.repeat(50)));
  },
);

test.each(['waiting', 'active', 'retrying'])(
  'an item with the id of a job that is %s does not run',
  async (state) => {
    await queue.add('job', { id: 'a' });
    const job = state === 'waiting' ? undefined : await queue.take();
    if (state === 'retrying') await job?.release();
    await client.kv.put('q/items/50000/a', 'duplicate');
    if (state === 'active') await job?.done();
    expect((await work()).filter((each) => !each.startsWith('job'))).toEqual([]);
    expect(await client.kv.count(prefix('q/'))).toBe(0);
  },
);
