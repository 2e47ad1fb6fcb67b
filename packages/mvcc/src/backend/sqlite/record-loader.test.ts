/**
 * A bulk load produces a valid SQLite database. SQLite's integrity check verifies every page and pointer, the records
 * equal those written by INSERT, and deletions, vacuum and further inserts work afterwards.
 */
import { scaled } from '@kv/harness/campaign';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { scratch } from '../../../test/scratch.js';
import { PointerMap } from './pages/pointer-map.js';
import { SqliteBackend } from './sqlite-backend.js';

const { path } = scratch();
const headBytes = 20;

/** Returns contents for a record in which each byte depends on the sequence number and on its own offset. */
function contentOf(seq: number, size: number): Uint8Array {
  return new Uint8Array(headBytes + size).map((_, i) => seq * 31 + i * 7);
}

const open = (file: string, pageBytes: number): Promise<SqliteBackend> =>
  SqliteBackend.open(file, { pageBytes, isDraft: true, locked: false });

async function load(backend: SqliteBackend, sizes: readonly number[]): Promise<void> {
  const loader = backend.loadRecords();
  if (loader === undefined) throw new Error('a draft loads records');
  for (const [i, size] of sizes.entries()) {
    const seq = 3 * i + 1;
    const at = loader.place(seq, headBytes, size);
    loader.bytes.set(contentOf(seq, size), at);
    await loader.gate();
  }
  await loader.finish();
  await loader.close();
}

function insert(backend: SqliteBackend, seq: number, size: number): void {
  const content = contentOf(seq, size);
  backend.appendRecord(seq, content.subarray(0, headBytes), content.subarray(headBytes));
}

const everything = (backend: SqliteBackend): Uint8Array =>
  backend.scanRecords(0, 1_000_000, Infinity);

async function expectSound(pageBytes: number, sizes: readonly number[]): Promise<void> {
  const file = path();
  const loaded = await open(file, pageBytes);
  await load(loaded, sizes);
  expect(loaded.verify()).toEqual([]);
  const written = everything(loaded);
  expect(
    Buffer.compare(written, Buffer.concat(sizes.map((size, i) => contentOf(3 * i + 1, size)))),
  ).toBe(0);
  await loaded.checkpoint();
  await loaded.close();

  const store = await SqliteBackend.open(file);
  const last = 3 * sizes.length;
  store.begin();
  store.deleteRecords(Math.floor(last / 4), Math.floor(last / 2));
  store.commit();
  while (store.reclaim(64) === 'more');
  expect(store.verify()).toEqual([]);
  store.begin();
  for (let seq = last + 1; seq < last + 40; seq++) insert(store, seq, sizes[seq % 7] ?? 300);
  store.commit();
  expect(store.verify()).toEqual([]);
  const kept = sizes.flatMap((size, i) => {
    const seq = 3 * i + 1;
    return seq >= Math.floor(last / 4) && seq <= Math.floor(last / 2) ? [] : contentOf(seq, size);
  });
  const found = everything(store);
  const start = Buffer.concat(kept);
  expect(Buffer.compare(found.subarray(0, start.length), start)).toBe(0);
  await store.close();
}

it.each([512, 4096, 65_536])(
  'pages of %i bytes hold no record, one, and a large one',
  async (pageBytes) => {
    await expectSound(pageBytes, []);
    await expectSound(pageBytes, [0]);
    await expectSound(pageBytes, [5 * pageBytes]);
  },
);

it('sizes around what fits into a leaf, and into the pages behind it, are all sound', async () => {
  const sizeIn = (pageBytes: number): fc.Arbitrary<number> =>
    fc.oneof(
      fc.nat(100),
      fc
        .tuple(fc.nat(3), fc.integer({ min: -70, max: 10 }))
        .map(([pages, rest]) => Math.max(0, pageBytes + pages * (pageBytes - 4) + rest)),
    );
  await fc.assert(
    fc.property(
      fc
        .constantFrom(512, 1024, 4096)
        .chain((pageBytes) =>
          fc.tuple(fc.constant(pageBytes), fc.array(sizeIn(pageBytes), { maxLength: 200 })),
        ),
      ([pageBytes, sizes]) => expectSound(pageBytes, sizes),
    ),
    { numRuns: scaled(10, 25) },
  );
});

it('a tree of four levels is sound', async () => {
  await expectSound(
    512,
    Array.from({ length: 9000 }, (_, i) => 380 + (i % 5)),
  );
});

it('the pages that SQLite keeps for itself stay free', () => {
  const reserved = (pageBytes: number, from: number, to: number): number[] => {
    const map = new PointerMap(pageBytes, () => new Uint8Array(pageBytes));
    return Array.from({ length: to - from }, (_, i) => from + i).filter((page) =>
      map.isReserved(page),
    );
  };
  expect(reserved(4096, 2, 1700)).toEqual([2, 822, 1642]);
  // The page at offset 1 GiB is reserved for SQLite's locks.
  expect(reserved(4096, 262_100, 262_200)).toEqual([262_145]);
});

it('a database may not grow past its bound', async () => {
  const backend = await SqliteBackend.open(path(), {
    isDraft: true,
    locked: false,
    databaseBytesMax: 3_000_000,
  });
  const sizes = new Array<number>(100).fill(40_000);
  await expect(load(backend, sizes)).rejects.toMatchObject({ code: 'disk-full' });
  await backend.close();
});
