/** Goal: a listing equals the grouped keys that the user may read, and asks for no others. Method: random keys and grants against a model. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { listTree, type KeySource, type TreeEntry } from './key-tree.js';
import { ALL_KEYS, contains, covers, union, type Span } from '@kv/wire/spans';

function sourceOf(
  keys: readonly string[],
  grants: readonly Span[],
): KeySource & { requestCount: number } {
  const sorted = keys.toSorted();
  return {
    readable: union(grants),
    requestCount: 0,
    keys(span, limit) {
      if (!covers(this.readable, span)) throw new Error('permission denied');
      this.requestCount++;
      const found = sorted.filter((key) => contains([span], key));
      return Promise.resolve({ keys: found.slice(0, limit), more: found.length > limit });
    },
  };
}

async function listed(...args: Parameters<typeof listTree>): Promise<TreeEntry[]> {
  const entries: TreeEntry[] = [];
  for await (const entry of listTree(...args)) entries.push({ ...entry });
  return entries;
}

function model(keys: readonly string[], prefix: string, depthMax: number, depth = 1): TreeEntry[] {
  if (depth > depthMax) return [];
  const names = keys
    .filter((key) => key.startsWith(prefix))
    .map((key) => key.slice(prefix.length).replace(/\/.*/s, '/'));
  return [...new Set(names)].sort().flatMap((name): TreeEntry[] => {
    const path = prefix + name;
    if (!name.endsWith('/')) return [{ type: 'key', path, depth }];
    return [{ type: 'folder', path, depth }, ...model(keys, path, depthMax, depth + 1)];
  });
}

test('lists what a model lists', async () => {
  // `.` and `0` are the bytes on either side of the slash.
  const unit = fc.constantFrom('a', '/', '/', '.', '0', '\0', '\xff');
  const key = fc.string({ unit, minLength: 1, maxLength: 5 });
  const cases = fc.record({
    keys: fc.uniqueArray(key, { maxLength: 150, size: 'max' }),
    grants: fc.oneof(
      fc.constant([ALL_KEYS]),
      fc.array(fc.record({ start: key, end: fc.option(key, { nil: undefined }) })),
    ),
    prefix: fc.string({ unit, maxLength: 2 }),
    depth: fc.constantFrom(1, 2, 3, Infinity),
    pageKeys: fc.integer({ min: 1, max: 8 }),
  });
  await fc.assert(
    fc.property(cases, async ({ keys, grants, prefix, ...options }) => {
      const visible = keys.filter((each) => contains(grants, each));
      const entries = await listed(sourceOf(keys, grants), prefix, options);
      expect(entries).toMatchObject(model(visible, prefix, options.depth));
      for (const { path, count } of entries) {
        if (count !== undefined)
          expect(visible.filter((each) => each.startsWith(path))).toHaveLength(count);
      }
    }),
    { numRuns: 300 },
  );
});

test.each([
  { folderCount: 4, requestsMax: 5 },
  { folderCount: 2000, requestsMax: 7 },
])(
  '20,000 keys in $folderCount folders take few requests',
  async ({ folderCount, requestsMax }) => {
    const source = sourceOf(
      Array.from({ length: 20_000 }, (_, at) => `${at % folderCount}/${at}`),
      [ALL_KEYS],
    );
    expect(await listed(source, '')).toHaveLength(folderCount);
    expect(source.requestCount).toBeLessThanOrEqual(requestsMax);
  },
);
