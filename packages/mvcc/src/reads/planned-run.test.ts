/**
 * Goal: a list that reads the store's file directly gives the right bytes on any thread, or none. Method: seeded stores are listed by plans
 * while their files change, and after the files have been damaged or exchanged.
 */
import { closeSync, openSync, readSync, statSync, writeSync } from 'node:fs';
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import Database from 'better-sqlite3';
import { expect, it, vi } from 'vitest';
import { applyMixed, switchCompression } from '../../test/mixed-workload.js';
import { key, NO_LEASE, pairsOf, request, rev, scratch, viewOf } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import { WorkMeter } from '../api/work-meter.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { MvccStore } from '../store.js';
import { runOfPairs, type PairRun } from './pair-run.js';
import { RangeReader } from './range-reader.js';
import { planResponse, responsePlanReader } from './response-plan.js';

const folder = scratch();
/** A list would otherwise copy these records from the cache of recent writes, and not read the file. */
const NO_CACHES = { limits: { recordCacheBytesMax: 64 } };
const EVERYTHING = {
  range: { type: 'all' },
  limit: 0,
  sortTarget: 'key',
  sortOrder: 'none',
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
} as const;

function runsOf(store: MvccStore, revision: number = store.revision): PairRun[] {
  const memory = { reserve: () => true, keep: () => false, drop: () => undefined };
  const reader = new RangeReader(store.fixView(rev(revision)), EVERYTHING, memory);
  const runs: PairRun[] = [];
  while (!reader.done) runs.push(reader.planRun(new WorkMeter(), Infinity));
  return runs;
}

const sizeOf = (runs: readonly PairRun[]): number =>
  runs.reduce((bytes, run) => bytes + run.fieldBytes, 0);

function writtenHere(runs: readonly PairRun[]): Buffer {
  const bytes = Buffer.alloc(sizeOf(runs));
  expect(runs.reduce((at, run) => run.write(bytes, at, 2), 0)).toBe(bytes.length);
  return bytes;
}

/** Returns undefined if the other thread declines. */
function writtenElsewhere(runs: readonly PairRun[], read = responsePlanReader()) {
  const plan = planResponse(runs.map((run) => ({ field: 2, run })));
  const bytes = Buffer.alloc(sizeOf(runs));
  return plan !== undefined && read(plan, bytes) ? bytes : undefined;
}

const pairsAt = (store: MvccStore, revision: number = store.revision): Buffer =>
  writtenHere([runOfPairs(pairsOf(viewOf(store.read(rev(revision)))))]);

async function storeWith(path: string, ...puts: (readonly [string, Uint8Array])[]) {
  const backend = await SqliteBackend.open(path);
  const store = await MvccStore.open(backend, NO_CACHES);
  const txn = store.begin();
  for (const [name, value] of puts) request(txn, () => txn.put(key(name), value, NO_LEASE));
  txn.end();
  await store.checkpoint();
  return { store, backend };
}

it.each([512, 4096, 8192, 65_536])(
  'reads every record from the file after a checkpoint (pages of %d bytes)',
  async (pageBytes) => {
    const backend = await SqliteBackend.open(folder.path(), { pageBytes });
    await using store = await MvccStore.open(backend, NO_CACHES);
    const read = responsePlanReader();
    const queries = vi.spyOn(backend, 'readStoredRecords');
    for (const compression of ['off', 'plain', 'dictionary'] as const) {
      await switchCompression(store, compression);
      // Compactions leave free pages, over which later records are scattered.
      applyMixed(store, pageBytes, 250);
      while (store.compactSlice() === 'more');
      await store.checkpoint();
      const expected = pairsAt(store);
      queries.mockClear();
      expect(writtenHere(runsOf(store)).equals(expected)).toBe(true);
      expect(writtenElsewhere(runsOf(store), read)?.equals(expected)).toBe(true);
      expect(queries).not.toHaveBeenCalled();
    }
  },
);

it('does not look in the file for records that were written since its checkpoint', async () => {
  const puts = ['a', 'b', 'c'].map((name) => [name, Buffer.from(name)] as const);
  await using store = (await storeWith(folder.path(), ...puts)).store;
  const txn = store.begin();
  request(txn, () => txn.put(key('b'), Buffer.from('new'), NO_LEASE));
  txn.end();
  expect(writtenElsewhere(runsOf(store))).toEqual(pairsAt(store));
  expect(writtenElsewhere(runsOf(store, 4))).toEqual(pairsAt(store, 4));
});

it.each(fixedThenNewSeeds(1, 3))(
  'a plan stays right while writes, compactions and defragmentations move its pages (seed %d)',
  async (seed) => {
    const random = seededRandom(seed);
    const backend = await SqliteBackend.open(folder.path(), { threadBytesMin: 0 });
    await using store = await MvccStore.open(backend, NO_CACHES);
    await switchCompression(store, 'plain');
    const read = responsePlanReader();
    let sent = 0;
    applyMixed(store, seed, 200);
    for (let round = 0; round < 12; round++) {
      await store.checkpoint();
      applyMixed(store, seed, random(8));
      const pin = store.fixView().pin();
      const [runs, expected] = [runsOf(store), pairsAt(store)];
      applyMixed(store, seed, random(60));
      while (store.compactSlice() === 'more');
      const moving = { isDone: false };
      const moved = random(2) === 0 ? store.defragment() : store.checkpoint();
      const ended = moved.finally(() => (moving.isDone = true));
      do {
        await new Promise(setImmediate);
        const elsewhere = writtenElsewhere(runs, read);
        if (elsewhere !== undefined) sent++;
        expect((elsewhere ?? expected).equals(expected)).toBe(true);
        expect(writtenHere(runs).equals(expected)).toBe(true);
      } while (!moving.isDone);
      await ended;
      pin.release();
      while (store.compactSlice() === 'more');
    }
    expect(sent).toBeGreaterThan(0);
  },
  120_000,
);

it.each(fixedThenNewSeeds(1, 3))(
  'no damage to the file changes a byte of a list (seed %d)',
  async (seed) => {
    const random = seededRandom(seed);
    const path = folder.path();
    await using store = await MvccStore.open(
      await SqliteBackend.open(path, { pageBytes: 512 }),
      NO_CACHES,
    );
    await switchCompression(store, 'plain');
    applyMixed(store, seed, 25);
    await store.checkpoint();
    const [runs, expected] = [runsOf(store), pairsAt(store)];
    const file = openSync(path, 'r+');
    let declined = 0;
    for (let n = 0; n < 600; n++) {
      // Half of the damage hits the headers and pointers at the start of a page.
      const at = 512 * random(statSync(path).size / 512) + random(n % 2 === 0 ? 16 : 508);
      const intact = Buffer.alloc(4);
      readSync(file, intact, 0, 4, at);
      const damage = Uint8Array.from({ length: 1 + random(4) }, () => random(256));
      writeSync(file, damage, 0, damage.length, at);
      const elsewhere = writtenElsewhere(runs);
      if (elsewhere === undefined) declined++;
      else expect(elsewhere.equals(expected)).toBe(true);
      writeSync(file, intact, 0, 4, at);
    }
    closeSync(file);
    expect(declined).toBeGreaterThan(20);
  },
);

it.each([
  ["tail = x'', head = x'00'", 'the record is cut short'],
  [
    "tail = CAST(replace(tail, 'long', 'LONG') AS BLOB)",
    'the checksum of the value does not match',
  ],
  ['tail = substr(tail, 1, 5)', 'the value is cut short'],
  ['head = (SELECT head FROM record WHERE seq = 1)', 'record 1 is in its place'],
  ['seq = 9', 'the record is missing'],
])('the store reports a record with %s, which another thread declines', async (damage, problem) => {
  const path = folder.path();
  const value = Buffer.from('a value that is long enough');
  // Even the smallest cache has the newest record, so the damaged one must not be the last.
  const { store, backend } = await storeWith(path, ['a', value], ['b', value], ['c', value]);
  await using _ = store;
  const database = new Database(path);
  database.exec(`UPDATE record SET ${damage} WHERE seq = 2; PRAGMA wal_checkpoint`);
  // This ends the read transaction of the store.
  backend.reclaim(1);
  expect(writtenElsewhere(runsOf(store))).toBeUndefined();
  expect(() => writtenHere(runsOf(store))).toThrow(
    expect.objectContaining({
      code: 'corrupt',
      message: expect.stringMatching(`record 2: ${problem}`) as string,
    }) as Error,
  );
  database.close();
});

it.each([
  ['key', [['first'], ['key-b']]],
  ['revision', [['first', 'key-a']]],
])('declines an intact record of another %s, and a closed file', async (_, requests) => {
  const otherPath = folder.path();
  const value = Uint8Array.of(1);
  const other = await storeWith(otherPath);
  const txn = other.store.begin();
  for (const names of requests)
    request(txn, ...names.map((name) => () => txn.put(key(name), value, NO_LEASE)));
  txn.end();
  await other.store.close();
  const { store, backend } = await storeWith(folder.path(), ['first', value], ['key-a', value]);
  await using _store = store;
  const filed = backend.filedRecords();
  expect(writtenElsewhere(runsOf(store))).toEqual(pairsAt(store));
  const descriptor = openSync(otherPath, 'r');
  vi.spyOn(backend, 'filedRecords').mockReturnValue(
    filed && { ...filed, file: { ...filed.file, descriptor } },
  );
  const runs = runsOf(store);
  expect(writtenElsewhere(runs)).toBeUndefined();
  expect(writtenHere(runs)).toEqual(pairsAt(store));
  closeSync(descriptor);
  expect(writtenElsewhere(runs)).toBeUndefined();
  expect(writtenHere(runs)).toEqual(pairsAt(store));
});
