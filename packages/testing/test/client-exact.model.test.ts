/**
 * Goal: `update` and `stm` follow their three rules. Every returned field is stored, and an unchanged one keeps its spelling. A hidden
 * field stays with its object. What has two meanings is refused. Method: seeded documents, schemas of zod and valibot, and functions
 * in five styles. The model knows what each schema does with each field, so it needs neither a schema nor a comparison of values.
 */
import { json, type StandardSchema } from '@kv/client';
import { newSeeds } from '@kv/harness/campaign';
import { seededRandom } from '@kv/member/testing';
import { produce } from 'immer';
import * as v from 'valibot';
import { afterAll, expect, test } from 'vitest';
import { z } from 'zod';
import { createTestCluster } from '../src/index.js';

const cluster = await createTestCluster();
const client = await cluster.client();
afterAll(() => cluster.close());

type Doc = Record<string, unknown>;
type Random = (bound: number) => number;
const pick = <T>(random: Random, all: readonly T[]): T => all[random(all.length)] as T;

interface Kind {
  readonly zod: z.ZodType;
  readonly valibot: v.GenericSchema;
  /** The JSON that may be stored. Undefined stands for a missing field. */
  readonly stored: readonly (string | undefined)[];
  /** A value that differs from every stored one. */
  readonly next: unknown;
  /** Whether a missing field is read as a value that the schema also takes as input. */
  readonly hasDefault?: true;
  /** The JSON that has two meanings when the function returns it, or what it was read as. */
  readonly unclear?: readonly string[];
}

const ID = '1541815603606036481';
let ids = 0;
const generate = (): string => `id-${ids++}`;
const cents = (euros: number): number => euros * 100;
const KINDS: readonly Kind[] = [
  {
    zod: z.number().optional(),
    valibot: v.optional(v.number()),
    stored: [undefined, '7', '2.0', '1e21', '0.1000000000000000055511', '6.0221407599999999e+23'],
    next: 42,
  },
  {
    zod: z.boolean().default(false),
    valibot: v.optional(v.boolean(), false),
    stored: [undefined, 'false'],
    next: true,
    hasDefault: true,
  },
  {
    zod: z.string().default(generate),
    valibot: v.optional(v.string(), generate),
    stored: [undefined, '"given"'],
    next: 'chosen',
    hasDefault: true,
  },
  {
    zod: z.string().trim().toLowerCase().optional(),
    valibot: v.optional(v.pipe(v.string(), v.trim(), v.toLowerCase())),
    stored: ['"word"', '" Word "'],
    next: ' Other ',
  },
  {
    zod: z.coerce.date().optional(),
    valibot: v.optional(v.pipe(v.string(), v.toDate())),
    stored: ['"2026-01-01"', '"2026-01-01T01:00:00.123456789+01:00"'],
    next: new Date(0),
  },
  {
    zod: z.coerce.string().optional(),
    valibot: v.optional(v.pipe(v.unknown(), v.transform(String))),
    stored: [ID, '5', '"x"'],
    next: '6',
  },
  {
    zod: z.stringbool().default(true),
    valibot: v.optional(
      v.pipe(
        v.string(),
        v.transform((word) => word !== 'off'),
      ),
      'on',
    ),
    stored: [undefined, '"yes"', '"1"'],
    next: 'off',
  },
  {
    zod: z.number().transform(cents).optional(),
    valibot: v.optional(v.pipe(v.number(), v.transform(cents))),
    stored: [undefined, undefined, undefined, undefined, '0', '5'],
    next: 501,
    unclear: ['5', '501'],
  },
  {
    zod: z.enum(['viewer', 'editor']).catch('viewer'),
    valibot: v.fallback(v.picklist(['viewer', 'editor']), 'viewer'),
    stored: [undefined, '"viewer"', '"viewer"', '"viewer"', '"viewer"', '"owner"'],
    next: 'editor',
    hasDefault: true,
    unclear: ['"owner"'],
  },
];

/** Every object also has a unique number `n`. With `pair`, two fields `x` and `y` have one shape, so an object can move between them. */
interface Shape {
  readonly a: Kind;
  readonly b: Kind;
  readonly pair?: Shape;
  readonly list?: Shape;
}

function shapeOf(random: Random, depth: number): Shape {
  return {
    a: pick(random, KINDS),
    b: pick(random, KINDS),
    ...(random(3) > depth && { pair: shapeOf(random, depth + 1) }),
    ...(random(3) > depth && { list: shapeOf(random, depth + 1) }),
  };
}

function zodOf({ a, b, pair, list }: Shape): z.ZodType {
  const nested = pair && zodOf(pair).optional();
  return z.object({
    n: z.number(),
    a: a.zod,
    b: b.zod,
    ...(nested && { x: nested, y: nested }),
    ...(list && { list: z.array(zodOf(list)).optional() }),
  });
}

function valibotOf({ a, b, pair, list }: Shape): v.GenericSchema {
  const nested = pair && v.optional(valibotOf(pair));
  return v.object({
    n: v.number(),
    a: a.valibot,
    b: b.valibot,
    ...(nested && { x: nested, y: nested }),
    ...(list && { list: v.optional(v.array(valibotOf(list))) }),
  } as v.ObjectEntries);
}

/** A scalar of the model. `name` finds what the function got for a default. */
class Scalar {
  readonly kind: Kind;
  readonly text: string | undefined;
  readonly name: string;

  constructor(kind: Kind, text: string | undefined, name = '') {
    this.kind = kind;
    this.text = text;
    this.name = name;
  }
}

/** An object of the model. The same changes work on it and on the argument of the function. */
interface Node {
  n: number;
  a?: Scalar;
  b?: Scalar;
  x?: Node;
  y?: Node;
  list?: Node[];
  hidden?: string;
}

/** An object of the document, with the path to it and the nested objects on that path. */
interface Site {
  readonly node: Node;
  readonly shape: Shape;
  readonly path: readonly string[];
  readonly nested: readonly Node[];
}

function nodeOf(random: Random, at: Omit<Site, 'node'>, sites: Site[]): Node {
  const { shape, path } = at;
  const node: Node = { n: sites.length };
  const nested = path.length === 0 ? [] : [...at.nested, node];
  sites.push({ node, shape, path, nested });
  for (const name of ['a', 'b'] as const)
    node[name] = new Scalar(shape[name], pick(random, shape[name].stored), `${node.n} ${name}`);
  if (random(2) === 0) node.hidden = `{"of":${node.n},"id":${pick(random, [ID, '2.50', 'null'])}}`;
  const below = (inner: Shape, ...names: string[]): Node =>
    nodeOf(random, { shape: inner, path: [...path, ...names], nested }, sites);
  const { pair, list } = shape;
  if (pair) Object.assign(node, { x: below(pair, 'x'), y: below(pair, 'y') });
  if (list) node.list = Array.from({ length: random(4) }, (_, i) => below(list, 'list', `${i}`));
  return node;
}

/** Writes the model as JSON. A default becomes what the function got, and `onUnclear` is called for what has two meanings. */
function textOf(node: unknown, got?: Map<string, unknown>, onUnclear?: () => void): string {
  if (typeof node === 'string' || typeof node === 'number') return String(node);
  if (node instanceof Scalar) {
    if (node.kind.unclear?.includes(node.text ?? '') === true) onUnclear?.();
    const isDefault = node.kind.hasDefault === true && got !== undefined;
    return node.text ?? (isDefault ? JSON.stringify(got.get(node.name)) : '');
  }
  if (Array.isArray(node)) return `[${node.map((each) => textOf(each, got, onUnclear)).join()}]`;
  const fields = Object.entries(node as Doc).map(([name, each]) => [
    name,
    textOf(each, got, onUnclear),
  ]);
  return `{${fields.flatMap(([name, text]) => (text === '' ? [] : `"${name}":${text}`)).join()}}`;
}

interface Change {
  readonly name: string;
  /** Changes one object in place. `scalar` makes the new value of a field. */
  readonly apply: (node: Node, scalar: (kind: Kind) => Scalar) => unknown;
  /** The object that gives way to an unrelated one. */
  readonly replaced?: Node | undefined;
}

function changesOf({ node, shape }: Site): Change[] {
  const fresh = (): Node => ({ n: -1 });
  const { x, list = [] } = node;
  const changes: (Change | false)[] = [
    { name: 'set', apply: (it, scalar) => (it.a = scalar(shape.a)) },
    node.b?.text !== undefined && { name: 'delete', apply: (it) => delete it.b },
    x !== undefined && { name: 'remove', apply: (it) => delete it.x },
    x !== undefined && { name: 'swap', apply: (it) => Object.assign(it, { x: it.y, y: it.x }) },
    x !== undefined && { name: 'replace', apply: (it) => (it.x = fresh()), replaced: x },
    x !== undefined && { name: 'move', apply: (it) => Object.assign(it, { x: fresh(), y: it.x }) },
    'list' in node && { name: 'append', apply: (it) => (it.list = [...(it.list ?? []), fresh()]) },
    'list' in node && { name: 'prepend', apply: (it) => it.list?.unshift(fresh()) },
    list.length > 1 && { name: 'reverse', apply: (it) => it.list?.reverse() },
    list.length > 0 && {
      name: 'filter',
      apply: (it) => (it.list = (it.list ?? []).filter(({ n }) => n !== list[0]?.n)),
    },
    list.length > 0 && {
      name: 'replace an element',
      apply: (it) => it.list?.splice(-1, 1, fresh()),
      replaced: list.at(-1),
    },
  ];
  return changes.filter((change) => change !== false);
}

const follow = (root: unknown, path: readonly string[]): Node =>
  path.reduce((each, name) => (each as Doc)[name], root) as Node;

/** Copies the objects and arrays on the path, and the list of the last one. */
function copyAlong(value: unknown, path: readonly string[], copy: (doc: Doc) => Doc): Doc {
  const own = (Array.isArray(value) ? [...(value as unknown[])] : copy(value as Doc)) as Doc;
  const [name, ...rest] = path;
  if (name !== undefined) own[name] = copyAlong(own[name], rest, copy);
  else if (Array.isArray(own['list'])) own['list'] = [...(own['list'] as unknown[])];
  return own;
}

type Style = (old: Doc, path: readonly string[], change: (node: Node) => void) => Doc;
const inCopy =
  (copy: (old: Doc, path: readonly string[]) => Doc): Style =>
  (old, path, change) => {
    const own = copy(old, path);
    change(follow(own, path));
    return own;
  };
const STYLES: Record<string, Style> = {
  mutate: inCopy((old) => old),
  spread: inCopy((old, path) => copyAlong(old, path, (doc) => ({ ...doc }))),
  immer: (old, path, change) =>
    produce(old, (draft) => {
      change(follow(draft, path));
    }),
  clone: inCopy((old) => structuredClone(old)),
  rebuild: inCopy((old, path) =>
    copyAlong(old, path, (doc) => Object.fromEntries(Object.entries(doc).reverse())),
  ),
};

const hides = (nodes: unknown): boolean =>
  JSON.stringify(nodes, ['x', 'y', 'list', 'hidden']).includes('hidden');

/** Numbers become strings of their digits, so the comparison is stricter than by value. */
const digitsOf = (text: string): unknown =>
  JSON.parse(text, (_name, value: unknown, context?: { source: string }) =>
    typeof value === 'number' ? `#${context?.source}` : value,
  );

test.each([
  ['zod', zodOf],
  ['valibot', valibotOf],
])('a function changes a document with a schema of %s', async (_library, schemaOf) => {
  const seeds = newSeeds(300, 900);
  const counts = { written: 0, refused: 0 };
  for (const seed of seeds) {
    const random = seededRandom(seed);
    const [shape, sites] = [shapeOf(random, random(2)), [] as Site[]];
    const model = nodeOf(random, { shape, path: [], nested: [] }, sites);
    const site = pick(random, [...sites, ...sites.filter(({ node }) => node.x ?? node.list)]);
    const [styleName, style] = pick(random, Object.entries(STYLES));
    // A clone that moves is a new object, and is written as it is returned. `client-exact-identity.model.test.ts` moves clones.
    const moves = styleName === 'clone' ? ['swap', 'move', 'reverse'] : [];
    const change = pick(
      random,
      changesOf(site).filter(({ name }) => !moves.includes(name)),
    );
    const isUnrelated = styleName === 'clone' || styleName === 'rebuild';
    const way = pick(random, isUnrelated ? ['update', 'stm'] : ['update', 'stm', 'another key']);
    // A spread takes its spellings along to another key only if it has a mark, which a hidden field gives it.
    if (way === 'another key') model.hidden ??= 'null';
    const before = textOf(model);
    await client.kv.put('k', before);
    await client.kv.put('other', before);

    const got = new Map<string, unknown>();
    const run = (old: Doc = {}): Doc => {
      for (const { node, path } of sites)
        for (const name of ['a', 'b'] as const)
          got.set(`${node.n} ${name}`, follow(old, path)[name]);
      return style(old, site.path, (node) => void change.apply(node, ({ next }) => next as Scalar));
    };
    const kv = client.withCodec(json(schemaOf(shape) as StandardSchema<Doc>));
    const target = way === 'another key' ? 'other' : 'k';
    const call =
      way === 'update'
        ? kv.update('k', run)
        : kv.stm(async (stm) => {
            stm.put(target, run(await stm.get('k')));
          });
    const error = await call.then(
      () => undefined,
      (reason: unknown) => reason,
    );

    // A changed copy that is not a spread is unrelated to the object that it replaces. The value as a whole is exempt.
    const givesWay = [...(isUnrelated ? site.nested : []), change.replaced];
    let isRefused = givesWay.some((node) => node?.hidden !== undefined);
    // Cloned elements that have left their indexes cannot be told from changed ones.
    const shifted = { prepend: site.node.list, filter: site.node.list?.slice(1) }[change.name];
    if (styleName === 'clone') isRefused ||= hides(shifted ?? []);
    // The objects below one that is new or gone may have moved into another new object.
    const isNested =
      site.path.includes('list') ||
      ['remove', 'filter', 'replace an element'].includes(change.name);
    const doubtful = isUnrelated && isNested ? [model.x, model.y, model.list] : [change.replaced];
    isRefused ||= error !== undefined && hides(doubtful);
    change.apply(site.node, (kind) => new Scalar(kind, JSON.stringify(kind.next)));
    const after = textOf(model, got, () => (isRefused = true));
    const context = `seed ${seed}: ${change.name} at "${site.path.join('.')}" by ${styleName} and ${way} in ${before}: ${String(error)}`;
    expect((error as { code?: string } | undefined)?.code, context).toBe(
      isRefused ? 'codec' : undefined,
    );
    const stored = (await client.kv.find(target))?.text() ?? '';
    expect(digitsOf(stored), context).toEqual(digitsOf(isRefused ? before : after));
    counts[isRefused ? 'refused' : 'written']++;
  }
  expect(counts.written).toBeGreaterThan(seeds.length / 2);
  expect(counts.refused).toBeGreaterThan(seeds.length / 10);
});
