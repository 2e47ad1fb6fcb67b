/** Goal: a listing equals the grouped keys that the user may read, and asks for no others. Method: random keys and grants against a model. */
import { ALL_KEYS, contains, covers, union, type Span } from '@kv/ctl/browser';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { listChildren, type Child, type CountingSource } from './listing.js';

function sourceOf(
  keys: readonly string[],
  grants: readonly Span[],
): CountingSource & { keysRead: number } {
  const readable = union(grants);
  return {
    readable,
    keysRead: 0,
    keys(span, limit) {
      expect(covers(readable, span)).toBe(true);
      const found = keys.filter((key) => contains([span], key));
      this.keysRead += Math.min(limit, found.length);
      return Promise.resolve({ keys: found.slice(0, limit), more: found.length > limit });
    },
    count: (span) =>
      Promise.resolve(keys.filter((key) => contains([span], key) && contains(grants, key)).length),
  };
}

it('lists what a model lists', async () => {
  const key = fc.string({
    unit: fc.constantFrom('a', 'b', '/', '/', '\xff', '0'),
    minLength: 1,
    maxLength: 5,
  });
  const grants = fc.oneof(
    fc.constant([ALL_KEYS]),
    fc.array(fc.record({ start: key, end: fc.option(key, { nil: undefined }) })),
  );
  const keys = fc.uniqueArray(key, { maxLength: 300, size: 'max' });
  await fc.assert(
    fc.property(
      keys,
      grants,
      fc.constantFrom('', '/', 'a/'),
      fc.integer({ min: 1, max: 12 }),
      async (stored, spans, prefix, wanted) => {
        const sorted = stored.toSorted();
        const model: Child[] = [];
        for (const each of sorted.filter((one) => one.startsWith(prefix) && contains(spans, one))) {
          const slash = each.indexOf('/', prefix.length);
          const path = slash < 0 ? each : each.slice(0, slash + 1);
          const earlier = model.at(-1)?.path === path ? model.pop()?.count : 0;
          model.push({ path, count: slash < 0 ? undefined : (earlier ?? 0) + 1 });
        }
        expect(await listChildren(sourceOf(sorted, spans), prefix, wanted)).toEqual({
          children: model.slice(0, wanted),
          more: model.length > wanted,
        });
      },
    ),
    { numRuns: 300 },
  );
});

it('jumps over the keys of a folder', async () => {
  const keys = ['a', 'b', 'c']
    .flatMap((folder) => Array.from({ length: 10_000 }, (_, at) => `${folder}/${at}`))
    .sort();
  const source = sourceOf(keys, [ALL_KEYS]);
  const { children } = await listChildren(source, '', 100);
  expect(children.map(({ count }) => count)).toEqual([10_000, 10_000, 10_000]);
  expect(source.keysRead).toBeLessThan(200);
});
