/**
 * Goal: a durable subscriber loses nothing to compaction, an abandoned one cannot fill the store, and other topics do not pay for that.
 * Method: a test cluster that is compacted to its newest revision, and a seeded model of publishers and subscribers that come and go.
 */
import { prefix, type Client, type ClientOptions, type SubscribeOptions } from '@kv/client';
import { newSeeds } from '@kv/harness/campaign';
import { seededRandom } from '@kv/member/testing';
import { maintenanceService } from '@kv/proto';
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { createTestCluster } from '../src/index.js';
import { setQuota } from './client-faults.js';

const cluster = await createTestCluster({ config: { idempotencyRetentionMs: 60_000 } });
let client: Client;
beforeEach(async () => {
  await cluster.reset();
  client = await cluster.client();
});
afterEach(() => client.close());
afterAll(() => cluster.close());

async function compact(): Promise<void> {
  await client.kv.put('other', '');
  await client.kv.compact((await client.kv.put('other', '')).revision);
}

/** Stores a durable subscription, and leaves it. */
async function register(subscriber: string): Promise<void> {
  const messages = client.topic('t').subscribe({ subscriber });
  await cluster.settle();
  await messages.return();
}

/** Handles every message that there is. */
async function drain(subscriber: string, options: SubscribeOptions = {}): Promise<string[]> {
  const texts: string[] = [];
  const stop = new AbortController();
  const reading = (async () => {
    const { signal } = stop;
    for await (const message of client.topic('t').subscribe({ ...options, subscriber, signal }))
      texts.push(message.text());
  })().catch((error: unknown) => error);
  await cluster.advance('3s');
  stop.abort();
  const error = await reading;
  if (error !== stop.signal.reason) throw error;
  return texts;
}

const copies = (): Promise<number> => client.kv.count(prefix('t/backlog/'));
const numbers = (count: number): string[] => Array.from({ length: count }, (_, n) => String(n));

async function counting(): Promise<{ user: Client; sent: { requests: number; bytes: number } }> {
  const sent = { requests: 0, bytes: 0 };
  const hooks: ClientOptions['hooks'] = {
    onRequest: ({ methodPath, requestBytes }) => {
      if (methodPath.includes('.KV/')) sent.requests++;
      sent.bytes += requestBytes;
    },
    onResponse: ({ responseBytes }) => (sent.bytes += responseBytes),
  };
  return { user: await cluster.client({ hooks, exactlyOnce: false }), sent };
}

test('a subscriber gets what a compaction has removed, and the copies go when all have handled them', async () => {
  await client.topic('t').publish('before');
  await register('a');
  await client.topic('t').publish('first');
  await register('b');
  for (const text of numbers(150)) await client.topic('t').publish(text);
  await compact();
  await client.topic('t').publish('last');
  expect(await drain('a')).toEqual(['first', ...numbers(150), 'last']);
  expect(await client.topic('t').subscribers()).toMatchObject([
    { name: 'a', backlog: 0, backlogBytes: 0 },
    { name: 'b', backlog: 151, backlogBytes: 344 },
  ]);
  expect(await drain('b')).toEqual([...numbers(150), 'last']);
  expect(await copies()).toBe(0);
});

test('a message of the largest size is kept too', async () => {
  await register('a');
  const texts = ['x', 'y'].map((letter) => letter.repeat(1_500_000));
  for (const text of texts) await client.topic('t').publish(text);
  // A publisher that crashed between its two requests has left this copy.
  await client.kv.put('t/backlog/ab.5.large', 'never');
  await compact();
  expect((await drain('a')).map((text) => texts.indexOf(text))).toEqual([0, 1]);
});

test('a message without a copy is reported, and `skip` delivers all that are left', async () => {
  await register('a');
  await client.topic('t').publish('kept');
  await client.kv.put('t', 'gone');
  await client.topic('t').publish('kept too');
  await client.kv.put('t', 'newest');
  await compact();
  await expect(drain('a')).rejects.toMatchObject({ code: 'compacted' });
  expect(await drain('a', { onGap: 'skip' })).toEqual(['kept', 'kept too', 'newest']);
  await client.topic('t').publish('later');
  await compact();
  expect(await drain('a')).toEqual(['later']);
});

test('the copies outlast the deletion of the key of the topic', async () => {
  await register('a');
  await client.topic('t').publish('1');
  await client.kv.delete('t');
  await client.topic('t').publish('2');
  await compact();
  expect(await drain('a')).toEqual(['1', '2']);
});

describe('the limit of the backlog', () => {
  const full = { code: 'limit', outcome: 'definite' };

  test('holds for concurrent publishers, names the subscriber, and ends with its removal', async () => {
    await register('abandoned');
    await register('healthy');
    const topics = [client, await cluster.client()].map((each) => each.topic('t'));
    const options = { backlogMax: 100 };
    const results = await Promise.allSettled(
      topics.flatMap((topic) => numbers(80).map((text) => topic.publish(text, options))),
    );
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(100);
    expect(await drain('healthy')).toHaveLength(100);
    const topic = client.topic('t');
    await expect(topic.publish('more', options)).rejects.toMatchObject(full);
    await expect(topic.publish('more', options)).rejects.toThrow(
      /100 messages .* subscriber "abandoned"$/,
    );
    expect([await topic.unsubscribe('abandoned'), await topic.unsubscribe('none')]).toEqual([
      true,
      false,
    ]);
    expect(await copies()).toBe(0);
    await topic.publish('more', options);
    await topic.unsubscribe('healthy');
    await topic.publish('for nobody');
    expect(await client.kv.count(prefix('t/'))).toBe(0);
  });

  test('counts bytes too, and ends when the subscriber catches up', async () => {
    await register('a');
    const publish = (): Promise<number> =>
      client.topic('t').publish('x'.repeat(300), { backlogBytesMax: 1_000 });
    for (let n = 0; n < 3; n++) await publish();
    await expect(publish()).rejects.toMatchObject(full);
    await drain('a');
    await publish();
  });

  test('ends when an operator deletes the copies, and the subscriber is told', async () => {
    await register('a');
    const publish = (): Promise<number> => client.topic('t').publish('', { backlogMax: 2 });
    for (let n = 0; n < 2; n++) await publish();
    await expect(publish()).rejects.toMatchObject(full);
    await client.kv.delete(prefix('t/backlog/'));
    await publish();
    await compact();
    await expect(drain('a')).rejects.toMatchObject({ code: 'compacted' });
  });
});

describe('a store without room', () => {
  test('lets the subscribers empty a backlog that has filled the quota of its prefix', async () => {
    const topic = client.topic('t');
    for (const name of ['a', 'b']) await register(name);
    for (const text of numbers(12)) await topic.publish(text);
    await setQuota(cluster, 't/', { bytes: 1 });
    await expect(topic.publish('refused')).rejects.toThrow('quota');
    expect([await drain('a'), await drain('b')]).toEqual([numbers(12), numbers(12)]);
    expect(await copies()).toBe(0);
  });

  test('does not advise a waiting subscriber to delete the keys of its topic', async () => {
    await client.topic('t').publish('0');
    await setQuota(cluster, 't/', { bytes: 1 });
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const stop = new AbortController();
    const messages = client.topic('t').subscribe({ subscriber: 'new', signal: stop.signal });
    const first = messages.next().catch(() => undefined);
    await cluster.advance('5s');
    const warnings = warn.mock.calls.map(([text]) => text);
    warn.mockRestore();
    expect(warnings).toEqual([expect.stringMatching(/is limited to 1 bytes?$/)]);
    stop.abort();
    await cluster.waitFor(first);
  });

  test('makes a subscriber say why it waits, and it goes on when the alarm is gone', async () => {
    await register('a');
    await client.topic('t').publish('0');
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    await client.raw.call(maintenanceService.alarm, { action: 1, memberID: 1n, alarm: 1 });
    const first = client.topic('t').subscribe({ subscriber: 'a' }).next();
    await cluster.advance('5s');
    const warnings = warn.mock.calls.map(([text]) => text);
    warn.mockRestore();
    expect(warnings).toEqual([expect.stringContaining('database space exceeded')]);
    await client.raw.call(maintenanceService.alarm, { action: 2, memberID: 1n, alarm: 1 });
    expect((await cluster.waitFor(first)).value?.text()).toBe('0');
  });
});

describe('the cost of a message', () => {
  test('without durable subscribers is one request, which has the message once and stores one key', async () => {
    const { user, sent } = await counting();
    const value = 'x'.repeat(1_000);
    await user.kv.put('t', value);
    const putBytes = sent.bytes;
    await user.topic('t').publish(value);
    expect(sent.requests).toBe(2);
    // The condition that the topic has no such subscriber, and the framing of a transaction.
    expect(sent.bytes - 2 * putBytes).toBeLessThan(64);
    expect(await client.kv.count(prefix('t'))).toBe(1);
  });

  test('does not grow with the backlog', async () => {
    await register('a');
    const { user, sent } = await counting();
    const bytes = [];
    for (const count of [100, 900]) {
      for (let n = 0; n < count; n++) await user.topic('t').publish('');
      bytes.push(sent.bytes);
    }
    expect(sent.requests).toBeLessThan(1_020);
    expect(bytes[1]).toBeLessThan(12 * (bytes[0] ?? 0));
  });
});

test('a publish that is repeated with an idempotency key stores one message', async () => {
  await register('a');
  const options = { metadata: [['idempotency-key', 'k'.repeat(160)]] } as const;
  const revision = await client.topic('t').publish('once', options);
  expect(await client.topic('t').publish('once', options)).toBe(revision);
  expect(await (await cluster.client()).topic('t').publish('once', options)).toBe(revision);
  await compact();
  expect(await drain('a')).toEqual(['once']);
});

test.each(newSeeds(4, 8))(
  'subscribers that come and go get every message in order (seed %i)',
  async (seed) => {
    const random = seededRandom(seed);
    const publishers = [client, await cluster.client()];
    const published: number[] = [];
    const subscribers = new Map<string, { readonly from: number; readonly handled: number[] }>();
    for (let step = 0; step < 60; step++) {
      const name = `s${random(3)}`;
      const subscriber = subscribers.get(name);
      const choice = random(10);
      if (choice < 4) {
        const publish = async (): Promise<void> => {
          const text = 'x'.repeat(random(20) === 0 ? 70_000 : 1);
          published.push(await (publishers[random(2)] ?? client).topic('t').publish(text));
        };
        await Promise.all(Array.from({ length: 1 + random(4) }, publish));
        published.sort((a, b) => a - b);
      } else if (choice < 6) await compact();
      else if (subscriber === undefined) {
        await register(name);
        subscribers.set(name, { from: published.length, handled: [] });
      } else if (choice === 6 && random(3) === 0) {
        await client.topic('t').unsubscribe(name);
        subscribers.delete(name);
      } else if (choice === 6) await cluster.restart('m1');
      else {
        // The last message of a run does not count as handled, so the next run begins with it.
        const waiting = published.slice(subscriber.from + subscriber.handled.length);
        const expected = waiting.slice(0, 1 + random(12));
        const messages = client.topic('t').subscribe({ subscriber: name });
        for (const revision of expected) {
          expect((await cluster.waitFor(messages.next())).value?.revision).toBe(revision);
          if (random(5) === 0) await compact();
          if (random(5) === 0) await cluster.advance('1s');
        }
        await messages.return();
        subscriber.handled.push(...expected.slice(0, -1));
      }
    }
    for (const [name, { from, handled }] of subscribers)
      expect(await drain(name)).toHaveLength(published.length - from - handled.length);
    await client.topic('t').unsubscribe('none');
    expect(await copies()).toBe(0);
  },
);
