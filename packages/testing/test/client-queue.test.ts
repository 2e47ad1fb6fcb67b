/** Goal: jobs keep their order and their data, and can be changed and counted. Method: scenarios in virtual time. */
import { json, prefix, text, type Client, type ClientHooks, type Queue } from '@kv/client';
import { afterAll, afterEach, beforeEach, describe, expect, test } from 'vitest';
import { createTestCluster } from '../src/index.js';

const cluster = await createTestCluster();
let client: Client;
let queue: Queue<string, string>;
beforeEach(async () => {
  await cluster.reset();
  client = await cluster.client();
  queue = client.queue('q').withCodec(text);
});
afterEach(() => client.close());
afterAll(() => cluster.close());

function numbers(count: number): string[] {
  return Array.from({ length: count }, (_, at) => String(at));
}

async function drain(): Promise<string[]> {
  const values: string[] = [];
  while ((await queue.size()) > 0) {
    const job = await queue.take();
    values.push(job.value);
    await job.done();
  }
  return values;
}

async function failNext(reason: unknown): Promise<void> {
  await (await queue.take({ attemptsMax: 1 })).fail(reason);
}

describe('the order of jobs', () => {
  const idsOf: [string, (value: string) => { id?: string }][] = [
    ['generated', () => ({})],
    ['falling', (value) => ({ id: String(999 - Number(value)) })],
    ['mixed', (value) => (Number(value) % 3 === 0 ? { id: `z${value}` } : {})],
  ];
  test.each(idsOf)('holds within a transaction, with %s ids', async (_name, idOf) => {
    const values = numbers(50);
    const then = values.slice(0, 40).map((value) => queue.addOperation(value, idOf(value)));
    await client.kv.transact({ then });
    await queue.addMany(values.slice(40).map((value) => ({ value, ...idOf(value) })));
    expect(await drain()).toEqual(values);
    expect(await client.kv.count(prefix('q/'))).toBe(0);
  });

  test('holds in a long queue when a job returns, and when an urgent one comes', async () => {
    await queue.addMany(numbers(200).map((value) => ({ value })));
    await using other = await cluster.client();
    const first = await other.queue('q').take({ retryDelaySeconds: 0 });
    const taken = [await queue.take(), await queue.take()];
    await first.release();
    taken.push(await queue.take());
    await queue.add('urgent', { priority: 1 });
    taken.push(await queue.take(), await queue.take());
    expect(taken.map(({ value }) => value)).toEqual(['1', '2', '0', 'urgent', '3']);
  });
});

describe('addMany', () => {
  test('adds each id once, and splits what is too large for one request', async () => {
    await using small = await cluster.client({ requestBytesMax: 3_000 });
    await queue.add('', { id: '1' });
    const jobs = ['0', '1', '2', '0', '3'].map((id) => ({ id, value: 'x'.repeat(1_000) }));
    expect(await small.queue('q').addMany(jobs)).toEqual([true, false, true, false, true]);
    expect(await queue.addMany([])).toEqual([]);
  });

  test.each([[{ value: 'a', priority: -1 }], [{ data: 'a' }], ['a']])(
    'adds nothing if one job is %o',
    async (bad) => {
      await expect(queue.addMany([{ value: 'good' }, bad as never])).rejects.toThrow(TypeError);
      expect(await queue.size()).toBe(0);
    },
  );
});

describe('a job that no consumer holds', () => {
  test('can be removed in every state, and leaves no key', async () => {
    const ids = ['retrying', 'held', 'waiting'];
    await queue.addMany([
      ...ids.map((id) => ({ id, value: id })),
      { id: 'delayed', value: '', delaySeconds: 9 },
    ]);
    await (await queue.take()).release();
    const held = await queue.take();
    expect(await queue.counts()).toEqual({
      waiting: 1,
      active: 1,
      retrying: 1,
      delayed: 1,
      failed: 0,
    });
    const removed = [...ids, 'delayed', 'unknown'].map((id) => queue.remove({ id }));
    expect(await Promise.all(removed)).toEqual([true, false, true, true, false]);
    expect(await queue.replace(held, '')).toBe(false);
    await held.done();
    expect(await client.kv.count(prefix('q/'))).toBe(0);
  });

  test('keeps its position or its time when it is replaced, and begins with its first attempt', async () => {
    await queue.addMany([
      { id: 'z', value: 'old' },
      { value: 'second' },
      { id: 'd', value: '', runAt: new Date('2100') },
    ]);
    await (await queue.take()).release();
    expect([
      await queue.replace({ id: 'z' }, 'new'),
      await queue.replace({ id: 'd' }, 'later'),
    ]).toEqual([true, true]);
    expect(await queue.take()).toMatchObject({ value: 'new', attempt: 1 });
    expect(await queue.delayed()).toMatchObject([{ value: 'later', runAt: new Date('2100') }]);
  });

  test('can be postponed and brought forward', async () => {
    await queue.add('now', { id: 'a' });
    for (const year of ['2100', '2200']) {
      await queue.replace({ id: 'a' }, year, { runAt: new Date(year) });
      expect([await queue.size(), await queue.delayed()]).toMatchObject([
        0,
        [{ value: year, runAt: new Date(year) }],
      ]);
    }
    await queue.replace({ id: 'a' }, 'again', { delaySeconds: 0 });
    expect([await drain(), await client.kv.count(prefix('q/'))]).toEqual([['again'], 0]);
  });
});

describe('failed jobs', () => {
  test('with one id are all kept, and each can be retried or discarded', async () => {
    for (const month of ['january', 'february', 'march']) {
      await queue.add(month, { id: 'customer' });
      await failNext(`no mail in ${month}`);
    }
    const failed = await queue.failed();
    expect(failed.map(({ id, value, reason }) => [id, value, reason])).toEqual(
      ['january', 'february', 'march'].map((month) => ['customer', month, `no mail in ${month}`]),
    );
    expect(await queue.failed({ limit: 2 })).toMatchObject([
      { value: 'january' },
      { reason: 'no mail in february' },
    ]);
    const [, february = { id: '', priority: 0 }] = failed;
    expect([await queue.discard(february), await queue.discard(february)]).toEqual([true, false]);
    for (const month of ['january', 'march']) {
      expect(await queue.retry({ id: 'customer', priority: 50_000 })).toBe(true);
      expect(await drain()).toEqual([month]);
    }
    expect(await client.kv.count(prefix('q/'))).toBe(0);
  });

  const cycle: Record<string, unknown> = { size: 1n };
  cycle['self'] = cycle;
  test.each([
    ['text', 'text'],
    [new TypeError('bad'), 'TypeError: bad'],
    [{ status: 502, error: new Error('down') }, '{"status":502,"error":"Error: down"}'],
    [Object.assign(Object.create(null) as object, { a: 1 }), '{"a":1}'],
    [cycle, '{"size":"1","self":"[circular]"}'],
    [undefined, 'undefined'],
  ])('show the reason %o readably, also as JSON', async (reason, shown) => {
    await queue.add('hello', { id: 'a' });
    await failNext(reason);
    const listed: unknown = JSON.parse(JSON.stringify(await client.queue('q').failed()));
    expect(listed).toMatchObject([{ id: 'a', value: 'hello', reason: shown }]);
  });
});

test('a take that times out names the holders of the jobs', async () => {
  await queue.add('');
  await using _job = await queue.take({ value: 'host-1' });
  await expect(cluster.waitFor(queue.take({ timeoutMs: 100 }))).rejects.toThrow(
    'queue "q", whose jobs are held by "host-1", had no item within 100 ms',
  );
});

describe('the trace context of a producer', () => {
  const hooks: ClientHooks = { onJobAdd: () => ({ traceparent: 'parent' }) };

  test('reaches the worker, also through a delay and a retry, and the value stays as it is', async () => {
    const seen: unknown[] = [];
    const onJobRun: ClientHooks['onJobRun'] & {} = ({ id, traceContext }) => {
      seen.push([id, traceContext?.['traceparent']]);
      throw new Error('a faulty hook');
    };
    await using traced = await cluster.client({ hooks: { ...hooks, onJobRun } });
    const jobs = traced.queue('q').withCodec(json);
    await jobs.add(1, { id: 'now' });
    await jobs.add(2, { id: 'untraced', trace: false });
    await traced.kv.transact({
      then: [jobs.addOperation(3, { id: 'later', delaySeconds: 1, trace: true })],
    });
    expect((await client.kv.find('q/values/50000/now'))?.text()).toBe('1');
    const worker = jobs.work((job) => job.id === 'later' && job.attempt === 1 && job.fail('again'));
    await cluster.advance('4s');
    await worker.close();
    expect(seen).toEqual([
      ['now', 'parent'],
      ['untraced', undefined],
      ['later', 'parent'],
      ['later', 'parent'],
    ]);
    expect(await client.kv.count(prefix('q/'))).toBe(0);
  });
});
