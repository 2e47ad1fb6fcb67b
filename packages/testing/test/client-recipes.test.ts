/** Goal: recipes hold up to shared leases, similar names, compactions and jobs that fail. Method: one scenario for each, in virtual time. */
import { Client, type Held, type LeaseOptions, type TopicMessage } from '@kv/client';
import { StatusError } from '@kv/client/transport';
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

/** Whether the promise is still pending after a second. */
async function waits(promise: Promise<unknown>): Promise<boolean> {
  return Promise.race([promise.then(() => false), cluster.advance('1s').then(() => true)]);
}

function faultyClient(intercept: Interceptor): Promise<Client> {
  const connection = cluster.connection();
  return Client.open({ ...connection, transport: intercepted(connection.transport, intercept) });
}

type Acquire = (
  client: Client,
  name: string,
  options?: LeaseOptions & { signal?: AbortSignal },
) => Promise<Held>;
const exclusive: [string, Acquire][] = [
  ['lock', (client, name, options) => client.lock(name, options)],
  ['semaphore', (client, name, options) => client.semaphore(name, 1).acquire(options)],
  ['election', (client, name, options) => client.election(name).campaign('me', options)],
];
const job: Acquire = (client, name, options) => client.queue(name).take(options);

describe.each([...exclusive, ['job', job] as [string, Acquire]])(
  'a %s under a shared lease',
  (kind, acquire) => {
    beforeEach(async () => {
      if (kind === 'job') await client.queue('x').add('only');
    });

    test.each(['arrives', 'is lost'])(
      'has one owner, also if the response to the second caller %s',
      async (fate) => {
        let count = 0;
        await using own = await faultyClient(async (method, send) => {
          const response = await send();
          // The first caller of a queue makes a read-only transaction before its claim, and so does the second.
          if (method.endsWith('/Txn') && ++count === (kind === 'job' ? 4 : 2) && fate === 'is lost')
            throw new StatusError(14, 'lost');
          return response;
        });
        const lease = await own.lease.session(30);
        const [first, second] = [acquire(own, 'x', { lease }), acquire(own, 'x', { lease })];
        const owner = await cluster.waitFor(first);
        expect(await waits(second)).toBe(true);
        await owner.release();
        const next = await cluster.waitFor(second);
        expect([owner.isHeld, next.isHeld, next.token > owner.token]).toEqual([false, true, true]);
      },
    );

    test('is not left behind by a caller that gives up while its request is under way', async () => {
      const stop = new AbortController();
      let count = 0;
      await using own = await faultyClient(async (method, send) => {
        const response = await send();
        if (!method.endsWith('/Txn') || ++count !== (kind === 'job' ? 2 : 1)) return response;
        stop.abort(new Error('enough'));
        throw stop.signal.reason;
      });
      const lease = await own.lease.session(30);
      await expect(acquire(own, 'x', { lease, signal: stop.signal })).rejects.toThrow('enough');
      expect(await waits(acquire(client, 'x'))).toBe(false);
    });
  },
);

test('a second caller that gives up does not release the lock of the first', async () => {
  const lease = await client.lease.session(30);
  const lock = await client.lock('x', { lease });
  expect(lock.key).toBe(`x/${lease.id.toString(16)}`);
  await expect(cluster.waitFor(client.lock('x', { lease, timeoutMs: 100 }))).rejects.toMatchObject({
    code: 'deadline',
  });
  expect(await client.tryLock('x', { lease })).toBeUndefined();
  // A copy of the session, as another process would have, shares no reservations with it.
  const copy = {
    id: lease.id,
    signal: new AbortController().signal,
    close: () => Promise.resolve(),
  };
  await expect(
    cluster.waitFor(client.lock('x', { lease: copy, timeoutMs: 100 })),
  ).rejects.toMatchObject({ code: 'deadline' });
  await lock.put('still-mine', '');
});

describe('names with a common prefix', () => {
  test.each(exclusive)('do not share the wait queue of a %s', async (_kind, acquire) => {
    for (let count = 0; count < 20; count++) await acquire(client, `cron/${count}`);
    await client.topic('cron/news').publish('no waiter');
    const first = acquire(client, 'cron');
    expect(await waits(first)).toBe(false);
    await acquire(client, 'cron/eu');
    const second = acquire(client, 'cron');
    expect(await waits(second)).toBe(true);
    await (await first).release();
    expect(await waits(second)).toBe(false);
  });

  test('do not disturb tryLock, leader, services or queues', async () => {
    await client.election('cron/eu').campaign('eu');
    expect(await client.election('cron').leader()).toBeUndefined();
    const attempts = await Promise.all([client.tryLock('cron'), client.tryLock('cron')]);
    expect(attempts.filter((lock) => lock !== undefined)).toHaveLength(1);

    await client.service('pay/eu').register({ address: 'eu:1' });
    await client.service('pay').register({ address: 'all:1', id: 'zone/a' });
    expect(await client.service('pay').resolve()).toMatchObject([{ id: 'zone/a' }]);
    expect(await client.service('pay/eu').resolve()).toMatchObject([{ id: 'eu:1' }]);

    await client.queue('shop/items').add('not for shop');
    expect(await client.queue('shop').size()).toBe(0);
  });
});

describe('a durable subscriber', () => {
  const options = { subscriber: 'billing' };
  const next = async (messages: AsyncGenerator<TopicMessage, void>): Promise<string | undefined> =>
    (await cluster.waitFor(messages.next(), '10s')).value?.text();
  const compact = async (): Promise<void> => {
    await client.kv.put('other', '');
    await client.kv.compact((await client.kv.put('other', '')).revision);
  };

  test('gets what was published since it subscribed, although it has never handled a message', async () => {
    const topic = client.topic('t');
    await topic.publish('before');
    const unread = topic.subscribe(options);
    await topic.publish('first');
    await unread.return();
    for (let run = 0; run < 2; run++) {
      const failing = topic.subscribe(options);
      expect(await next(failing)).toBe('first');
      await failing.return();
    }
  });

  test.each(['throw', 'skip'] as const)(
    'goes on after a compaction that removed none of its messages (onGap %s)',
    async (onGap) => {
      const topic = client.topic('t');
      const first = topic.subscribe(options);
      await topic.publish('handled');
      await next(first);
      const waiting = first.next();
      await cluster.settle();
      await Promise.allSettled([waiting, first.return()]);
      await compact();
      await topic.publish('one');
      await topic.publish('two');
      const second = topic.subscribe({ ...options, onGap });
      expect([await next(second), await next(second)]).toEqual(['one', 'two']);
    },
  );

  test('is told of a compaction that removed messages of another kind of client', async () => {
    const topic = client.topic('t');
    const first = topic.subscribe(options);
    await client.kv.put('t', 'gone');
    await first.return();
    await topic.publish('newest');
    await compact();
    await expect(next(topic.subscribe(options))).rejects.toMatchObject({ code: 'compacted' });
    expect(await next(topic.subscribe({ ...options, onGap: 'skip' }))).toBe('newest');
  });
});

describe('a registration', () => {
  test('is put again when its key is deleted', async () => {
    const service = client.service('s');
    const registration = await service.register({ address: 'a:1', id: 'a' });
    for (const address of ['a:2', 'a:3']) {
      await registration.update(address);
      await client.kv.delete(registration.key);
      await cluster.advance('1s');
      expect(await service.resolve()).toMatchObject([{ address }]);
    }
    await registration.close();
    await cluster.advance('1s');
    expect(await service.resolve()).toEqual([]);
  });

  test('yields to a later one with its id, and returns when that is closed', async () => {
    const service = client.service('s');
    await service.register({ address: 'old:1', id: 'a' });
    const later = await service.register({ address: 'new:1', id: 'a' });
    await cluster.advance('5s');
    expect(await service.resolve()).toMatchObject([{ address: 'new:1' }]);
    await later.close();
    await cluster.advance('1s');
    expect(await service.resolve()).toMatchObject([{ address: 'old:1' }]);
  });
});

describe('a job that always fails', () => {
  test('backs off, lets the others pass, is set aside, and can be retried', async () => {
    const queue = client.queue('mails');
    await queue.add('bad', { id: 'bad' });
    await queue.add('good');
    const startMs = cluster.nowMs;
    const seen: [string, number, number][] = [];
    const worker = (async () => {
      for await (const job of queue.consume({ attemptsMax: 4 })) {
        seen.push([job.text(), job.attempt, Math.floor((cluster.nowMs - startMs) / 2_000) * 2]);
        if (job.text() === 'good') await job.done();
        if (seen.length > 5) return;
      }
    })();
    await cluster.advance('60s');
    expect(seen).toEqual([
      ['bad', 1, 0],
      ['good', 1, 0],
      ['bad', 2, 2],
      ['bad', 3, 4],
      ['bad', 4, 8],
    ]);
    const failed = await queue.failed();
    expect(failed.map((item) => [item.id, item.priority, item.text()])).toEqual([
      ['bad', 50_000, 'bad'],
    ]);
    expect([await queue.size(), await client.kv.count({ prefix: 'mails/' })]).toEqual([0, 2]);
    expect(await Promise.all([...failed, ...failed].map((item) => queue.retry(item)))).toEqual([
      true,
      false,
    ]);
    await cluster.waitFor(worker);
    expect(seen.at(-1)?.slice(0, 2)).toEqual(['bad', 1]);
  });

  test('is set aside also if it crashes its consumers', async () => {
    const queue = client.queue('mails');
    await queue.add('bad', { id: 'bad' });
    await queue.add('good');
    const taken: string[] = [];
    for (let run = 0; run < 3; run++) {
      await using lease = await client.lease.session(10);
      taken.push((await queue.take({ lease, attemptsMax: 2 })).text());
    }
    expect(taken).toEqual(['bad', 'bad', 'good']);
    const item = { id: 'bad', priority: 50_000 };
    expect([await queue.discard(item), await queue.discard(item)]).toEqual([true, false]);
  });
});
