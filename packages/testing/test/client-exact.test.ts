/**
 * Goal: `update` and `stm` store what the caller has not changed as it was, or fail and write nothing. Method: seeded documents with
 * schemas of zod, valibot and ArkType, against a model that applies the same change to the stored text; then the cases at the edges.
 */
import {
  json,
  text,
  type Codec,
  type KvError,
  type Namespace,
  type StandardSchema,
} from '@kv/client';
import { newSeeds } from '@kv/harness/campaign';
import { seededRandom } from '@kv/member/testing';
import { type } from 'arktype';
import * as v from 'valibot';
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

/** The two ways to change the key `k`. */
const ways = {
  update: (kv: Namespace<Doc, Doc>, change: (old: Doc) => Doc) =>
    kv.update('k', (old) => change(old ?? {})),
  stm: (kv: Namespace<Doc, Doc>, change: (old: Doc) => Doc) =>
    kv.stm(async (stm) => {
      stm.put('k', change((await stm.get('k')) ?? {}));
    }),
};

describe('generated documents and schemas', () => {
  type Leaf = 'number' | 'defaulted' | 'trimmed' | 'cents';
  type Shape = Leaf | { readonly items: Shape } | { readonly fields: Record<string, Shape> };
  type Random = (bound: number) => number;
  const pick = <T>(random: Random, all: readonly T[]): T => all[random(all.length)] as T;
  const mapValues = <T>(
    fields: Record<string, Shape>,
    map: (shape: Shape) => T,
  ): Record<string, T> =>
    Object.fromEntries(Object.entries(fields).map(([name, shape]) => [name, map(shape)]));

  const exact = JSON as unknown as {
    rawJSON(text: string): unknown;
    parse(text: string, reviver: (...all: [string, unknown, { source: string }]) => unknown): Doc;
  };
  /** Numbers become strings of their digits, so the comparison is stricter than by decimal value. */
  const digitsOf = (json: string): Doc =>
    exact.parse(json, (_name, value, { source }) =>
      typeof value === 'number' ? `#${source}` : value,
    );
  const NUMBERS = [
    '7',
    '-0.5',
    '2.0',
    '1e21',
    '0.1000000000000000055511',
    '3.14159265358979323846',
  ];
  const UNKNOWN = [ID, `-${ID}`, '"new"', 'null', ...NUMBERS];

  function shapeOf(random: Random, depth: number): Shape {
    if (depth > 0 && (depth > 2 || random(10) < 6))
      return pick(random, [
        'number',
        'number',
        'number',
        'defaulted',
        'defaulted',
        'trimmed',
        'trimmed',
        'cents',
      ] as const);
    const names = ['a', 'b', 'c'].slice(0, 1 + random(3));
    const fields = Object.fromEntries(names.map((name) => [name, shapeOf(random, depth + 1)]));
    return depth > 0 && random(10) < 4 ? { items: { fields } } : { fields };
  }

  function documentOf(random: Random, shape: Shape, extras: readonly string[]): unknown {
    if (shape === 'trimmed') return pick(random, ['word', ' word ']);
    if (shape === 'defaulted') return pick(random, [undefined, 1]);
    if (shape === 'cents') return pick(random, [undefined, undefined, 5]);
    if (shape === 'number') return exact.rawJSON(pick(random, NUMBERS));
    if ('items' in shape) {
      const length = pick(random, [0, 1, 2, 3]);
      return Array.from({ length }, (_, n) => ({
        ...(documentOf(random, shape.items, extras) as Doc),
        n,
      }));
    }
    const doc: Doc = mapValues(shape.fields, (each) => documentOf(random, each, extras));
    if (random(3) === 0) doc['extra'] = { deep: [exact.rawJSON(pick(random, extras))] };
    return doc;
  }

  const cents = (euros: number): number => euros * 100;
  const zodOf = (shape: Shape): z.ZodType => {
    if (shape === 'number') return z.number().optional();
    if (shape === 'defaulted') return z.number().default(9);
    if (shape === 'trimmed') return z.string().trim().optional();
    if (shape === 'cents') return z.number().transform(cents).optional();
    if ('items' in shape) return z.array(zodOf(shape.items)).optional();
    return z.object({ ...mapValues(shape.fields, zodOf), n: z.number().optional() });
  };
  const valibotOf = (shape: Shape): v.GenericSchema => {
    if (shape === 'number') return v.optional(v.number());
    if (shape === 'defaulted') return v.optional(v.number(), 9);
    if (shape === 'trimmed') return v.optional(v.pipe(v.string(), v.trim()));
    if (shape === 'cents') return v.optional(v.pipe(v.number(), v.transform(cents)));
    if ('items' in shape) return v.optional(v.array(valibotOf(shape.items)));
    return v.object({ ...mapValues(shape.fields, valibotOf), n: v.optional(v.number()) });
  };
  const arkOf = (shape: Shape, undeclared: string): unknown => {
    if (shape === 'number') return ['number', '?'];
    if (shape === 'defaulted') return 'number = 9';
    if (shape === 'trimmed') return ['string.trim', '?'];
    if (shape === 'cents') return [['number', '=>', cents], '?'];
    if ('items' in shape) return [[arkOf(shape.items, undeclared), '[]'], '?'];
    return {
      ...mapValues(shape.fields, (each) => arkOf(each, undeclared)),
      'n?': 'number',
      '+': undeclared,
    };
  };
  const libraries: Record<string, (shape: Shape) => unknown> = {
    'no schema': () => undefined,
    zod: zodOf,
    valibot: valibotOf,
    'ArkType, which strips': (shape) => type.raw(arkOf(shape, 'delete')),
    'ArkType, which does not': (shape) => type.raw(arkOf(shape, 'ignore')),
  };

  interface Change {
    /** Works on the argument of the function and on the stored document alike. */
    readonly apply: (doc: Doc) => void;
    /** The outermost array that the change touches. */
    readonly array: unknown;
  }

  function changeOf(random: Random, shape: Shape, doc: unknown): Change {
    if (typeof shape === 'string') throw new Error('a leaf has no parts');
    if ('items' in shape) {
      const at = random(Math.max(1, (doc as Doc[]).length));
      const element = (doc as Doc[])[at];
      const inner = element && changeOf(random, shape.items, element);
      const changes: ((list: Doc[]) => unknown)[] = [
        (list) => list.reverse(),
        (list) => list.splice(at, 1),
        (list) => inner?.apply(list[at] ?? {}),
        (list) => inner?.apply(list[at] ?? {}),
      ];
      const apply = pick(random, changes);
      return { apply: (list) => void apply(list as unknown as Doc[]), array: doc };
    }
    const [name, field] = pick(random, Object.entries(shape.fields));
    if (typeof field !== 'string') {
      const inner = changeOf(random, field, (doc as Doc)[name]);
      return {
        apply: (outer) => {
          inner.apply(outer[name] as Doc);
        },
        array: inner.array,
      };
    }
    const value = pick(random, [undefined, field === 'trimmed' ? 'other' : 42]);
    const apply = (outer: Doc): void => {
      if (value === undefined) Reflect.deleteProperty(outer, name);
      else outer[name] = value;
    };
    return { apply, array: undefined };
  }

  test.each(Object.entries(libraries))('%s', async (library, schemaOf) => {
    const seeds = newSeeds(120, 300);
    let written = 0;
    for (const seed of seeds) {
      const random = seededRandom(seed);
      const shape = shapeOf(random, 0);
      const hasSchema = library !== 'no schema';
      const doc = documentOf(random, shape, hasSchema ? UNKNOWN : NUMBERS) as Doc;
      const before = JSON.stringify(doc, undefined, pick(random, [0, 2]));
      const { apply, array } = changeOf(random, shape, doc);
      // Only two things are ambiguous: a changed array with stripped fields, and an output that is another valid input.
      const hasCents = /#500\b/.test(
        JSON.stringify(digitsOf(JSON.stringify(zodOf(shape).parse(JSON.parse(before))))),
      );
      const mayFail = hasSchema && (hasCents || JSON.stringify(array ?? null).includes('extra'));
      apply(doc);
      await client.kv.put('k', before);
      const kv = view(json(schemaOf(shape) as StandardSchema));
      const error = await pick(random, Object.values(ways))(kv, (old) => {
        apply(old);
        return old;
      }).then(
        () => undefined,
        (reason: unknown) => reason,
      );
      const context = `seed ${seed}: ${before} ${String(error)}`;
      if (error === undefined) written++;
      else
        expect({ mayFail, error }, context).toMatchObject({
          mayFail: true,
          error: { code: 'codec' },
        });
      const expected = error === undefined ? JSON.stringify(doc) : before;
      expect(digitsOf((await stored()) ?? ''), context).toEqual(digitsOf(expected));
    }
    expect(written).toBeGreaterThan(seeds.length / 2);
  });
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
      setA,
      '{"a":2}',
    ],
    [
      'a stripped field that is set to undefined',
      z.object({ a: n }),
      '{"a":1,"b":1}',
      (old) => ({ ...old, b: undefined }),
      '{"a":1}',
    ],
    [
      'fields that the schema turns into undefined',
      z.object({
        a: n,
        kind: z.literal('old').optional().catch(undefined),
        none: n.nullish().transform((value) => value ?? undefined),
      }),
      '{"a":1,"kind":"new","none":null}',
      setA,
      '{"a":2,"kind":"new","none":null}',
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
      z.record(z.string(), z.object({ a: n, b: n.default(1), c: n.optional().catch(undefined) })),
      `{"x":{"a":1,"c":"new","id":${ID}}}`,
      (old) => ({ y: Object.assign(old['x'] as Doc, { a: 2 }) }),
      `{"y":{"a":2,"c":"new","id":${ID}}}`,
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
      /"y.b"/,
    ],
    [
      'a change within a default',
      z.object({ o: z.object({ a: n, b: n }).default({ a: 1, b: 1 }), c: n.default(3) }),
      '{}',
      (old) => ({ ...old, o: setA(old['o'] as Doc) }),
      '{"o":{"a":2,"b":1}}',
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
      /"b" comes from a transform/,
    ],
    [
      'a new element beside defaults',
      z.object({ l: z.array(z.object({ a: n, b: n.default(1) })) }),
      '{"l":[{"a":1}]}',
      (old) => ({ l: [{ a: 0 }, ...(old['l'] as Doc[])] }),
      '{"l":[{"a":0},{"a":1}]}',
    ],
    [
      'a changed array with stripped fields',
      z.object({ l: z.array(z.object({ a: n })) }),
      '{"l":[{"a":1,"b":1}]}',
      (old) => ({ l: (old['l'] as Doc[]).map(setA) }),
      /"l" is a changed array with fields that the schema strips/,
    ],
    [
      'transformed elements that are changed and reordered',
      z.array(z.object({ a: n, price: n.transform((euros) => euros * 100) })),
      '[{"a":1,"price":5},{"a":1,"price":6}]',
      (old) => (old as unknown as Doc[]).map(setA).reverse() as unknown as Doc,
      /changed array with values that were converted/,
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
    expect(await remedyFor(renaming, (old) => old)).toContain('`kv.json()`');
    expect(await remedyFor(z.object({ a: n.max(1) }), setA)).toContain('Pass a value');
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
  let late: Promise<void> | undefined;
  await view(text).stm((stm) => {
    late = stm.get('k').then(() => {
      stm.put('k', 'late' as never);
    });
    return Promise.resolve();
  });
  await expect(late).rejects.toThrow('await everything');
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
