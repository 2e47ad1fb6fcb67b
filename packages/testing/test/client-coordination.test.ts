/** Goal: the edge cases of `getMany`, counters, read-write locks and delayed jobs. Method: one scenario for each, in virtual time. */
import { Client, prefix, put, text, when } from '@kv/client';
import { StatusError, type Transport } from '@kv/client/transport';
import { afterAll, afterEach, beforeEach, describe, expect, test } from 'vitest';
import { createTestCluster } from '../src/index.js';
import { intercepted, type Interceptor } from './client-faults.js';

const cluster = await createTestCluster();
let client: Client;
beforeEach(async () => {
  await cluster.reset();
  client = await cluster.client();
});
afterEach(() => client.close());
afterAll(() => cluster.close());

/** Whether the promise is still pending after `ms`. */
function waits(promise: Promise<unknown>, ms = 1_000): Promise<boolean> {
  let isPending = true;
  void promise.then(() => (isPending = false));
  return cluster.advance(ms).then(() => isPending);
}

/** A client whose transactions go through `intercept`, with their number from 1. */
function faultyClient(
  intercept: (count: number, send: () => Promise<Uint8Array>) => Promise<Uint8Array>,
): Promise<Client> {
  const connection = cluster.connection();
  let count = 0;
  const all: Interceptor = (method, send) =>
    method.endsWith('/Txn') ? intercept(++count, send) : send();
  return Client.open({ ...connection, transport: intercepted(connection.transport, all) });
}

describe('a lock under a shared lease', () => {
  test('leaves no key behind if the quota refuses a creation that was applied', async () => {
    await using locker = await faultyClient(async (count, send) => {
      const response = await send();
      if (count === 1) throw new StatusError(8, 'etcdserver: mvcc: database space exceeded');
      return response;
    });
    await using lease = await locker.lease.session(60);
    await expect(cluster.waitFor(locker.tryLock('l', { lease }))).rejects.toMatchObject({
      code: 'noSpace',
    });
    expect(await client.kv.count(prefix('l/'))).toBe(0);
  });

  test('is not deleted by the cleanup of an earlier caller that is applied late', async () => {
    let late: (() => Promise<unknown>) | undefined;
    await using locker = await faultyClient(async (count, send) => {
      if (count > 2) return send();
      // The creation loses its response, and the first deletion is delayed.
      if (count === 1) await send();
      else late = send;
      throw new StatusError(14, 'etcdserver: request timed out');
    });
    await using lease = await locker.lease.session(60);
    await expect(cluster.waitFor(locker.tryLock('l', { lease }))).rejects.toThrow('timed out');
    await using lock = await cluster.waitFor(locker.lock('l', { lease }));
    expect(await late?.()).toBeDefined();
    expect(await client.kv.find(lock.key)).toBeDefined();
  });
});

describe('a watch that is slow to be created', () => {
  test('sees a put of its client that did not wait for it', async () => {
    const connection = cluster.connection();
    let delayed: (() => void)[] | undefined = [];
    const transport: Transport = {
      channel: (endpoint, options) => {
        const channel = connection.transport.channel(endpoint, options);
        const stream = channel.stream.bind(channel);
        channel.stream = (...args) => {
          const call = stream(...args);
          const send = call.send.bind(call);
          call.send = (message) => {
            if (delayed === undefined) send(message);
            else delayed.push(send.bind(call, message));
          };
          return call;
        };
        return channel;
      },
    };
    await using slow = await Client.open({ ...connection, transport });
    await using watch = slow.watch(prefix('k/'));
    await slow.kv.put('k/first', '');
    for (const send of delayed) send();
    delayed = undefined;
    await watch.created();
    await slow.kv.put('k/second', '');
    const keys: string[] = [];
    for await (const batch of watch) {
      keys.push(...batch.events.map(({ kv }) => kv.keyText()));
      if (keys.includes('k/second')) break;
    }
    expect(keys).toEqual(['k/first', 'k/second']);
  });
});

describe('a work queue', () => {
  test.each(['own', 'shared'])(
    'gives back the attempt of an aborted take under its %s lease',
    async (kind) => {
      await client.queue('q').add('job');
      const abort = new AbortController();
      await using consumer = await faultyClient(async (count, send) => {
        const response = await send();
        // The first transaction reads the queue, and the second claims the job.
        if (count === 2) abort.abort(new Error('shutting down'));
        return response;
      });
      const shared = kind === 'shared' ? { lease: await consumer.lease.session(60) } : {};
      const taking = consumer.queue('q').take({ ...shared, signal: abort.signal });
      await expect(cluster.waitFor(taking)).rejects.toThrow('shutting down');
      await using job = await cluster.waitFor(client.queue('q').take());
      expect(job.attempt).toBe(1);
    },
  );

  test('adds jobs only if their transaction succeeds', async () => {
    const queue = client.queue('q');
    const order = () =>
      client.kv.transact({
        if: [when.missing('order')],
        then: [
          put('order', ''),
          queue.addOperation('now'),
          queue.addOperation('later', { delaySeconds: 60 }),
        ],
      });
    expect([(await order()).succeeded, (await order()).succeeded]).toEqual([true, false]);
    expect([await queue.size(), (await queue.delayed()).length]).toEqual([1, 1]);
  });

  test('keeps why and when a job failed, until it is retried or discarded', async () => {
    const queue = client.queue('q');
    await queue.add('job', { id: 'a' });
    await (await queue.take({ attemptsMax: 1 })).fail(new Error('no printer'));
    const [failed] = await queue.failed();
    expect(failed).toMatchObject({
      reason: 'Error: no printer',
      failedAt: expect.any(Date) as unknown,
    });
    const name = { id: 'a', priority: 50_000 };
    await queue.retry(name);
    expect(await queue.failed()).toEqual([]);
    await (await queue.take({ attemptsMax: 1 })).release();
    expect((await queue.failed())[0]?.reason).toContain('released without');
    expect([await queue.discard(name), await queue.discard(name)]).toEqual([true, false]);
    expect(await client.kv.count(prefix('q/'))).toBe(0);
  });
});

describe('getMany', () => {
  const many = ['a', ...Array.from({ length: 200 }, (_, n) => `missing/${n}`), 'z'];
  const setBoth = async (value: string): Promise<number> =>
    (await client.kv.transact({ then: [put('a', value), put('z', value)] })).revision;

  test('gives one entry for each key, in their order, through namespace and codec', async () => {
    const app = client.namespace('app/').withCodec(text);
    const { revision: before } = await app.put('a', 'old');
    await app.put('a', 'new');
    const { revision } = await app.put('b', 'b');
    const read = await app.getMany(['b', 'missing', 'a', 'b']);
    expect(read.kvs.map((kv) => kv?.value)).toEqual(['b', undefined, 'new', 'b']);
    expect(read.revision).toBe(revision);
    expect(await app.getMany([])).toEqual({ revision, kvs: [] });
    const past = await app.getMany(['a', 'b'], { revision: before });
    expect([past.revision, ...past.kvs.map((kv) => kv?.value)]).toEqual([before, 'old', undefined]);
    await client.kv.compact(revision);
    await expect(app.getMany(['a'], { revision: before })).rejects.toMatchObject({
      code: 'compacted',
    });
  });

  test.each([
    ['a write', 'old'],
    ['a write and a compaction', 'new'],
  ])('reads one revision despite %s between its requests', async (event, value) => {
    await setBoth('old');
    await using reader = await faultyClient(async (count, send) => {
      const revision = count === 2 ? await setBoth('new') : 0;
      if (revision > 0 && event.includes('compaction')) await client.kv.compact(revision);
      return send();
    });
    const { kvs } = await cluster.waitFor(reader.kv.getMany(many));
    expect([kvs[0]?.text(), kvs.at(-1)?.text(), kvs.length]).toEqual([value, value, many.length]);
  });

  test('is retried until its deadline, and then fails with a definite outcome', async () => {
    await using reader = await faultyClient((count, send) =>
      count === 3 ? send() : Promise.reject(new StatusError(14, 'lost')),
    );
    expect((await cluster.waitFor(reader.kv.getMany(['a']))).kvs).toEqual([undefined]);
    await expect(
      cluster.waitFor(reader.kv.getMany(['a'], { timeoutMs: 500 })),
    ).rejects.toMatchObject({ outcome: 'definite' });
  });

  test('adapts to a server that allows fewer operations in a transaction', async () => {
    await using strict = await createTestCluster({ config: { maxTxnOps: 10 } });
    const { kv } = await strict.client();
    await kv.put('z', 'last');
    expect((await kv.getMany(many)).kvs.at(-1)?.text()).toBe('last');
  });
});

describe('a counter', () => {
  test('gives each of 2,000 concurrent callers in two clients its own value, with few writes', async () => {
    await using other = await cluster.client();
    const calls = Array.from({ length: 2_000 }, (_, n) =>
      (n % 2 === 0 ? client.counter('app/ids') : other.namespace('app/').counter('ids')).add(),
    );
    const values = await cluster.waitFor(Promise.all(calls));
    expect(values.sort((a, b) => a - b)).toEqual(calls.map((_call, n) => n + 1));
    expect((await client.kv.find('app/ids'))?.version).toBeLessThan(5);
    expect(await client.counter('app/ids').add(-2_001)).toBe(-1);
  });

  test('never rounds, and never overwrites a value that is no integer', async () => {
    const counter = client.counter('n');
    await counter.add(Number.MAX_SAFE_INTEGER - 1);
    expect(await Promise.allSettled([counter.add(2), counter.add(1)])).toMatchObject([
      { reason: { code: 'limit', outcome: 'definite' } },
      { value: Number.MAX_SAFE_INTEGER },
    ]);
    for (const stored of ['', '1.5', '1e3', 'many', '9007199254740993']) {
      await client.kv.put('n', stored);
      await expect(counter.add()).rejects.toMatchObject({ code: 'codec' });
      await expect(counter.get()).rejects.toMatchObject({ code: 'codec' });
      expect((await client.kv.find('n'))?.text()).toBe(stored);
    }
  });

  test('expires `ttlSeconds` after its first addition', async () => {
    const add = (): Promise<number> => client.counter('window').add(1, { ttlSeconds: 10 });
    await add();
    await cluster.advance('8s');
    expect(await add()).toBe(2);
    expect(await client.lease.list()).toHaveLength(1);
    await cluster.advance('4s');
    expect(await add()).toBe(1);
  });

  test('leaves out a caller that gave up before the write, and reports a write without a response as unknown', async () => {
    let respond = (): void => undefined;
    await using slow = await faultyClient(async (count, send) => {
      const response = await send();
      if (count === 1) await new Promise<void>((resolve) => (respond = resolve));
      return response;
    });
    const counter = slow.counter('n');
    const sent = Promise.allSettled([counter.add(1, { timeoutMs: 500 })]);
    const patient = counter.add(10, { timeoutMs: 60_000 });
    await cluster.advance(100);
    const stop = new AbortController();
    const unsent = Promise.allSettled([
      counter.add(100, { timeoutMs: 500 }),
      counter.add(1_000, { signal: stop.signal }),
    ]);
    stop.abort(new Error('stopped'));
    await cluster.advance('1s');
    respond();
    expect([...(await sent), ...(await unsent)]).toMatchObject([
      { reason: { code: 'deadline', outcome: 'unknown' } },
      { reason: { code: 'deadline', outcome: 'definite' } },
      { reason: { message: 'stopped' } },
    ]);
    expect(await patient).toBe(11);
    expect(await counter.add(0)).toBe(11);
  });
});

describe('a read-write lock', () => {
  test('makes a reader wait for an earlier writer, but not for a later one', async () => {
    const lock = client.readWriteLock('index');
    const lease = await client.lease.session(60);
    const readers = await Promise.all([lock.read({ lease }), lock.read({ lease })]);
    const writing = lock.write({ lease });
    expect(await waits(writing)).toBe(true);
    const reading = lock.read();
    expect(await waits(reading)).toBe(true);
    const writingLater = lock.write();
    await readers[1].release();
    expect(await waits(writing)).toBe(true);
    await readers[0].release();
    const writer = await cluster.waitFor(writing);
    expect(await waits(reading)).toBe(true);
    await writer.release();
    const reader = await cluster.waitFor(reading);
    expect(await waits(writingLater)).toBe(true);
    await reader.release();
    await (await cluster.waitFor(writingLater)).release();
  });

  test('lets readers pass a writer that gives up', async () => {
    const lock = client.readWriteLock('index');
    await using _first = await lock.read();
    const gaveUp = lock.write({ timeoutMs: 3_000 }).catch((error: unknown) => error);
    await cluster.advance(100);
    const second = lock.read();
    expect(await waits(second)).toBe(true);
    await using reader = await cluster.waitFor(second);
    expect([reader.isHeld, await gaveUp]).toMatchObject([true, { code: 'deadline' }]);
  });
});

describe('a delayed job', () => {
  test('wakes a waiting consumer when it is due, and a restart of the store does not postpone it', async () => {
    const queue = client.queue('q');
    const taken = queue.take();
    await queue.add('later', { delaySeconds: 100 });
    const startMs = cluster.nowMs;
    await cluster.advance('70s');
    cluster.crash('m1');
    await cluster.restart('m1');
    await using job = await cluster.waitFor(taken);
    expect(cluster.nowMs - startMs).toBeGreaterThanOrEqual(100_000);
    expect(cluster.nowMs - startMs).toBeLessThan(100_100);
    expect([job.text(), job.attempt]).toEqual(['later', 1]);
  });

  test('competes by priority once it is due, and does not hold up other jobs before', async () => {
    const queue = client.queue('q');
    await queue.add('tomorrow', { delaySeconds: 86_400, priority: 0 });
    await queue.add('urgent', { delaySeconds: 1, priority: 1 });
    await queue.add('overdue', { runAt: new Date(0) });
    await cluster.advance('2s');
    expect([(await queue.take()).text(), (await queue.take()).text()]).toEqual([
      'urgent',
      'overdue',
    ]);
  });

  test('is taken although more are due than one consumer moves at a time', async () => {
    const queue = client.queue('q');
    for (let n = 0; n < 40; n++) await queue.add('', { id: `job-${n}`, delaySeconds: 1 });
    const lease = await client.lease.session(60);
    const jobs = await cluster.waitFor(
      Promise.all(
        [1, 2].map(async () => {
          const ids = [];
          while (ids.length < 20) ids.push((await queue.take({ lease })).id);
          return ids;
        }),
      ),
    );
    expect(new Set(jobs.flat()).size).toBe(40);
  });

  test('is added once for its id, can be listed, and can be cancelled until it enters the queue', async () => {
    const queue = client.queue('q').withCodec(text);
    const runAt = new Date('2030-01-01');
    expect(await queue.add('first', { id: 'a', priority: 7, runAt })).toBe(true);
    expect(await queue.add('again', { id: 'a', priority: 7, delaySeconds: 5 })).toBe(false);
    expect(await queue.add('again', { id: 'a', priority: 7 })).toBe(false);
    const delayed = await queue.delayed();
    expect(delayed).toMatchObject([{ id: 'a', priority: 7, runAt, value: 'first' }]);
    expect(await Promise.all(delayed.map((each) => queue.cancel(each)))).toEqual([true]);
    expect(await client.kv.count(prefix('q/'))).toBe(0);

    await queue.add('soon', { id: 'b', delaySeconds: 1 });
    await using _job = await cluster.waitFor(queue.take());
    expect(await queue.cancel({ id: 'b' })).toBe(false);
    expect(await queue.add('again', { id: 'b', delaySeconds: 5 })).toBe(false);
  });

  test('waits for an item with its id that an older producer has added, and overwrites nothing', async () => {
    const queue = client.queue('q');
    await queue.add('delayed', { id: 'a', delaySeconds: 1 });
    await client.kv.put('q/items/50000/a', 'older');
    await cluster.advance('2s');
    const first = await queue.take();
    const second = queue.take();
    expect(await waits(second)).toBe(true);
    await first.done();
    expect([first.text(), (await cluster.waitFor(second)).text()]).toEqual(['older', 'delayed']);
  });

  test('of the largest size that is accepted can be moved, retried and set aside', async () => {
    await using small = await cluster.client({ requestBytesMax: 30_000 });
    const add = (size: number): Promise<boolean> =>
      small
        .queue('q')
        .add('x'.repeat(size), { id: 'a', delaySeconds: 1 })
        .catch(() => false);
    let size = 30_000;
    while (!(await add(size))) size -= 10;
    const queue = small.queue('q');
    for (const reason of ['first', '€'.repeat(1_000)])
      await (await cluster.waitFor(queue.take({ attemptsMax: 2 }))).fail(reason);
    const [failed] = await queue.failed();
    expect([failed?.value.length, failed?.reason?.length]).toEqual([size, 1_000]);
  });

  test('is refused under the option name of another library, instead of running at once', async () => {
    await expect(client.queue('q').add('', { delay: 5_000 } as never)).rejects.toThrow(
      'it is called `delaySeconds`',
    );
  });
});
