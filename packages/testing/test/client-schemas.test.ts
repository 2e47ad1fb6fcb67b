/** Goal: schemas guard reads and writes, also those of recipes, and what recipes return is readable. Method: zod, valibot and ArkType on a cluster. */
import { find, json, put, text, type Client, type StandardSchema } from '@kv/client';
import { type } from 'arktype';
import * as v from 'valibot';
import { afterAll, afterEach, beforeEach, describe, expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { createTestCluster } from '../src/index.js';

const cluster = await createTestCluster();
let client: Client;
beforeEach(async () => {
  await cluster.reset();
  client = await cluster.client();
});
afterEach(() => client.close());
afterAll(() => cluster.close());

interface Price {
  readonly name: string;
  readonly amount: number;
}
const toCents = (euros: number): number => euros * 100;
const zodPrice = z.object({ name: z.string(), amount: z.number().min(0).transform(toCents) });
const prices: [string, StandardSchema<Price, Price>][] = [
  ['zod', zodPrice],
  [
    'valibot',
    v.object({ name: v.string(), amount: v.pipe(v.number(), v.minValue(0), v.transform(toCents)) }),
  ],
  ['ArkType', type({ name: 'string', amount: type('number >= 0').pipe(toCents) })],
];
const stored = async (key: string): Promise<unknown> => (await client.kv.find(key))?.json();
const refusal = { code: 'codec', outcome: 'definite' };

describe.each(prices)('a schema of %s', (_name, schema) => {
  const tea = { name: 'tea', amount: 2 };

  test('stores the input, and reads return the output', async () => {
    const shop = client.withCodec(json(schema));
    await shop.put('tea', tea);
    expect(await stored('tea')).toEqual(tea);
    expect((await shop.find('tea'))?.value).toEqual({ name: 'tea', amount: 200 });
  });

  test('refuses an invalid write, and names the field', async () => {
    const shop = client.withCodec(json(schema));
    const bad = { name: 'tea', amount: -1 };
    await expect(shop.put('tea', bad)).rejects.toThrow(/key "tea": amount: /);
    await expect(shop.queue('orders').add(bad)).rejects.toMatchObject(refusal);
    await expect(shop.topic('news').publish(bad)).rejects.toMatchObject(refusal);
    expect(await client.kv.count({ all: true })).toBe(0);
  });

  test('refuses to read what another program has stored', async () => {
    await client.kv.put('tea', '{"name":1}');
    const pair = await client.withCodec(json(schema)).find('tea');
    expect(() => pair?.value).toThrow(/cannot decode/);
  });

  test('is not applied twice by an update', async () => {
    const shop = client.withCodec(json(schema));
    await shop.put('tea', tea);
    await expect(shop.update('tea', (old) => old)).rejects.toThrow(/"amount" .* a second time/);
    const renamed = shop.update('tea', (old) => old && { ...old, name: 'chai' });
    await expect(renamed).rejects.toMatchObject(refusal);
    await shop.update('tea', (_old, kv) => ({ ...(kv?.json() as Price), name: 'chai' }));
    expect(await stored('tea')).toEqual({ name: 'chai', amount: 2 });
  });
});

test('a codec has the types of the input and the output', async () => {
  const events = client.withCodec(json(z.iso.datetime().transform((time) => new Date(time))));
  await events.put('start', '2026-01-01T00:00:00Z');
  expectTypeOf((await events.find('start'))?.value).toEqualTypeOf<Date | undefined>();
  expectTypeOf<Parameters<typeof events.put>[1]>().toEqualTypeOf<string>();
  const lengths = client.withCodec(json(type('string').pipe((word) => word.length)));
  expectTypeOf((await lengths.find('none'))?.value).toEqualTypeOf<number | undefined>();
});

test('an update may return defaults and derived fields', async () => {
  const schema = z
    .object({ a: z.number(), b: z.number().default(5) })
    .transform((sum) => ({ ...sum, total: sum.a + sum.b }));
  const sums = client.withCodec(json(schema));
  await sums.put('sum', { a: 1 });
  // The second update changes no term, and so stores the total, which the later ones must keep current.
  for (const a of [2, 2, 3, 4]) await sums.update('sum', (old) => ({ ...old, a }));
  expect(await stored('sum')).toEqual({ a: 4, b: 5, total: 9 });
});

test('a checking function guards writes too', async () => {
  const shop = client.withCodec(json((parsed) => zodPrice.parse(parsed)));
  await expect(shop.put('tea', { name: 'tea', amount: -1 })).rejects.toMatchObject(refusal);
});

test('a value that would not survive JSON is refused', async () => {
  const dates = client.withCodec(json(z.date()));
  await expect(dates.put('day', new Date())).rejects.toMatchObject(refusal);
});

test('an asynchronous schema, or something else, is refused before anything is stored', async () => {
  const slow = client.withCodec(json(z.string().refine(() => Promise.resolve(true))));
  await expect(slow.put('word', 'a')).rejects.toThrow(/asynchronous/);
  expect(() => json({} as never)).toThrow(/a Standard Schema, a function or/);
  expect(() => client.withCodec(v.string() as never)).toThrow(/json\(schema\)/);
});

describe('a check that cannot work is refused with the reason', () => {
  const number = z.number();
  const broken = (): never => {
    throw new Error('the check has a bug');
  };

  test.each<[string, unknown, RegExp]>([
    ['parseAsync', (parsed: unknown) => number.parseAsync(parsed), /asynchronous/],
    ['a check of zod that throws', z.string().refine(broken), /the check has a bug/],
    ['a message of zod that throws', z.number({ error: broken }), /the check has a bug/],
    [
      'a check that throws in a schema of zod without `safeParse`',
      { '~standard': z.string().refine(broken)['~standard'] },
      /a check of the schema has thrown/,
    ],
    ['safeParse', (parsed: unknown) => number.safeParse(parsed), /must return the value or throw/],
    ['a type guard', (parsed: unknown) => v.is(v.number(), parsed), /must return the value/],
    ['an assertion', () => undefined, /must return the value/],
  ])('%s', async (_what, check, reason) => {
    await expect(client.withCodec(json(check as StandardSchema)).put('k', 'a')).rejects.toThrow(
      reason,
    );
    expect(await client.kv.find('k')).toBeUndefined();
  });

  test('a plain schema of Effect, which is a function with an `ast`', () => {
    expect(() => json(Object.assign(() => undefined, { ast: {} }))).toThrow('Effect');
  });
});

test('a schema of Yup works, although its Standard Schema is always asynchronous', async () => {
  const yup = {
    '~standard': { version: 1, vendor: 'yup', validate: () => Promise.resolve({}) },
    validateSync: (parsed: unknown) => z.number().parse(parsed),
  } as const;
  const numbers = client.withCodec(json(yup));
  await numbers.put('k', 1);
  expect((await numbers.find('k'))?.value).toBe(1);
  await expect(numbers.put('k', 'a')).rejects.toMatchObject(refusal);
});

describe('a codec on request', () => {
  test('applies to the guarded writes of a lock and of a job', async () => {
    await client.queue('jobs').add('');
    for (const held of [await client.lock('shop'), await client.queue('jobs').take()]) {
      const guarded = held.withCodec(json(zodPrice));
      await guarded.put('tea', { name: 'tea', amount: 1 });
      const { succeeded, results } = await guarded.transact({
        then: [put('tea', { name: 'tea', amount: 3 }), find('tea')],
      });
      expect(succeeded && results[1]?.value.amount).toBe(300);
      await expect(guarded.put('tea', { name: '', amount: -1 })).rejects.toMatchObject(refusal);
      await held.release();
      const late = guarded.put('tea', { name: 'tea', amount: 4 });
      await expect(late).rejects.toMatchObject({ code: 'lost' });
    }
  });

  test('applies to an election, which the codec of its namespace does not', async () => {
    const plain = client.withCodec(json(zodPrice)).election('best');
    const typed = plain.withCodec(json(zodPrice));
    await expect(typed.campaign({ name: '', amount: -1 })).rejects.toMatchObject(refusal);
    const term = await typed.campaign({ name: 'tea', amount: 1 });
    await term.proclaim({ name: 'tea', amount: 2 });
    expect((await typed.leader())?.value.amount).toBe(200);
    await term.resign();
    await plain.campaign('not JSON');
    expect((await plain.withCodec(text).leader())?.value).toBe('not JSON');
    for await (const leader of typed.observe()) {
      expect(() => leader?.value).toThrow(/cannot decode/);
      break;
    }
  });
});

test('a leader is readable as JSON', async () => {
  const election = client.election('primary');
  const asJson = async (): Promise<unknown> => JSON.parse(JSON.stringify(await election.leader()));
  const term = await election.campaign('host-1');
  const { key, token } = term;
  expect(await asJson()).toEqual({ key, token, revision: token, value: 'host-1' });
  await term.proclaim(Uint8Array.of(0xff));
  expect(await asJson()).toMatchObject({ valueBase64: '/w==' });
});

test('a new address keeps the metadata of an instance', async () => {
  const service = client.service('pay');
  await using registration = await service.register({ address: 'a:1', metadata: { zone: 'a' } });
  await registration.update('b:1');
  expect(await service.resolve()).toMatchObject([{ address: 'b:1', metadata: { zone: 'a' } }]);
  await registration.update('b:1', null);
  expect(await service.resolve()).toMatchObject([{ metadata: null }]);
});

test.each(prices)('a schema of %s is refused as a codec, with the remedy', (_name, schema) => {
  expect(() => client.queue('q').withCodec(schema as never)).toThrow('write `json(schema)`');
});

describe('a wait that times out names the holder', () => {
  const limit = { timeoutMs: 300 };
  type Acquire = (value: string, limit?: { timeoutMs: number }) => Promise<{ key: string }>;

  test.each<[string, Acquire]>([
    ['a lock', (value, more) => client.namespace('app/').lock('x', { value, ...more })],
    ['a read-write lock', (value, more) => client.readWriteLock('x').write({ value, ...more })],
    ['an election', (value, more) => client.election('x').campaign(value, more)],
  ])('of %s, and not the caller just ahead', async (_name, acquire) => {
    const { key } = await acquire('host-1');
    acquire('host-2').catch(() => undefined);
    await cluster.advance('1s');
    await expect(cluster.waitFor(acquire('host-3', limit))).rejects.toMatchObject({
      code: 'deadline',
      reason: 'busy',
      message: expect.stringMatching(/300 ms: it is held by "host-1" \(lease \w+\)$/) as string,
      holder: { key, value: 'host-1' },
    });
  });

  test.each([
    ['without a lease', 'billing/config', false],
    ['of a nested lock', 'billing/eu/1f', true],
  ])('but not if the first caller may be waiting for an older key %s', async (_, key, isLeased) => {
    const lease = await client.lease.grant(600);
    await client.kv.put(key, '', isLeased ? { lease } : {});
    const value = 'kvctl lock on host-1, pid 7';
    await client.kv.put(`billing/${lease.id.toString(16)}`, value, { lease });
    const failure = (): Promise<unknown> =>
      cluster.waitFor(client.lock('billing', limit)).catch((error: unknown) => error);
    const error = await failure();
    expect(String(error)).toContain(
      `300 ms: the first caller is "${value}" (lease ${lease.id.toString(16)}), and it may itself be waiting for the older key "${key}"`,
    );
    expect(error).toMatchObject({ code: 'deadline', reason: 'busy' });
    expect(error).not.toHaveProperty('holder');
    // A key that is newer than the caller's does not block it.
    await client.kv.delete(key);
    await client.kv.put(key, '');
    expect(await failure()).toMatchObject({ holder: { value } });
  });

  test('but not a key with a lease that no caller has written', async () => {
    await client.kv.put('x/status', 'up', { lease: await client.lease.grant(600) });
    await expect(cluster.waitFor(client.lock('x', limit))).rejects.toThrow(
      /300 ms: it is blocked by the key "x\/status", which has a lease$/,
    );
  });

  test('by its lease if it has stored no value', async () => {
    const { key } = await client.lock('x');
    await expect(cluster.waitFor(client.lock('x', limit))).rejects.toThrow(`lease ${key.slice(2)}`);
  });
});
