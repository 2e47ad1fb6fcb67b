/** Goal: recipes work inside a namespace, and queues and topics take codecs. Method: use them through a namespace, then read the stored keys. */
import { inspect } from 'node:util';
import { allKeys, find, json, prefix, put, when, type Client } from '@kv/client';
import { afterAll, afterEach, beforeEach, describe, expect, test } from 'vitest';
import { createTestCluster } from '../src/index.js';

const cluster = await createTestCluster();
let client: Client;
beforeEach(async () => {
  await cluster.reset();
  client = await cluster.client();
});
afterEach(() => client.close());
afterAll(() => cluster.close());

interface Mail {
  readonly to: string;
}
const mail = json<Mail>();

describe('a namespace', () => {
  test('keeps the keys of every recipe below its prefix, in the format that they have without a codec', async () => {
    const app = client.kv.namespace('app/').withCodec(mail).namespace('eu/');
    const lease = await client.lease.session(60, { id: 0xabn });
    await app.lock('lock', { lease, value: 'me' });
    await app.tryLock('try', { lease });
    await app.readWriteLock('rw').write({ lease });
    await app.semaphore('semaphore', 2).acquire({ lease });
    await app.election('election').campaign('me', { lease });
    await app.barrier('barrier').hold();
    await app.doubleBarrier('double', 1, lease).enter();
    await app.service('service').register({ address: 'a:1' });
    await app.counter('counter').add(7);
    await app.queue('queue').add({ to: 'ann' }, { id: 'a' });
    await app.queue('queue').take({ lease });
    await app.topic('topic').publish({ to: 'bob' });
    const { kvs } = await client.kv.get(allKeys);
    expect(
      Object.fromEntries(kvs.map((kv) => [kv.keyText().replace(/0{15}ab.{5}$/, 'ab'), kv.text()])),
    ).toEqual({
      'app/eu/barrier': '',
      'app/eu/counter': '7',
      'app/eu/double/ready': '',
      'app/eu/double/waiters/ab': '',
      'app/eu/election/ab': 'me',
      'app/eu/lock/ab': 'me',
      'app/eu/queue/active/ab': '[[0,0,7,0     ]]\n50000/a',
      'app/eu/queue/leases/ab': '',
      'app/eu/queue/values/50000/a': '{"to":"ann"}',
      'app/eu/rw/write/ab': '',
      'app/eu/semaphore/ab': '2',
      'app/eu/service/a:1': '{"Op":0,"Addr":"a:1","Metadata":null}',
      'app/eu/topic': '{"to":"bob"}',
      'app/eu/try/ab': '',
    });
    expect(await client.service('app/eu/service').resolve()).toHaveLength(1);
    expect(await app.service('service').resolve()).toMatchObject([{ id: 'a:1' }]);
  });

  test.each(['', 'shop/', 'shop/eu/', 'other/'])(
    'hands out operations that keep its prefix in a transaction of "%s"',
    async (start) => {
      const shop = client.namespace('shop/');
      const mails = shop.queue('mails').withCodec(mail);
      await using lock = await shop.lock('lock');
      const stock = shop
        .withCodec(mail)
        .txn.if(when.missing('stock'))
        .then(put('stock', { to: 'bob' }), find('stock'));
      const outer = client.namespace(start).withCodec(mail);
      const transaction = {
        if: [{ ...lock.guard }],
        then: [stock.nested(), put('order', { to: 'ann' }), mails.addOperation({ to: 'ann' })],
      } as const;
      const result = await outer.transact(transaction);
      if (!result.succeeded || !result.results[0].succeeded) throw new Error('a condition failed');
      const found = result.results[0].results[1];
      expect([found?.keyText(), found?.value]).toEqual(['stock', { to: 'bob' }]);
      expect(await client.kv.count('shop/stock')).toBe(1);
      expect(await client.kv.count(`${start}order`)).toBe(1);
      await using job = await mails.take({ timeoutMs: 100 });
      expect(job.value).toEqual({ to: 'ann' });
      await lock.release();
      expect((await outer.transact(transaction)).succeeded).toBe(false);
    },
  );

  test('shares a lock with its full name, also under one lease, and not with another namespace', async () => {
    const lease = await client.lease.session(60);
    const app = client.namespace('app/');
    const held = await app.lock('jobs', { lease });
    await expect(
      cluster.waitFor(client.lock('app/jobs', { lease, timeoutMs: 500 })),
    ).rejects.toMatchObject({ code: 'deadline' });
    expect(held.isHeld).toBe(true);
    expect(await client.namespace('other/').tryLock('jobs', { lease })).toBeDefined();

    await held.put('report', 'done');
    expect((await client.kv.find('app/report'))?.text()).toBe('done');
    const guarded = { if: [held.guard], then: [put('report', 'again')] };
    expect((await app.transact(guarded)).succeeded).toBe(true);
    await held.release();
    expect((await app.transact(guarded)).succeeded).toBe(false);
  });

  test('has typed caches', async () => {
    const app = client.namespace('app/').withCodec(mail);
    await app.put('last', { to: 'ann' });
    await using cache = app.cache(prefix(''));
    await cache.ready;
    expect(cache.get('last')?.value.to).toBe('ann');
  });
});

describe('a queue with a codec', () => {
  test('gives typed jobs that can be printed and spread, and refuses what the codec cannot encode', async () => {
    const mails = client.queue('mails').withCodec(mail);
    await expect(mails.add(new Map() as never)).rejects.toMatchObject({ code: 'codec' });
    await mails.add({ to: 'ann' });
    await using job = await mails.take();
    expect(job.value.to).toBe('ann');
    expect(job.text()).toBe('{"to":"ann"}');
    expect(inspect(job)).toContain(`value: { to: 'ann' }`);
    expect(await mails.size()).toBe(1);
  });

  test('sets a job aside that its codec refuses, with its bytes intact, and goes on', async () => {
    await client.queue('mails').add('not JSON', { id: 'bad' });
    const mails = client.queue('mails').withCodec(mail);
    await mails.add({ to: 'ann' });
    {
      await using bad = await mails.take({ attemptsMax: 1 });
      expect(() => bad.value).toThrow('cannot decode the value of job "bad"');
    }
    await using next = await mails.take();
    expect(next.value).toEqual({ to: 'ann' });
    expect((await mails.failed()).map((failed) => failed.text())).toEqual(['not JSON']);
  });
});

test('a topic with a codec gives typed messages, and one that the codec refuses does not end the subscription', async () => {
  const topic = client.topic('sent').withCodec(mail);
  const fromRevision = await client.topic('sent').publish('not JSON');
  await topic.publish({ to: 'ann' });
  const messages = topic.subscribe({ subscriber: 'audit', fromRevision });
  const bad = (await messages.next()).value;
  expect(() => bad?.value).toThrow(`topic "sent" at revision ${fromRevision}`);
  expect({ ...(await messages.next()).value }).toMatchObject({ value: { to: 'ann' } });
  await messages.return();
});
