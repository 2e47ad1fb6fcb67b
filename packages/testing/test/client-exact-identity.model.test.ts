/**
 * Goal: a hidden field stays with its object, however many objects look alike. Method: every object shows only a number from 0 to 2,
 * and lives in a field, in an array or under a key of its own. One seeded `stm` changes several keys. The same steps run on a model
 * whose objects carry their hidden fields, so the model knows the right result without comparing any values.
 */
import { allKeys, json, type StandardSchema } from '@kv/client';
import { newSeeds } from '@kv/harness/campaign';
import { seededRandom } from '@kv/member/testing';
import { afterAll, expect, test } from 'vitest';
import { z } from 'zod';
import { createTestCluster } from '../src/index.js';

const cluster = await createTestCluster();
const client = await cluster.client();
afterAll(() => cluster.close());

type Random = (bound: number) => number;
const pick = <T>(random: Random, all: readonly T[]): T => all[random(all.length)] as T;

interface Item {
  q: number;
  h?: string;
}
type Slots = Record<string, Item | undefined>;
interface Box {
  fields: Slots;
  list: Item[];
}
/** Each entry of `keys` and of `boxes` is the value of one key. */
interface World {
  keys: Slots;
  boxes: Record<string, Box>;
}

const ItemSchema = z.object({ q: z.number() });
const BoxSchema = z.object({ fields: z.record(z.string(), ItemSchema), list: z.array(ItemSchema) });
const kv = client.withCodec(json(z.union([ItemSchema, BoxSchema]) as StandardSchema<Item | Box>));
const [KEYS, BOXES] = [
  ['a', 'b', 'c'],
  ['x', 'y'],
];
const FREE = 'free';

function worldOf(random: Random, hides: boolean): World {
  let count = 0;
  const item = (): Item => ({
    q: random(2),
    ...(hides && random(3) > 0 && { h: `of ${count++}` }),
  });
  const slots = (): Slots => Object.fromEntries(KEYS.map((name) => [name, item()]));
  const box = (): Box => ({ fields: slots(), list: Array.from({ length: 1 + random(3) }, item) });
  return { keys: slots(), boxes: Object.fromEntries(BOXES.map((name) => [name, box()])) };
}

const groupsOf = ({ keys, boxes }: World): (Slots | Item[])[] => [
  keys,
  ...Object.values(boxes).flatMap(({ fields, list }) => [fields, list]),
];

/** How the function gives an object another number. The model uses `mutate`. */
const STYLES = {
  mutate: (item: Item, q: number): Item => Object.assign(item, { q }),
  spread: (item: Item, q: number): Item => ({ ...item, q }),
  clone: (item: Item, q: number): Item => Object.assign(structuredClone(item), { q }),
};
const STEPS = [
  'change',
  'add',
  'remove',
  'change and remove',
  'move',
  'move and change',
  'swap',
] as const;

/** Makes the same choices for the same seed, whatever the objects hide. */
function apply(
  world: World,
  step: (typeof STEPS)[number],
  seed: number,
  change: typeof STYLES.mutate,
): void {
  const random = seededRandom(seed);
  const groups = groupsOf(world);
  const [from, to] = [pick(random, groups), pick(random, groups)];
  const [name, other] = [pick(random, Object.keys(from)), pick(random, Object.keys(to))];
  const [source, target] = [from as Slots, to as Slots];
  const [item = { q: 0 }, second = { q: 0 }] = [source[name], target[other]];
  const remove = (): unknown =>
    Array.isArray(from) ? from.splice(Number(name), 1) : Reflect.deleteProperty(from, name);
  const add = (added: Item): unknown =>
    Array.isArray(to) ? to.splice(random(to.length + 1), 0, added) : (to[FREE] = added);
  if (step === 'change' || step === 'change and remove') {
    for (const group of [source, target])
      for (const [each, old] of Object.entries(group))
        if (old) group[each] = change(old, random(2));
    if (step === 'change and remove') remove();
  } else if (step === 'add') add({ q: random(2) });
  else if (step === 'remove') remove();
  else if (step === 'swap') {
    // Nothing could tell a swap of equal clones from no change at all.
    if (item.q === second.q) return;
    source[name] = change(second, second.q);
    target[other] = change(item, item.q);
  } else if (from !== to || !Array.isArray(from)) {
    remove();
    add(change(item, step === 'move' ? item.q : random(3)));
  }
}

const valuesOf = ({ keys, boxes }: World): Record<string, Item | Box | undefined> => ({
  ...keys,
  ...boxes,
});

/**
 * Whether the only object with a hidden field that has changed is the whole value of one key, which has kept that field. A clone that takes
 * the place of such a value looks like a rebuild of it, and by the second rule a rebuilt value keeps its own hidden fields.
 */
function isRebuildOfOneKey(
  before: Record<string, unknown>,
  after: Record<string, unknown>,
): boolean {
  const hiding = (value: unknown): string[] =>
    JSON.stringify(value, ['fields', 'list', ...KEYS, 'q', 'h']).match(/\{"q":\d,"h":[^}]*\}/g) ??
    [];
  const changed = [...KEYS, ...BOXES].filter(
    (name) => hiding(before[name]).join() !== hiding(after[name]).join(),
  );
  const [name = ''] = changed;
  return (
    changed.length === 1 &&
    KEYS.includes(name) &&
    (before[name] as Item).h === (after[name] as Item).h
  );
}

test('hidden fields stay with their objects, or the call is refused', async () => {
  const seeds = newSeeds(200, 1_100);
  let refused = 0;
  for (const seed of seeds) {
    const random = seededRandom(seed);
    const hides = random(8) > 0;
    const model = worldOf(random, hides);
    const before = structuredClone(valuesOf(model));
    const step = pick(random, STEPS);
    const [style, change] = pick(random, Object.entries(STYLES));
    const stepSeed = random(2 ** 30);
    const names = [...KEYS, ...BOXES, FREE];
    await client.kv.stm((stm) => {
      // The spelling differs from that of `JSON.stringify`, which must never cause a refusal.
      for (const [name, value] of Object.entries(before))
        stm.put(name, JSON.stringify(value).replaceAll('"q":1', '"q":1.0'));
      stm.delete(FREE);
      return Promise.resolve();
    });

    const run = kv.stm(
      async (stm) => {
        let world: World = { keys: {}, boxes: {} };
        for (const name of KEYS) world.keys[name] = (await stm.get(name)) as Item;
        for (const name of BOXES) world.boxes[name] = (await stm.get(name)) as Box;
        if (style === 'clone') world = structuredClone(world);
        apply(world, step, stepSeed, change);
        for (const name of seed % 2 === 0 ? names : names.toReversed()) {
          const value = valuesOf(world)[name];
          if (value === undefined) stm.delete(name);
          else stm.put(name, value);
        }
      },
      { prefetch: names },
    );
    const error = await run.then(
      () => undefined,
      (reason: unknown) => reason,
    );

    apply(model, step, stepSeed, STYLES.mutate);
    const context = `seed ${seed}: ${step} by ${style} in ${JSON.stringify(before)}: ${String(error)}`;
    const mayRefuse = hides && style === 'clone';
    expect(mayRefuse ? [undefined, 'codec'] : [undefined], context).toContain(
      error && (error as { code?: string }).code,
    );
    const { kvs } = await client.kv.get(allKeys);
    const stored = Object.fromEntries(kvs.map((pair) => [pair.keyText(), pair.json()]));
    const isSwapOfClones = error === undefined && step === 'swap' && style === 'clone';
    if (isSwapOfClones && isRebuildOfOneKey(before, stored)) continue;
    expect(stored, context).toEqual(error === undefined ? valuesOf(model) : before);
    if (error !== undefined) refused++;
  }
  expect(refused).toBeGreaterThan(seeds.length / 20);
  expect(refused).toBeLessThan(seeds.length / 4);
});
