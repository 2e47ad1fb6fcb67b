/**
 * Goal: `update` and `stm` store what the function returns, or fail and write nothing. Method: the cases at the edges of the three
 * rules, with schemas of zod and ArkType. `client-exact.model.test.ts` generates the ordinary ones.
 */
import { readFileSync } from 'node:fs';
import {
  del,
  json,
  prefix,
  put,
  text,
  type Codec,
  type KvError,
  type Namespace,
  type StandardSchema,
  type Stm,
} from '@kv/client';
import { type } from 'arktype';
import { produce } from 'immer';
import { afterAll, describe, expect, test } from 'vitest';
import { z } from 'zod';
import { createTestCluster } from '../src/index.js';

const cluster = await createTestCluster();
const client = await cluster.client();
afterAll(() => cluster.close());

type Doc = Record<string, unknown>;
const ID = '1541815603606036481';
const stored = async (key = 'k'): Promise<string | undefined> =>
  (await client.kv.find(key))?.text();
const view = (codec: unknown): Namespace<Doc, Doc> => client.withCodec(codec as Codec<Doc>);

class Money {
  readonly #sum: number;

  constructor(sum: number) {
    this.#sum = sum;
  }

  get sum(): number {
    return this.#sum;
  }
}

class Purse extends Money {
  readonly currency = 'EUR';
}

/** The two ways to change the key `k`. */
const ways = {
  update: (kv: Namespace<Doc, Doc>, change: (old: Doc) => Doc) =>
    kv.update('k', (old) => change(old ?? {})),
  stm: (kv: Namespace<Doc, Doc>, change: (old: Doc) => Doc) =>
    kv.stm(async (stm) => {
      stm.put('k', change((await stm.get('k')) ?? {}));
    }),
};

test('the number of validations does not grow with the entries of a record', async () => {
  const entry = z.object({
    on: z.stringbool(),
    to: z.email().toLowerCase(),
    d: z.number().default(0),
  });
  const validationsFor = async (length: number): Promise<number> => {
    let count = 0;
    const schema = z.preprocess((value) => (count++, value), z.record(z.string(), entry));
    const entries = Array.from({ length }, (_, at) => [
      `k${at}`,
      { on: 'yes', to: 'A@example.com' },
    ]);
    await client.kv.put('k', JSON.stringify(Object.fromEntries(entries)));
    await ways.update(view(json(schema)), (old) => ({ ...old }));
    expect(await stored()).toContain('"k1":{"on":"yes","to":"A@example.com","d":0}');
    return count;
  };
  expect(await validationsFor(100)).toBe(await validationsFor(2));
});

describe('64-bit integers', () => {
  const user = `{"id":${ID},"visits":1}`;
  const read = async (codec: unknown, value: string): Promise<unknown> => {
    await client.kv.put('k', value);
    return (await view(codec).find('k'))?.value;
  };

  test.each([ID, `-${ID}`, `${ID}.0`, '9.007199254740993e15', '9007199254740993', '1e400'])(
    'a read refuses %s, and names the field but not the value',
    async (number) => {
      const refusal = /^[^9]*"ids" has an integer that a number would round.*bigints/;
      for (const codec of [json, json(), json(z.object({ ids: z.array(z.coerce.number()) }))]) {
        const error = await read(codec, `{"ids":[${number}]}`).catch((e: unknown) => e);
        expect(error).toMatchObject({ code: 'codec' });
        expect(String(error).replace(/revision \d+/, '')).toMatch(refusal);
      }
      const pair = await client.kv.find('k');
      expect(() => pair?.json()).toThrow('would round');
    },
  );

  test('numbers that keep their digits, fractions and strings are read as before', async () => {
    const value = `[9007199254740992,1e21,1700000000000000000,1.7976931348623157e308,0.1000000000000000055,"${ID}"]`;
    expect(await read(json, value)).toEqual(JSON.parse(value));
    expect(await read(json(z.array(z.number().or(z.string()))), value)).toEqual(JSON.parse(value));
  });

  test('a double that C has printed with all its digits is read, and an update keeps them', async () => {
    const value = '{"mol":6.0221407599999999e+23,"far":-1.000000000000000025e+25,"n":1}';
    const exact = value.replace('1.000000000000000025', (1e25).toExponential(18).slice(0, -4));
    expect(await read(json, exact)).toEqual({ mol: 6.02214076e23, far: -1e25, n: 1 });
    await view(json).update('k', (old) => ({ ...old, n: 2 }));
    expect(await stored()).toBe(exact.replace('"n":1', '"n":2'));
    await expect(read(json, value)).rejects.toThrow('"far" has an integer');
  });

  test('`bigints` reads and writes them', async () => {
    const value = `{"id":${ID},"friends":[{"id":5}],"visits":1}`;
    const byName = { id: BigInt(ID), friends: [{ id: 5n }], visits: 1 };
    expect(await read(json({ bigints: true }), value)).toEqual({ ...byName, friends: [{ id: 5 }] });
    expect(await read(json({ bigints: ['id'] }), value)).toEqual(byName);
    expect((await client.kv.find('k'))?.json({ bigints: ['id'] })).toEqual(byName);
    const users = view(json(z.object({ id: z.bigint() }), { bigints: ['id'] }));
    await users.update('k', (old) => ({ id: (old?.['id'] as bigint) + 19n }));
    expect(await stored()).toBe(value.replace('481', '500'));
    expect(JSON.stringify(await users.find('k'))).toContain('"id":"1541815603606036500"');
    await expect(view(json({ bigints: ['id'] })).put('k', { other: BigInt(ID) })).rejects.toThrow(
      '"other"',
    );
  });

  test('a schema may convert one, but not by way of a number', async () => {
    expect(await read(json(z.object({ id: z.coerce.string() })), user)).toEqual({ id: ID });
    const coerced = json(z.object({ id: z.coerce.bigint() }));
    expect(await read(coerced, user)).toEqual({ id: BigInt(ID) });
    await expect(read(coerced, user.replace('481', '500'))).rejects.toThrow('would round');
    await expect(read(json(z.object({ id: z.number() })), user)).rejects.toThrow('would round');
  });

  test('an instance of a service with one in its metadata is still found', async () => {
    await client.kv.put('pay/a', `{"Op":0,"Addr":"a:1","Metadata":${user}}`);
    expect(await client.service('pay').resolve()).toMatchObject([{ metadata: { id: ID } }]);
  });

  test('a counter refuses one, and leaves it alone', async () => {
    await client.kv.put('k', ID);
    await expect(client.counter('k').add()).rejects.toMatchObject({ code: 'codec' });
    expect(await stored()).toBe(ID);
  });
});

describe.each(Object.entries(ways))('%s', (_name, write) => {
  /** Returns what is stored afterwards, or the message of the refusal. */
  async function outcome(
    schema: unknown,
    before: string,
    change: (old: Doc) => Doc,
  ): Promise<unknown> {
    await client.kv.put('k', before);
    try {
      await write(view(json(schema as StandardSchema)), change);
      return await stored();
    } catch (error) {
      expect(await stored()).toBe(before);
      return String(error);
    }
  }
  const n = z.number();
  const setA = (old: Doc): Doc => ({ ...old, a: 2 });
  let reads = 0;
  const priced = z.object({ price: n.transform((euros) => euros * 100) });
  const addCent = (old: Doc): Doc => ({ ...old, price: (old['price'] as number) + 1 });
  const listed = z.object({ l: z.array(z.object({ a: n })) });
  const listOf = (old: Doc): Doc[] => old['l'] as Doc[];
  const Q = z.object({ q: n });
  const R = z.record(z.string(), Q);
  const withQ = (old: Doc, name: string, q: number): Doc => ({
    ...old,
    [name]: { ...(old[name] as Doc), q },
  });
  const city = z.object({ city: z.string() });
  const sorted = z.object({
    l: z.array(z.object({ a: z.number() })).transform((l) => l.toSorted((x, y) => x.a - y.a)),
  });
  const twoLists = z.object({
    l: z.array(Q),
    done: z.array(z.object({ q: n.optional(), log: n.optional() })),
  });
  const toSet = (numbers: number[]): Set<number> => new Set(numbers);

  test.each<[string, unknown, string, (old: Doc) => Doc, string | RegExp]>([
    ['a 64-bit id without a schema', undefined, `{"a":1,"id":${ID}}`, setA, /would round/],
    [
      'odd names',
      z.object({ a: n }),
      '{"a":1,"__proto__":1,"constructor":2}',
      setA,
      '{"a":2,"__proto__":1,"constructor":2}',
    ],
    ['a checking function', (p: Doc) => ({ a: p['a'] }), '{"a":1,"b":1}', setA, '{"a":2,"b":1}'],
    [
      'a date',
      z.object({ a: n, d: z.coerce.date() }),
      '{"a":1,"d":"2026-01-01"}',
      setA,
      '{"a":2,"d":"2026-01-01"}',
    ],
    [
      'a default that differs at each read',
      z.object({ a: n, id: n.default(() => reads++) }),
      '{"a":1}',
      (old) => ({ ...old, a: old['id'] }),
      /^{"a":(\d+),"id":\1}$/,
    ],
    [
      'a stripped field that is set to undefined',
      z.object({ a: n }),
      '{"a":1,"b":1}',
      (old) => ({ ...old, b: undefined }),
      '{"a":1}',
    ],
    [
      'null, which the schema turns into undefined',
      z.object({ a: n, none: n.nullish().transform((value) => value ?? undefined) }),
      '{"a":1,"none":null}',
      setA,
      '{"a":2,"none":null}',
    ],
    [
      'a value that the schema replaces by undefined',
      z.object({ a: n, kind: z.literal('old').optional().catch(undefined) }),
      '{"a":1,"kind":"new"}',
      setA,
      /"kind" was replaced by the schema/,
    ],
    [
      'swapped objects with stripped fields',
      z.record(z.string(), z.object({ a: n })),
      '{"x":{"a":1,"owner":"ann"},"y":{"a":2,"owner":"bob"}}',
      (old) => ({ x: old['y'], y: old['x'] }),
      '{"x":{"a":2,"owner":"bob"},"y":{"a":1,"owner":"ann"}}',
    ],
    [
      'a renamed and changed object',
      z.record(z.string(), z.object({ a: n, b: n.default(1) })),
      `{"x":{"a":1,"c":"new","id":${ID}}}`,
      (old) => ({ y: Object.assign(old['x'] as Doc, { a: 2 }) }),
      `{"y":{"a":2,"b":1,"c":"new","id":${ID}}}`,
    ],
    [
      'an object that moves into an array',
      z.object({ now: z.object({ a: n }).optional(), past: z.array(z.object({ a: n })) }),
      '{"now":{"a":1,"b":1},"past":[{"a":0}]}',
      (old) => ({ past: [...(old['past'] as Doc[]), old['now']] }),
      '{"past":[{"a":0},{"a":1,"b":1}]}',
    ],
    [
      'a long fraction that moves into a new object',
      undefined,
      '{"x":{"sum":12345678.123456789012345}}',
      (old) => ({ archive: { all: [old['x']] } }),
      '{"archive":{"all":[{"sum":12345678.123456789012345}]}}',
    ],
    [
      'an object that moves to where its stripped field would show',
      z.object({ x: z.object({ a: n }).optional(), y: z.looseObject({ a: n }).optional() }),
      '{"x":{"a":1,"b":1}}',
      (old) => ({ y: old['x'] }),
      /would show a stored field/,
    ],
    [
      'a change within a default',
      z.object({ o: z.object({ a: n, b: n }).default({ a: 1, b: 1 }), c: n.default(3) }),
      '{}',
      (old) => ({ ...old, o: setA(old['o'] as Doc) }),
      '{"o":{"a":2,"b":1},"c":3}',
    ],
    [
      'a default that the new variant lacks',
      z.union([
        z.object({ a: z.literal(1), b: n.default(5) }),
        z.object({ a: z.literal(2), b: n }),
      ]),
      '{"a":1}',
      setA,
      '{"a":2,"b":5}',
    ],
    [
      'a stripped field that the new variant would show',
      z.union([z.object({ a: z.literal(1) }), z.object({ a: z.literal(2), b: n.optional() })]),
      '{"a":1,"b":7}',
      setA,
      /would show a stored field/,
    ],
    [
      'a new element beside defaults',
      z.object({ l: z.array(z.object({ a: n, b: n.default(1) })) }),
      '{"l":[{"a":1}]}',
      (old) => ({ l: [{ a: 0 }, ...(old['l'] as Doc[])] }),
      '{"l":[{"a":0},{"a":1,"b":1}]}',
    ],
    [
      'a changed array with stripped fields',
      z.object({ l: z.array(z.object({ a: n })) }),
      '{"l":[{"a":1,"b":1}]}',
      (old) => ({ l: (old['l'] as Doc[]).map(setA) }),
      '{"l":[{"a":2,"b":1}]}',
    ],
    [
      'transformed elements that are changed and reordered',
      z.array(z.object({ a: n, price: n.transform((euros) => euros * 100) })),
      '[{"a":1,"price":5},{"a":1,"price":6}]',
      (old) => (old as unknown as Doc[]).map(setA).reverse() as unknown as Doc,
      /"0.price" would be converted a second time/,
    ],
    [
      'a demotion to the value of `catch`',
      z.object({ role: z.enum(['viewer']).catch('viewer') }),
      '{"role":"owner"}',
      () => ({ role: 'viewer' }),
      /"role" was replaced by the schema/,
    ],
    [
      'an append to an array that the schema has replaced',
      z.object({ l: z.array(n).catch([]) }),
      '{"l":[1,"two"]}',
      (old) => ({ l: [...(old['l'] as number[]), 3] }),
      /"l" was replaced by the schema/,
    ],
    ['a sum in cents', priced, '{"price":5}', addCent, /"price" would be converted a second/],
    ['a sum in cents that was 0', priced, '{"price":0}', addCent, /"price" would be converted/],
    [
      'a sum in cents that the schema takes only once',
      z.object({ price: n.max(100).transform((euros) => euros * 100) }),
      '{"price":0.5}',
      addCent,
      /"price" would be converted/,
    ],
    [
      'a new value that the schema rounds',
      z.object({ a: n.transform(Math.round) }),
      '{"a":1}',
      () => ({ a: 2.4 }),
      '{"a":2.4}',
    ],
    [
      'output that is no input, beside a default',
      z.object({ a: n, on: z.stringbool(), s: z.array(n).transform(toSet), d: n.default(4) }),
      '{"a":1,"on":"yes","s":[1,1]}',
      setA,
      '{"a":2,"on":"yes","s":[1,1],"d":4}',
    ],
    [
      'output that is no input, beside a replaced value',
      z.object({ a: n, on: z.stringbool(), b: z.boolean().catch(false) }),
      '{"a":1,"on":"yes","b":"auto"}',
      setA,
      /"b" was replaced/,
    ],
    [
      'a default that would be read as the value of `catch`',
      z.object({ a: n, on: z.stringbool().default(true).catch(false) }),
      '{"a":1}',
      setA,
      /"on" would be converted/,
    ],
    [
      'an instance with private fields',
      z.object({ a: n, sum: n.transform((sum) => new Money(sum)) }),
      '{"a":1,"sum":5}',
      (old) => ({ ...old, sum: new Money(6) }),
      /cannot represent Money in "sum"/,
    ],
    [
      'a new payee',
      z.object({ payee: z.object({ a: n }) }),
      '{"payee":{"a":1,"account":1}}',
      (old) => ({ ...old, payee: { a: 2 } }),
      /"payee" is a new object in place of one with fields that the schema hides/,
    ],
    [
      'a rebuilt object that comes to equal another one',
      z.record(z.string(), z.object({ a: n })),
      '{"sms":{"a":1,"to":"555"},"mail":{"a":2,"to":"ann@"}}',
      (old) => ({ ...old, sms: { a: 2 } }),
      /"sms" is a new object/,
    ],
    [
      'a spread of a frozen object',
      z.object({ l: z.array(z.object({ a: n }).readonly()).readonly() }).readonly(),
      '{"l":[{"a":1,"b":1}],"c":1}',
      (old) => ({ ...old, l: listOf(old).map(setA) }),
      '{"l":[{"a":2,"b":1}],"c":1}',
    ],
    [
      'a spread with a schema of ArkType',
      type({ l: type({ a: 'number', d: 'number = 9', '+': 'delete' }).array(), '+': 'delete' }),
      '{"l":[{"a":1,"b":1}],"c":1}',
      (old) => ({ ...old, l: listOf(old).map(setA) }),
      '{"l":[{"a":2,"d":9,"b":1}],"c":1}',
    ],
    [
      'a filter, and a spread of the elements that hide nothing',
      listed,
      '{"l":[{"a":0,"b":1},{"a":1}]}',
      (old) => ({ l: listOf(old).slice(1).map(setA) }),
      '{"l":[{"a":2}]}',
    ],
    [
      'an append of an element that equals another one',
      listed,
      '{"l":[{"a":1,"b":1}]}',
      (old) => ({ l: [...listOf(old), { a: 1 }] }),
      '{"l":[{"a":1,"b":1},{"a":1}]}',
    ],
    [
      'a filter and an append, which may be one replacement',
      listed,
      '{"l":[{"a":1,"b":1},{"a":2}]}',
      (old) => ({ l: [...listOf(old).slice(1), { a: 3 }] }),
      /"l.1" is a new object/,
    ],
    [
      'a filter of elements that look alike',
      listed,
      '{"l":[{"a":1,"b":1},{"a":1,"b":2}]}',
      (old) => ({ l: listOf(old).slice(1) }),
      '{"l":[{"a":1,"b":2}]}',
    ],
    [
      'a filter of copies that look alike',
      listed,
      '{"l":[{"a":1,"b":1},{"a":1,"b":2}]}',
      (old) => ({ l: listOf(structuredClone(old)).slice(1) }),
      /"l.0" is a new object/,
    ],
    [
      'a countdown of rebuilt elements, whose second comes to look like the first',
      listed,
      '{"l":[{"a":1,"b":"A"},{"a":2,"b":"B"}]}',
      (old) => ({
        l: listOf(old)
          .map(({ a }) => ({ a: Number(a) - 1 }))
          .filter(({ a }) => a > 0),
      }),
      /"l.0" is a new object/,
    ],
    [
      'a changed clone, and an appended element that looks as the clone did',
      listed,
      '{"l":[{"a":9,"b":"A"}]}',
      () => ({ l: [{ a: 0 }, { a: 9 }] }),
      /"l.0" is a new object/,
    ],
    [
      'an append to cloned elements',
      listed,
      '{"l":[{"a":1,"b":"A"},{"a":1,"b":"B"}]}',
      (old) => ({ l: [...listOf(structuredClone(old)), { a: 2 }] }),
      '{"l":[{"a":1,"b":"A"},{"a":1,"b":"B"},{"a":2}]}',
    ],
    [
      'a new element before or after a clone that it equals',
      listed,
      '{"l":[{"a":1,"b":"A"}]}',
      (old) => ({ l: [{ a: 1 }, ...listOf(structuredClone(old))] }),
      /"l.0" is a new object/,
    ],
    [
      'an append to an array that the schema sorts',
      z.object({ l: z.array(z.string()).transform((l) => l.toSorted()) }),
      '{"l":["b","c"]}',
      (old) => ({ l: [...listOf(old), 'a'] }),
      '{"l":["b","c","a"]}',
    ],
    [
      'a reversal of elements that the schema sorts',
      sorted,
      '{"l":[{"a":1,"b":"A"},{"a":2,"b":"B"}]}',
      (old) => ({ l: listOf(old).toReversed() }),
      '{"l":[{"a":2,"b":"B"},{"a":1,"b":"A"}]}',
    ],
    [
      'a change of elements that the schema has sorted',
      sorted,
      '{"l":[{"a":2,"b":"B"},{"a":1,"b":"A"}]}',
      (old) => ({ l: listOf(old).map((each) => ({ ...each, a: Number(each['a']) + 10 })) }),
      /"l.0" may have been moved by the schema/,
    ],
    [
      'a change after which the schema filters an element out',
      z.object({
        l: z.array(z.object({ a: n, d: n.optional() })).transform((l) => l.filter(({ a }) => a)),
      }),
      '{"l":[{"a":1,"d":1},{"a":1,"d":2}]}',
      (old) => ({ l: listOf(old).map((each, at) => ({ ...each, a: at })) }),
      '{"l":[{"a":0,"d":1},{"a":1,"d":2}]}',
    ],
    [
      'a change after which the schema exchanges two fields',
      z
        .object({ low: n, high: n })
        .transform(({ low, high }) => ({ low: Math.min(low, high), high: Math.max(low, high) })),
      '{"low":1,"high":5}',
      (old) => ({ ...old, low: 9 }),
      '{"low":9,"high":5}',
    ],
    [
      'a swap of clones whose elements look alike',
      z.record(z.string(), z.object({ user: z.string(), l: z.array(z.object({ a: n })) })),
      '{"p":{"user":"ana","l":[{"a":1,"b":"A"}]},"q":{"user":"bob","l":[{"a":1,"b":"B"}]}}',
      (old) => structuredClone({ p: old['q'], q: old['p'] }),
      /"p.l" may be unchanged, or part of a clone/,
    ],
    [
      'a clone that is moved and edited, and whose elements look like those that it replaces',
      z.record(z.string(), z.object({ user: z.string(), d: n, l: z.array(z.object({ a: n })) })),
      '{"p":{"user":"ana","d":0,"l":[{"a":1,"b":"A"}]},"q":{"user":"bob","d":0,"l":[{"a":1,"b":"B"}]}}',
      (old) => ({ p: { ...structuredClone(old['q'] as Doc), d: 1 } }),
      /"p.l" may be unchanged, or part of a clone/,
    ],
    [
      'a change of elements that the schema has rounded and sorted',
      z.object({
        l: z
          .array(z.object({ a: n.transform(Math.round) }))
          .transform((l) => l.toSorted((x, y) => x.a - y.a)),
      }),
      '{"l":[{"a":2.1,"b":"B"},{"a":1.1,"b":"A"}]}',
      (old) => ({ l: listOf(old).map((each) => ({ ...each, a: Number(each['a']) + 10 })) }),
      /"l.0" may have been moved by the schema/,
    ],
    [
      'the same if the elements also have a field that does not tell them apart',
      z.object({
        l: z
          .array(z.object({ d: n, a: n.transform(Math.round) }))
          .transform((l) => l.toSorted((x, y) => x.a - y.a)),
      }),
      '{"l":[{"d":0,"a":2.1,"b":"B"},{"d":0,"a":1.1,"b":"A"}]}',
      (old) => ({ l: listOf(old).map((each) => ({ ...each, a: Number(each['a']) + 10 })) }),
      /"l.0" may have been moved by the schema/,
    ],
    [
      'a change of rounded elements that a field tells apart',
      z.object({ l: z.array(z.object({ d: n, a: n.transform(Math.round) })) }),
      '{"l":[{"d":0,"a":2.1,"b":"B"},{"d":1,"a":1.1,"b":"A"}]}',
      (old) => ({ l: listOf(old).map((each) => ({ ...each, a: Number(each['a']) + 10 })) }),
      '{"l":[{"d":0,"a":12,"b":"B"},{"d":1,"a":11,"b":"A"}]}',
    ],
    [
      'a change of two objects that the schema has exchanged',
      z
        .object({ p: z.object({ a: n }), q: z.object({ a: n }) })
        .transform(({ p, q }) => (p.a < q.a ? { p, q } : { p: q, q: p })),
      '{"p":{"a":2,"b":"B"},"q":{"a":1,"b":"A"}}',
      (old) => ({ p: { ...(old['p'] as Doc), a: 0 }, q: { ...(old['q'] as Doc), a: 5 } }),
      /"p" may have been moved by the schema/,
    ],
    [
      'a filter of elements that the schema has sorted by a field with a default',
      z.object({
        l: z.array(z.object({ a: n.default(0) })).transform((l) => l.toSorted((x, y) => y.a - x.a)),
      }),
      '{"l":[{"b":"A"},{"a":1,"b":"B"}]}',
      (old) => ({ l: listOf(old).slice(0, 1) }),
      /"l.0" may have been moved by the schema/,
    ],
    [
      'the same by an optional field',
      z.object({
        l: z
          .array(z.object({ a: n.optional() }))
          .transform((l) => l.toSorted((x, y) => (y.a ?? 0) - (x.a ?? 0))),
      }),
      '{"l":[{"b":"A"},{"a":1,"b":"B"}]}',
      (old) => ({ l: listOf(old).slice(0, 1) }),
      /"l.0" may have been moved by the schema/,
    ],
    [
      'a change beside a converted field, which alone tells two objects apart',
      z.record(z.string(), z.object({ t: z.string().transform(parseFloat), d: n })),
      '{"p":{"t":"5s","d":3,"b":"A"},"q":{"t":"9s","d":3,"b":"B"}}',
      (old) => ({ ...old, p: { ...(old['p'] as Doc), d: 4 } }),
      '{"p":{"t":"5s","d":4,"b":"A"},"q":{"t":"9s","d":3,"b":"B"}}',
    ],
    [
      'a filter of elements with a text that the schema parses',
      z.object({
        l: z.array(z.object({ t: z.string().transform((t) => JSON.parse(t) as unknown) })),
      }),
      '{"l":[{"t":"[1]","b":"A"},{"t":"[2]","b":"B"}]}',
      (old) => ({ l: listOf(old).slice(1) }),
      '{"l":[{"t":"[2]","b":"B"}]}',
    ],
    [
      'a new field in elements that the schema has converted and sorted',
      z.object({
        l: z
          .array(z.object({ on: z.stringbool(), d: n.optional() }))
          .transform((l) => l.toSorted((x, y) => Number(x.on) - Number(y.on))),
      }),
      '{"l":[{"on":"yes"},{"on":"no"}]}',
      (old) => ({ l: listOf(old).map((each) => (each['on'] ? { ...each, d: 9 } : each)) }),
      /"l.0" may have been moved by the schema/,
    ],
    [
      'a filter of sorted elements, of which the schema rounds one and fills in another',
      z.object({
        l: z
          .array(z.object({ a: n.transform(Math.round).default(0) }))
          .transform((l) => l.toSorted((x, y) => x.a - y.a)),
      }),
      '{"l":[{"a":2.1,"b":"A"},{"b":"B"}]}',
      (old) => ({ l: listOf(old).slice(1) }),
      /"l.0" may have been moved by the schema/,
    ],
    [
      'a change of the converted fields that alone tell elements apart, if the schema does not sort',
      z.object({ l: z.array(z.object({ a: n.transform(Math.round) })) }),
      '{"l":[{"a":2.1,"b":"B"},{"a":1.1,"b":"A"}]}',
      (old) => ({ l: listOf(old).map((each) => ({ ...each, a: Number(each['a']) + 10 })) }),
      '{"l":[{"a":12,"b":"B"},{"a":11,"b":"A"}]}',
    ],
    [
      'a new field in sorted elements, of which only one has its converted field',
      z.object({
        l: z
          .array(z.object({ on: z.stringbool().default(false), d: n.optional() }))
          .transform((l) => l.toSorted((x, y) => Number(x.on) - Number(y.on))),
      }),
      '{"l":[{"on":"yes","b":"A"},{"b":"B"},{"b":"C"}]}',
      (old) => ({ l: listOf(old).map((each) => (each['on'] ? { ...each, d: 9 } : each)) }),
      /"l.0" may have been moved by the schema/,
    ],
    [
      'a change beside a URL in another spelling',
      z.object({ u: z.url().transform((u) => new URL(u)), d: n }),
      '{"u":"https://example.com","d":1}',
      (old) => ({ ...old, d: 2 }),
      '{"u":"https://example.com","d":2}',
    ],
    [
      'an append to elements that differ only in converted and hidden fields',
      z.object({ l: z.array(z.object({ on: z.stringbool().optional() })) }),
      '{"l":[{"on":"yes","b":"A"},{"on":"no","b":"B"}]}',
      (old) => ({ l: [...listOf(old), {}] }),
      '{"l":[{"on":"yes","b":"A"},{"on":"no","b":"B"},{}]}',
    ],
    [
      'a filter of an array from which the schema computes another array and an object',
      z
        .object({ l: z.array(z.object({ a: n })) })
        .transform(({ l }) => ({ l, all: l.map(({ a }) => a), first: { ...l[0] } })),
      '{"l":[{"a":1,"b":"A"},{"a":2,"b":"B"}],"all":[1,2],"first":{"a":1,"b":"A"}}',
      (old) => ({ ...old, l: listOf(old).slice(1) }),
      '{"l":[{"a":2,"b":"B"}],"all":[2],"first":{"a":2}}',
    ],
    [
      'an append to elements with hidden fields, and with codes that the schema shows as words',
      z.object({
        l: z.array(
          z.object({
            a: n,
            s: z
              .enum(['o', 'c'])
              .transform((s) => (s === 'o' ? 'open' : 'closed'))
              .optional(),
          }),
        ),
      }),
      '{"l":[{"a":1,"s":"o","b":"A"},{"a":2,"s":"c","b":"B"}]}',
      (old) => ({ l: [...listOf(old), { a: 3 }] }),
      '{"l":[{"a":1,"s":"o","b":"A"},{"a":2,"s":"c","b":"B"},{"a":3}]}',
    ],
    [
      'the digits in rebuilt and reordered elements',
      undefined,
      '{"l":[{"x":1.0},{"x":0.1000000000000000055511},{"x":3}]}',
      (old) => ({ l: [1, 0].map((at) => ({ x: listOf(old)[at]?.['x'], a: 2 })) }),
      '{"l":[{"x":0.1000000000000000055511,"a":2},{"x":1.0,"a":2}]}',
    ],
    [
      'a spread that comes to equal a sibling',
      R,
      '{"ana":{"q":1,"h":"A"},"bob":{"q":0}}',
      (old) => withQ(old, 'bob', 1),
      '{"ana":{"q":1,"h":"A"},"bob":{"q":1}}',
    ],
    [
      'an address that comes to equal another',
      z.object({ ship: city, bill: city }),
      '{"ship":{"city":"Rome","street":"S"},"bill":{"city":"Oslo"}}',
      (old) => ({ ...old, bill: { ...(old['bill'] as Doc), city: 'Rome' } }),
      '{"ship":{"city":"Rome","street":"S"},"bill":{"city":"Rome"}}',
    ],
    [
      'a new object that equals a sibling',
      R,
      '{"ana":{"q":0,"h":"A"}}',
      (old) => withQ(old, 'bob', 0),
      '{"ana":{"q":0,"h":"A"},"bob":{"q":0}}',
    ],
    [
      'a new object that equals two siblings',
      R,
      '{"ana":{"q":0,"h":"A"},"bob":{"q":0,"h":"B"}}',
      (old) => withQ(old, 'cy', 0),
      '{"ana":{"q":0,"h":"A"},"bob":{"q":0,"h":"B"},"cy":{"q":0}}',
    ],
    [
      'a new element that equals one of another array',
      twoLists,
      '{"l":[{"q":1,"h":"A"}],"done":[]}',
      (old) => ({ ...old, done: [{ q: 1 }] }),
      '{"l":[{"q":1,"h":"A"}],"done":[{"q":1}]}',
    ],
    [
      'clones that exchange their numbers',
      R,
      '{"ana":{"q":1,"h":"A"},"bob":{"q":0,"h":"B"}}',
      (old) => withQ(withQ(structuredClone(old), 'ana', 0), 'bob', 1),
      /"ana" is a new object.*hidden: "h"/,
    ],
    [
      'rebuilt elements that exchange their values',
      z.array(z.object({ on: z.boolean() })),
      '[{"on":true,"h":"A"},{"on":false,"h":"B"}]',
      (old) => (old as unknown as Doc[]).map(({ on }) => ({ on: on === false })) as unknown as Doc,
      /"0" is a new object/,
    ],
    [
      'a clone under another name',
      R,
      '{"ana":{"q":1,"h":"A"}}',
      (old) => ({ bob: structuredClone(old['ana']) }),
      /"bob" may be new, or a copy of an object that was removed/,
    ],
    [
      'an equal object in the place of one that has moved',
      R,
      '{"now":{"q":0,"h":"A"}}',
      (old) => ({ now: { q: 0 }, past: old['now'] }),
      /"now" may be new, or a copy of an object that has moved/,
    ],
    [
      'an element that is rebuilt in another array',
      twoLists,
      '{"l":[{"q":1,"h":"A"}],"done":[]}',
      () => ({ l: [], done: [{ q: 2 }] }),
      /"done.0" may be new, or a copy/,
    ],
    [
      'a removal beside a new object of another kind',
      twoLists,
      '{"l":[{"q":1,"h":"A"}],"done":[]}',
      () => ({ l: [], done: [{ log: 1 }] }),
      '{"l":[],"done":[{"log":1}]}',
    ],
    [
      'a moved clone with a value of `catch`',
      z.record(z.string(), z.object({ q: n.catch(0) })),
      '{"ana":{"q":"many"}}',
      (old) => ({ bob: structuredClone(old['ana']) }),
      /"bob" may be a copy of a value that was replaced/,
    ],
    [
      'a record that the function validates',
      R,
      '{"a":{"q":1,"h":1}}',
      (old) => R.parse({ ...old, b: { q: 2 } }),
      '{"a":{"q":1,"h":1},"b":{"q":2}}',
    ],
    [
      'a record of coerced numbers that the function validates',
      z.record(z.string(), z.coerce.number()),
      '{"a":"1"}',
      (old) => z.record(z.string(), n).parse({ ...old, b: 2 }),
      '{"a":"1","b":2}',
    ],
    [
      'null, which the schema turns into a default',
      z.object({
        a: n,
        l: z
          .array(n)
          .nullish()
          .transform((list) => list ?? []),
      }),
      '{"a":1,"l":null}',
      setA,
      '{"a":2,"l":[]}',
    ],
    [
      '1, which the schema shows as true',
      z.object({ a: n, on: z.coerce.boolean() }),
      '{"a":1,"on":1}',
      setA,
      '{"a":2,"on":1}',
    ],
    [
      'an instance that may have changed in private',
      z.object({ a: n, sum: n.transform((sum) => new Purse(sum)) }),
      '{"a":1,"sum":5}',
      setA,
      /sum/,
    ],
    [
      'a value of `catch` that differs only in case',
      z.object({ role: z.enum(['user', 'admin']).catch('user') }),
      '{"role":"USER"}',
      () => ({ role: 'user' }),
      /"role" was replaced/,
    ],
    [
      'a field that the schema computes',
      z.object({ a: n }).transform(({ a }) => ({ a, twice: a * 2 })),
      '{"a":1,"twice":2}',
      setA,
      '{"a":2,"twice":4}',
    ],
    [
      'a result of `push`',
      undefined,
      '[1,2]',
      (old) => (old as unknown as number[]).push(3) as never,
      /has changed its argument but returned a value of another type/,
    ],
  ])('%s', async (_what, schema, before, change, expected) => {
    const result = await outcome(schema, before, change);
    if (typeof expected === 'string') expect(result).toBe(expected);
    else expect(result).toMatch(expected);
  });

  test('a schema that refuses its own output leads to the stored value, and an invalid change does not', async () => {
    await client.kv.put('k', '{"a":1}');
    const remedyFor = (schema: unknown, change: (old: Doc) => Doc): Promise<unknown> =>
      write(view(json(schema as StandardSchema)), change).catch(
        (error: unknown) => (error as KvError).remedy,
      );
    const renaming = z.object({ a: n }).transform(({ a }) => ({ b: a }));
    expect(await remedyFor(renaming, (old) => old)).toContain('kv.json()');
    expect(await remedyFor(z.object({ a: n.max(1) }), setA)).toContain('Pass a value');
  });

  test('a mark does not show, survives immer, and is removed afterwards', async () => {
    let kept: unknown;
    const result = await outcome(listed, '{"l":[{"a":1,"b":1}],"c":1}', (old) => {
      const plain = { l: [{ a: 1 }] };
      expect([Object.keys(old), JSON.stringify(old)]).toEqual([['l'], JSON.stringify(plain)]);
      expect(structuredClone(old)).toStrictEqual(plain);
      kept = old;
      return produce(old, (draft) => void Object.assign(listOf(draft)[0] ?? {}, { a: 2 }));
    });
    expect(result).toBe('{"l":[{"a":2,"b":1}],"c":1}');
    expect(kept).toStrictEqual({ l: [{ a: 1 }] });
  });

  test('a spread that the function has kept compares as equal afterwards', async () => {
    let kept: unknown;
    await outcome(listed, '{"l":[{"a":1,"b":1}],"c":1}', (old) => {
      return (kept = { ...old, l: listOf(old).map(setA) });
    });
    expect(kept).toEqual({ l: [{ a: 2 }] });
  });

  test('bytes do not turn into text by accident', async () => {
    await client.kv.put('k', '41');
    const addOne = (old: unknown): never => ((old as number) + 1) as never;
    await expect(write(client.kv as never, addOne)).rejects.toThrow('withCodec(json)');
    expect(await stored()).toBe('41');
    await write(client.kv as never, (old) => `${Buffer.from(old as never).toString()}!` as never);
    expect(await stored()).toBe('41!');
  });
});

describe('a function that starts from the stored value', () => {
  test('writes the fields that it adds, even if they equal the defaults', async () => {
    const paused = z.boolean().default(false);
    await client.kv.put('k', '{"l":[{}]}');
    await view(json(z.object({ paused, l: z.array(z.object({ paused })) }))).update(
      'k',
      (_old, pair) => ({ ...(pair?.json() as Doc), l: [{ paused: false }], paused: false }),
    );
    expect(await stored()).toBe('{"l":[{"paused":false}],"paused":false}');
  });

  const kv = view(json(z.object({ l: z.array(z.object({ a: z.number() })) })));
  const change = (edit: (doc: Doc & { l: Doc[] }) => Doc): Promise<unknown> =>
    kv.update('k', (_old, pair) => edit(pair?.json() as Doc & { l: Doc[] }));

  test('is not one that only looks at it', async () => {
    await client.kv.put('k', '{"l":[{"a":1,"b":1}]}');
    const peeking = (make: (old: Doc) => Doc): Promise<unknown> =>
      kv.update('k', (old = {}, pair) => (pair?.json() === undefined ? old : make(old)));
    await expect(peeking(structuredClone)).rejects.toThrow('"l.0.b" is missing');
    await expect(peeking((old) => ({ ...old, l: [{ a: 2 }] }))).rejects.toThrow('a new object');
  });

  test('may overwrite what the schema replaces, and delete what it hides', async () => {
    await client.kv.put('k', '{"role":"owner","old":1}');
    const users = view(json(z.object({ role: z.enum(['viewer']).catch('viewer') })));
    await users.update('k', (_old, pair) => {
      const user = pair?.json() as Doc;
      delete user['old'];
      return { ...user, role: 'viewer' };
    });
    expect(await stored()).toBe('{"role":"viewer"}');
  });

  test('can change an array with stripped fields, and deletes a stripped field only explicitly', async () => {
    await client.kv.put('k', '{"l":[{"a":1,"b":0.10000000000000001},{"a":2,"b":2}],"old":1}');
    await change((doc) => ({ ...doc, l: [{ ...doc.l[0], a: 3 }, { a: 4 }, ...doc.l.slice(1)] }));
    await expect(change(({ l }) => ({ l }))).rejects.toThrow('"old" is missing');
    await change((doc) => ({ ...doc, old: undefined }));
    expect(await stored()).toBe('{"l":[{"a":3,"b":0.10000000000000001},{"a":4},{"a":2,"b":2}]}');
  });
});

test('an update whose function only changes its argument fails', async () => {
  await client.kv.put('k', '{"a":1}');
  const bump = (old: Doc | undefined): undefined => void Object.assign(old ?? {}, { a: 2 });
  await expect(view(json).update('k', bump)).rejects.toThrow('return the new value');
  await expect(client.kv.update('k', (old) => void old?.fill(0))).rejects.toThrow(
    'return the new value',
  );
  for (const kv of [view(json), view(text), client.kv])
    expect(await kv.update('k', () => undefined)).toBeUndefined();
});

test('a write that stm would lose, because its function has not waited for it, throws', async () => {
  const { value } = await view(text).stm((stm) => Promise.resolve({ stm }));
  expect(() => {
    value.stm.put('k', 'late' as never);
  }).toThrow('await everything');
});

test('stm.delete refuses an option, which may be a condition', async () => {
  await client.kv.put('k', '1');
  const call = client.kv.stm((stm) => {
    stm.delete(...(['k', { version: 99 }] as unknown as [string]));
    return Promise.resolve();
  });
  await expect(call).rejects.toThrow('there is no option `version`');
  expect(await stored()).toBe('1');
});

describe('an stm whose function has not awaited a read', () => {
  test.each(['get', 'find'] as const)('rejects if %s is pending', async (method) => {
    await client.kv.put('k', '1');
    const call = client.withCodec(json).stm((stm) => {
      void stm[method]('k');
      stm.put('k', 2);
      return Promise.resolve();
    });
    await expect(call).rejects.toThrow('its read of key "k" was pending');
    expect(await stored()).toBe('1');
  });

  test('rejects if it spreads the promise, even one that has settled', async () => {
    await client.kv.put('k', '{"a":1}');
    const call = view(json).stm(async (stm) => {
      const flag: object = stm.get('k');
      await stm.get('another');
      stm.put('k', { ...flag, paused: true });
    });
    await expect(call).rejects.toThrow('await it first');
    expect(await stored()).toBe('{"a":1}');
  });
});

describe('a value is taken when it is passed', () => {
  const kv = view(json);

  test('by stm.put, so a saved version does not follow later changes', async () => {
    await kv.put('k', { a: 1 });
    await kv.stm(async (stm) => {
      const doc = (await stm.get('k')) ?? {};
      stm.put('previous', doc);
      doc['a'] = 2;
      stm.put('k', doc);
    });
    expect([await stored('previous'), await stored()]).toEqual(['{"a":1}', '{"a":2}']);
  });

  test('by stm.put, also if it reuses the bytes of the key and the value', async () => {
    await client.kv.stm((stm) => {
      const both = Buffer.alloc(1);
      for (const letter of 'pq') stm.put(both.fill(letter), both);
      return Promise.resolve();
    });
    expect([await stored('p'), await stored('q')]).toEqual(['p', 'q']);
  });

  test('by the writes that wait for a lease', async () => {
    await using lock = await client.lock('guard');
    const [doc, expiry] = [{ a: 1 }, { ttlSeconds: 60 }];
    const writes = [
      kv.put('t/put', doc, expiry),
      kv.create('t/create', doc, expiry),
      lock.withCodec(json).put('t/guarded', doc, expiry),
    ];
    doc.a = 2;
    await Promise.all(writes);
    expect((await kv.get(prefix('t/'))).kvs.map(({ value }) => value['a'])).toEqual([1, 1, 1]);
  });

  test('by the terms of an election, and by a campaign with bytes', async () => {
    const [doc, name] = [{ a: 1 }, Buffer.from('a')];
    const terms = client.election('e').withCodec(json).terms(doc);
    const campaign = client.election('f').campaign(name);
    doc.a = 2;
    name.fill('b');
    await Promise.all([terms.next(), campaign]);
    expect((await client.election('e').withCodec(json).leader())?.value).toEqual({ a: 1 });
    expect((await client.election('f').withCodec(text).leader())?.value).toBe('a');
    await terms.return();
  });
});

test.each([
  ['an instance with private fields', new Money(5), 'Money'],
  ['a Buffer', Buffer.from('a'), 'Buffer'],
])('json refuses %s', async (_what, value, name) => {
  await expect(view(json).put('k', { value })).rejects.toThrow(`represent ${name} in "value"`);
  await expect(view(json).put('k', value as never)).rejects.toThrow(`represent ${name}:`);
});

test('a transaction that writes a key twice names it', async () => {
  const shop = client.namespace('shop/');
  const either = shop.txn.then(put('x', '')).else(put('x', '')).nested();
  for (const then of [
    [put('a', ''), put('b', ''), put('b', '')],
    [del('a'), del('a'), either, put('b', ''), del(prefix('b'))],
    [put('b', ''), shop.txn.else(put('b', '')).nested()],
  ]) {
    await expect(shop.transact({ then })).rejects.toMatchObject({
      code: 'duplicateKey',
      message: 'etcdserver: duplicate key given in txn request: "shop/b"',
      details: 'etcdserver: duplicate key given in txn request',
    });
  }
});

describe('stm with several keys', () => {
  const kv = view(json(z.object({ sum: z.number(), payee: z.object({ name: z.string() }) })));
  const anna = '{"sum":1,"payee":{"name":"Anna","account":1},"note":"a"}';
  const run = async (other: string, change: (own: Doc, other: Doc) => Doc): Promise<unknown> => {
    await client.kv.put('k', anna);
    await client.kv.put('other', other);
    await kv.stm(async (stm) => {
      stm.put('k', change((await stm.get('k')) ?? {}, (await stm.get('other')) ?? {}));
    });
    return stored();
  };

  test.each(['{"name":"Bob","account":2}', '{"name":"Bob"}'])(
    'moves %s, alone or in the whole value, with no hidden fields but its own',
    async (bob) => {
      const other = `{"sum":2,"payee":${bob}}`;
      expect(await run(other, (own, { payee }) => ({ ...own, payee }))).toBe(
        `{"sum":1,"payee":${bob},"note":"a"}`,
      );
      expect(await run(other, (_own, whole) => whole)).toBe(other);
    },
  );

  test('returns values without marks', async () => {
    await client.kv.put('k', anna);
    const { value } = await kv.stm(async (stm) => [{ ...(await stm.get('k')) }]);
    expect(value).toStrictEqual([{ sum: 1, payee: { name: 'Anna' } }]);
  });

  test('does not lend the hidden fields of a key that stays as it is', async () => {
    const other = '{"sum":2,"payee":{"name":"Anna"},"note":"b"}';
    expect(await run(other, ({ payee }) => ({ sum: 2, payee }))).toBe(
      anna.replace('"sum":1', '"sum":2'),
    );
  });

  test('does not convert a value a second time for a key that it has not read', async () => {
    const shop = view(json(z.object({ price: z.number().transform((euros) => euros * 100) })));
    await shop.put('k', { price: 5 });
    const copy = shop.stm(async (stm) => {
      stm.put('new', { price: (await stm.get('k'))?.['price'] });
    });
    await expect(copy).rejects.toThrow('a second time');
  });
});

describe('stm with keys that look alike', () => {
  const wallets = json(z.object({ name: z.string().optional(), balance: z.number() }));
  type Body = (stm: Stm<Doc, Doc>, alice: Doc, bob: Doc) => void | Promise<void>;
  const transfer: Body = (stm, alice, bob) => {
    stm.put('alice', { ...alice, balance: 0 });
    stm.put('bob', { ...bob, balance: 100 });
  };
  const [rich, poor] = ['{"balance":100,"iban":"A"}', '{"balance":0}'];
  const paid = ['{"balance":0,"iban":"A"}', '{"balance":100}'];

  test.each<[string, unknown, string[], Body, (string | undefined)[] | RegExp]>([
    ['a transfer to a new key', wallets, [rich], transfer, paid],
    ['a transfer of the whole balance', wallets, [rich, poor], transfer, paid],
    [
      'a transfer without a schema',
      json(),
      ['{"balance":100.0}', poor],
      transfer,
      [poor, '{"balance":100}'],
    ],
    [
      'a transfer in place',
      wallets,
      [rich, poor],
      (stm, alice, bob) => {
        stm.put('alice', Object.assign(alice, { balance: 0 }));
        stm.put('bob', Object.assign(bob, { balance: 100 }));
      },
      paid,
    ],
    [
      'a transfer that starts from the stored value',
      wallets,
      [rich],
      async (stm) => {
        stm.put('alice', { ...((await stm.find('alice'))?.json() as Doc), balance: 0 });
        stm.put('bob', { balance: 100 });
      },
      paid,
    ],
    [
      'a transfer that closes the account',
      wallets,
      [rich, poor],
      (stm, _alice, bob) => {
        stm.delete('alice');
        stm.put('bob', { ...bob, balance: 100 });
      },
      [undefined, '{"balance":100}'],
    ],
    [
      'a transfer of a part, with rebuilt values',
      wallets,
      [rich, '{"balance":0,"iban":"B"}'],
      (stm) => {
        stm.put('alice', { balance: 70 });
        stm.put('bob', { balance: 30 });
      },
      ['{"balance":70,"iban":"A"}', '{"balance":30,"iban":"B"}'],
    ],
    [
      'a changed clone that moves',
      wallets,
      [rich],
      (stm, alice) => {
        stm.put('bob', { ...structuredClone(alice), balance: 5 });
        stm.delete('alice');
      },
      /key "bob" was not changed: the value may be new, or a copy.*hidden: "iban"/,
    ],
    [
      'changed clones that are swapped',
      wallets,
      ['{"name":"a","balance":1,"iban":"A"}', '{"name":"b","balance":1,"iban":"B"}'],
      (stm, alice, bob) => {
        stm.put('alice', { ...structuredClone(bob), balance: 2 });
        stm.put('bob', { ...structuredClone(alice), balance: 2 });
      },
      /may be new, or a copy/,
    ],
    [
      'a rebuilt value whose original has moved',
      wallets,
      [rich],
      (stm, alice) => {
        stm.put('alice', { balance: 0 });
        stm.put('bob', alice);
      },
      /key "alice" was not changed: .* an object that has moved/,
    ],
    [
      'a new value after a move and a delete',
      wallets,
      [rich],
      (stm, alice) => {
        stm.put('bob', alice);
        stm.delete('alice');
        stm.put('alice', { balance: 0 });
      },
      [poor, rich],
    ],
  ])('%s', async (_what, codec, [alice = '', bob], body, expected) => {
    await client.kv.put('alice', alice);
    await (bob === undefined ? client.kv.delete('bob') : client.kv.put('bob', bob));
    const call = view(codec).stm(async (stm) => {
      await body(stm, (await stm.get('alice')) ?? {}, (await stm.get('bob')) ?? { balance: 0 });
    });
    if (expected instanceof RegExp) await expect(call).rejects.toThrow(expected);
    else await call;
    expect([await stored('alice'), await stored('bob')]).toEqual(
      expected instanceof RegExp ? [alice, bob] : expected,
    );
  });
});

test('the ways out that a refusal names compile, and do what it says', async () => {
  const Invoice = z.object({ sum: z.number(), payee: z.object({ name: z.string() }) });
  type Input = z.input<typeof Invoice>;
  const invoices = client.withCodec(json(Invoice));
  const name = 'Bob';
  await client.kv.put('k', '{"sum":1,"payee":{"name":"Anna","account":1},"note":"a"}');
  const { remedy = '' } = (await invoices
    .update('k', (old) => old && { ...old, payee: { name } })
    .catch((error: unknown) => error)) as KvError;

  await invoices.update('k', (old) => old && { ...old, payee: { ...old.payee, name } });
  expect(await stored()).toBe('{"sum":1,"payee":{"name":"Bob","account":1},"note":"a"}');
  await invoices.update('k', (_old, kv) => kv && { ...(kv.json() as Input), payee: { name } });
  expect(await stored()).toBe('{"sum":1,"payee":{"name":"Bob"},"note":"a"}');

  // The type check of the tests compiles this file, and so every expression of the remedy.
  const expressions = remedy.match(/(?<=`){.*?}(?=`)/g) ?? [];
  expect(expressions).toHaveLength(2);
  for (const each of expressions)
    expect(readFileSync(import.meta.filename, 'utf8')).toContain(each);
});

test('an old and a new replica update the same record, and neither loses what the other wrote', async () => {
  const line = { sku: z.string(), count: z.number() };
  const order = { id: z.coerce.string(), at: z.coerce.date(), gift: z.stringbool() };
  const older = view(
    json(
      z.object({ ...order, to: z.object({ city: z.string() }), lines: z.array(z.object(line)) }),
    ),
  );
  const newer = view(
    json(
      z.object({
        ...order,
        to: z.object({ city: z.string(), zip: z.string().optional() }),
        lines: z.array(z.object({ ...line, batch: z.bigint().optional() })),
        notes: z.array(z.number()).default([]),
      }),
      { bigints: ['batch'] },
    ),
  );
  const fixed = `{"id":${ID},"at":"2026-01-01T01:00:00.123456789+01:00","gift":"yes"`;
  await client.kv.put('k', `${fixed},"to":{"city":""},"lines":[]}`);
  const linesOf = (old: Doc): Doc[] => old['lines'] as Doc[];
  const rounds = [0, 1, 2, 3, 4, 5];

  const runNewer = async (): Promise<void> => {
    for (const round of rounds) {
      await ways.update(newer, (old) => ({
        ...old,
        to: { ...(old['to'] as Doc), zip: `zip ${round}` },
        lines: [...linesOf(old), { sku: `new ${round}`, count: 1, batch: BigInt(ID) }],
        notes: [...(old['notes'] as number[]), round],
      }));
    }
  };
  const runOlder = async (): Promise<void> => {
    for (const round of rounds) {
      const write = round % 2 === 0 ? ways.update : ways.stm;
      const changes: ((old: Doc) => Doc)[] = [
        (old) => ({ ...old, lines: [...linesOf(old), { sku: 'old', count: 1 }] }),
        (old) => ({ ...old, to: { ...(old['to'] as Doc), city: `city ${round}` } }),
        (old) => ({ ...old, lines: linesOf(old).map((each) => ({ ...each, count: 2 })) }),
        (old) => ({ ...old, lines: linesOf(old).filter(({ sku }) => sku !== 'old') }),
      ];
      for (const change of changes) await write(older, change);
    }
  };
  await cluster.waitFor(Promise.all([runNewer(), runOlder()]));

  const lines = rounds.map((round) => `{"sku":"new ${round}","count":2,"batch":${ID}}`);
  expect(await stored()).toBe(
    `${fixed},"to":{"city":"city 5","zip":"zip 5"},"lines":[${lines.join()}],"notes":[0,1,2,3,4,5]}`,
  );
});

test('stm stays exact when it reads its own writes or moves a value, and a delete starts afresh', async () => {
  const kv = view(json(z.object({ a: z.number() })));
  await client.kv.put('k', '{"a":1,"b":1}');
  await kv.stm(async (stm) => {
    for (const a of [2, 3]) stm.put('k', { ...(await stm.get('k')), a });
    stm.put('moved', (await stm.get('k')) ?? {});
    stm.delete('k');
    stm.put('k', { a: 0 });
  });
  expect([await stored('moved'), await stored()]).toEqual(['{"a":3,"b":1}', '{"a":0}']);
});

test('a filter does not read the whole array again for each element that it removes', async () => {
  const l = Array.from({ length: 200 }, (_, a) => ({ a, hidden: a }));
  await client.kv.put('k', JSON.stringify({ l }));
  let reads = 0;
  const counted = (kept: Doc[]): Doc[] =>
    new Proxy(kept, {
      get(target, name) {
        if (name === '0') reads++;
        return Reflect.get(target, name) as unknown;
      },
    });
  const kv = view(json(z.object({ l: z.array(z.object({ a: z.number() })) })));
  await kv.update('k', (old = {}) => ({ l: counted((old['l'] as Doc[]).slice(100)) }));
  expect(await stored()).toBe(JSON.stringify({ l: l.slice(100) }));
  expect(reads).toBeLessThan(20);
});
