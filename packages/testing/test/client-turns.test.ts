/**
 * Goal: clients that change one key without a pause all get their turn.
 * Method: loops of `update`, `stm` and `counter.add` in virtual time, with a delay on the way to the member and back.
 * Promise: live
 */
import { Client, json, text } from '@kv/client';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { createTestCluster } from '../src/index.js';
import { intercepted } from './client-faults.js';

const cluster = await createTestCluster();
beforeEach(() => cluster.reset());
afterAll(() => cluster.close());

const increments: Record<string, (client: Client) => Promise<unknown>> = {
  update: (client) => client.withCodec(json<number>()).update('n', (n = 0) => n + 1),
  stm: (client) =>
    client.withCodec(json<number>()).stm(async (stm) => {
      stm.put('n', ((await stm.get('n')) ?? 0) + 1);
    }),
  counter: (client) => client.counter('n').add(),
};

/** The backoff of a client is random, so each client gets a fixed sequence of its own. */
function fixedRandom(seed: number): () => number {
  let state = Math.round(seed * 1_000_003);
  return () => (state = (state * 48_271) % 0x7fff_ffff) / 0x7fff_ffff;
}

async function distantClient(oneWayMs: number): Promise<Client> {
  const connection = cluster.connection();
  const transport = intercepted(connection.transport, async (_method, send) => {
    await client.raw.pause(oneWayMs);
    const response = await send();
    await client.raw.pause(oneWayMs);
    return response;
  });
  const client: Client = await Client.open({
    ...connection,
    transport,
    random: fixedRandom(oneWayMs),
  });
  return client;
}

/** Lets one client for each distance increment the key for `forMs`. Returns their counts, and the duration of the longest call. */
async function compete(
  increment: (client: Client) => Promise<unknown>,
  distancesMs: readonly number[],
  forMs: number,
): Promise<{ counts: number[]; longestMs: number }> {
  let longestMs = 0;
  const loops = distancesMs.map(async (oneWayMs) => {
    await using client = await distantClient(oneWayMs);
    const { clock } = client.raw;
    const endMs = clock.monotonicMs() + forMs;
    let count = 0;
    for (let atMs = clock.monotonicMs(); atMs < endMs; atMs = clock.monotonicMs()) {
      await increment(client);
      count++;
      longestMs = Math.max(longestMs, clock.monotonicMs() - atMs);
    }
    return count;
  });
  return { counts: await cluster.waitFor(Promise.all(loops)), longestMs };
}

const sum = (counts: readonly number[]): number => counts.reduce((all, one) => all + one, 0);

describe.each(Object.entries(increments))('%s', (_name, increment) => {
  test('gives each of 16 clients a quarter of an equal share, and loses no change', async () => {
    const distancesMs = Array.from({ length: 16 }, (_, n) => 3 + n / 10);
    const { counts, longestMs } = await compete(increment, distancesMs, 6_000);
    expect(Math.min(...counts)).toBeGreaterThan(sum(counts) / 16 / 4);
    expect(longestMs).toBeLessThan(2_000);
    await using reader = await cluster.client();
    expect(await reader.counter('n').get()).toBe(sum(counts));
  });

  test('lets in a client that is five times as far away as two that never pause', async () => {
    const { longestMs } = await compete(increment, [3, 3.5, 15], 8_000);
    // A quiet period comes every two seconds, and the distant client may miss one.
    expect(longestMs).toBeLessThan(5_000);
  });

  test('costs a client that is alone less than a tenth of its rate', async () => {
    const { counts } = await compete(increment, [5], 4_000);
    expect(sum(counts)).toBeGreaterThan(0.9 * (4_000 / 20));
  });

  test('needs no time to pass for clients that alternate, also after a slow call', async () => {
    await using first = await cluster.client();
    await using second = await cluster.client();
    for (const client of [first, second, first]) await increment(client);
    cluster.pause('m1');
    const slow = increment(second);
    await cluster.advance(2_000);
    cluster.resume('m1');
    await slow;
    for (const client of [second, first, second]) await increment(client);
    expect(await first.counter('n').get()).toBe(7);
  });
});

describe('concurrent calls of one client', () => {
  async function countingClient(): Promise<{ client: Client; sent: { count: number } }> {
    const sent = { count: 0 };
    const hooks = { onRequest: () => (sent.count += 1) };
    return { client: await cluster.client({ hooks, random: fixedRandom(1) }), sent };
  }

  test.each([
    ['update', 2],
    ['stm', 4],
    ['counter', 0.1],
  ])('600 calls of %s succeed with at most %d requests each', async (name, requestsMax) => {
    const { client, sent } = await countingClient();
    const crowd = Array.from({ length: 600 }, async () => increments[name]?.(client));
    await cluster.waitFor(Promise.all(crowd));
    expect(sent.count).toBeLessThanOrEqual(600 * requestsMax);
    expect(await client.counter('n').get()).toBe(600);
  });

  test('run in order, each with its own result or error, also through different namespaces', async () => {
    await using client = await cluster.client();
    const [whole, part] = [client.withCodec(text), client.namespace('a/').withCodec(text)];
    const [mistake, stop] = [new Error('a mistake'), new AbortController()];
    const calls = Promise.allSettled([
      whole.update('a/n', (value = '') => `${value}1`),
      part.update('n', () => Promise.reject(mistake)),
      part.update('n', (value = '') => `${value}2`, { signal: stop.signal }),
      whole.update('a/n', () => undefined),
      part.update('n', (value = '') => `${value}3`, { attemptsMax: 1 }),
    ]);
    stop.abort('given up');
    expect(await calls).toMatchObject([
      { value: { prevKv: undefined } },
      { reason: mistake },
      { reason: 'given up' },
      { status: 'fulfilled', value: undefined },
      { value: { prevKv: { value: '1' } } },
    ]);
    expect((await part.find('n'))?.value).toBe('13');
  });

  test('do not wait long for a function that waits for a later call', async () => {
    await using client = await cluster.client();
    const texts = client.withCodec(text);
    const outer = texts.update('n', async (value) => {
      if (value === undefined) await texts.update('n', () => 'inner');
      return `${value ?? ''} outer`;
    });
    await cluster.waitFor(outer, '2s');
    expect((await texts.find('n'))?.value).toBe('inner outer');
  });

  test('wait beyond their time limit while the queue moves', async () => {
    await using client = await distantClient(50);
    const numbers = client.withCodec(json<number>());
    const crowd = Array.from({ length: 20 }, () =>
      numbers.update('n', (n = 0) => n + 1, { timeoutMs: 500 }),
    );
    await cluster.waitFor(Promise.all(crowd));
    expect(await cluster.waitFor(client.counter('n').get())).toBe(20);
  });

  test('all fail within about one time limit if the store does not respond', async () => {
    await using client = await cluster.client({ timeoutMs: 2_000 });
    cluster.pause('m1');
    const crowd = Array.from({ length: 100 }, () => client.kv.update('n', () => ''));
    const results = await cluster.waitFor(Promise.allSettled(crowd), '4100ms');
    for (const result of results)
      expect(result).toMatchObject({ reason: { code: 'deadline', outcome: 'definite' } });
    cluster.resume('m1');
  });

  test('end when the client closes', async () => {
    const client = await cluster.client();
    void client.kv.update('n', () => new Promise<never>(() => undefined)).catch(() => undefined);
    const waiting = client.kv.update('n', () => '').catch((error: unknown) => error);
    await client.close();
    expect(await waiting).toMatchObject({ code: 'closed' });
  });
});
