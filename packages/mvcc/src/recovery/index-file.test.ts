/**
 * Goal: a store that opens with its index file is the same as one that reads every record, whatever happened to the store or the file.
 * Method: a seed interleaves saving with writes and compactions. After a simulated kill, and after damage or a mix-up of files, the store
 * is opened both ways, and both then go on with the same writes.
 */
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fixedThenNewSeeds, runSeed } from '@kv/harness/campaign';
import { expect, it, vi } from 'vitest';
import { applyMixed, describeStore } from '../../test/mixed-workload.js';
import { copyDatabase, key, NO_LEASE, request, scratch } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { MvccStore } from '../store.js';

const folder = scratch();
const { signal } = new AbortController();
const limits = { indexFileRecordsMin: 1, compactionRecordsMax: 20, commitBatchesMax: 3 };
const SEEDS = fixedThenNewSeeds(4, 5);

async function open(path: string, hasFile = true): Promise<MvccStore> {
  const indexFile = hasFile ? { indexFile: `${path}.index` } : {};
  return MvccStore.open(await SqliteBackend.open(path), { limits, verify: true, ...indexFile });
}

/** Opens copies of the store with and without this file, and returns why the file was not used. */
async function compareOpenings(path: string, file: string, seed: number) {
  const [first, second] = [folder.path(), folder.path()];
  copyDatabase(path, first);
  copyDatabase(path, second);
  if (existsSync(file)) copyFileSync(file, `${first}.index`);
  await using loaded = await open(first);
  await using rebuilt = await open(second, false);
  expect(loaded.takeRecoveredLeases()).toEqual(rebuilt.takeRecoveredLeases());
  for (const store of [loaded, rebuilt]) applyMixed(store, seed + 1, 15);
  expect(describeStore(loaded)).toEqual(describeStore(rebuilt));
  return loaded.indexFileProblem;
}

it(
  'opens the same store with the file as without it, after a kill at any point',
  async () => {
    const outcomes = new Set<string | undefined>();
    for (const seed of SEEDS) {
      const random = seededRandom(seed);
      const path = folder.path();
      await using store = await open(path);
      const work = (): void => {
        applyMixed(store, seed, 1 + random(6));
        for (let n = random(3); n > 0; n--) store.compactSlice();
      };
      applyMixed(store, seed, 100);
      for (let round = 0; round < 6; round++) {
        if (random(2) === 0) while (store.compactSlice() === 'more');
        const saving = store.saveIndexFile(signal);
        for (let n = random(6); n > 0; n--) {
          await nextTurn();
          work();
        }
        await saving;
        for (let n = random(3); n > 0; n--) work();
        if (random(2) === 0) await store.checkpoint();
        outcomes.add(await compareOpenings(path, `${path}.index`, seed));
      }
    }
    expect(outcomes).toContain(undefined);
    expect(outcomes).toContain('a compaction has run since it was written');
  },
  60_000 * SEEDS.length,
);

it('uses a file that was saved in the middle of a compaction', async () => {
  const path = folder.path();
  await using store = await open(path);
  applyMixed(store, 1, 300);
  expect([store.compactSlice(), store.compactSlice()]).toEqual(['more', 'more']);
  expect(await store.saveIndexFile(signal)).toBe(true);
  await store.checkpoint();
  expect(await compareOpenings(path, `${path}.index`, 1)).toBeUndefined();
});

it(
  'rebuilds the index if the file is damaged, cut short, missing or from another store',
  async () => {
    const [path, other, bad] = [folder.path(), folder.path(), folder.path()];
    for (const [n, each] of [path, other].entries()) {
      await using store = await open(each);
      const txn = store.begin();
      for (let i = 0; i < 50; i++)
        request(txn, () => txn.put(key(`k${i}`), Uint8Array.of(n), NO_LEASE));
      txn.end();
      await store.saveIndexFile(signal);
    }
    const good = readFileSync(`${path}.index`);
    const random = seededRandom(runSeed);
    expect(await compareOpenings(path, `${path}.index`, 1)).toBeUndefined();
    expect(await compareOpenings(path, bad, 1)).toBe('there is none');
    expect(await compareOpenings(path, `${other}.index`, 1)).toBe('it does not match the store');
    for (let n = 0; n < 3 * SEEDS.length; n++) {
      const bytes = Buffer.from(good);
      const at = random(bytes.length);
      bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << random(8)), at);
      writeFileSync(bad, n % 3 === 0 ? good.subarray(0, at) : bytes);
      expect(await compareOpenings(path, bad, 1), `byte ${at}`).toBeDefined();
    }
  },
  60_000 * SEEDS.length,
);

it('reads only newer records, and leaves a lost older record to the scrub', async () => {
  const path = folder.path();
  const backend = await SqliteBackend.open(path);
  const store = await MvccStore.open(backend, { limits, indexFile: `${path}.index` });
  const txn = store.begin();
  for (let i = 0; i < 5000; i++)
    request(txn, () => txn.put(key(`k${i}`), Uint8Array.of(1), NO_LEASE));
  txn.end();
  expect(store.needsIndexFile).toBe(true);
  await store.saveIndexFile(signal);
  expect(store.needsIndexFile).toBe(false);
  await store.checkpoint();
  backend.begin();
  backend.deleteRecords(7, 7);
  backend.commit();
  await store.close();

  const again = await SqliteBackend.open(path);
  const scans = vi.spyOn(again, 'scanHeads');
  const reopened = await MvccStore.open(again, { limits, indexFile: `${path}.index` });
  expect(reopened).toMatchObject({ hasLoadedIndexFile: true, needsIndexFile: false });
  expect(reopened.counts.liveKeys).toBe(5000);
  expect(scans.mock.calls.map(([from]) => from)).toEqual([5001]);
  expect(() => {
    for (const pass = reopened.scrub(); pass.step() === 'more';);
  }).toThrow(expect.objectContaining({ code: 'corrupt' }));
  await reopened.close();
  await expect(open(path, false)).rejects.toMatchObject({ code: 'corrupt' });
});

it('removes the file of a store that has become small', async () => {
  const path = folder.path();
  const indexFile = `${path}.index`;
  writeFileSync(indexFile, 'outdated');
  await using store = await MvccStore.open(await SqliteBackend.open(path), { indexFile });
  expect([store.hasLoadedIndexFile, store.needsIndexFile]).toEqual([false, true]);
  await store.saveIndexFile(signal);
  expect([existsSync(indexFile), store.needsIndexFile]).toEqual([false, false]);
});

it('keeps the earlier file and no draft if saving is cancelled', async () => {
  const path = folder.path();
  await using store = await open(path);
  applyMixed(store, 1, 20);
  await store.saveIndexFile(signal);
  const before = readFileSync(`${path}.index`);
  applyMixed(store, 1, 20);
  await expect(store.saveIndexFile(AbortSignal.abort(new Error('stop')))).rejects.toThrow('stop');
  expect(readFileSync(`${path}.index`)).toEqual(before);
  expect(readFileSync(`${path}.index-new`)).toHaveLength(0);
});

it('writes nothing on a nearly full disk, and says that the key index did not fit', async () => {
  const path = folder.path();
  const backend = await SqliteBackend.open(path, { freeBytes: () => Promise.resolve(1024 * 1024) });
  await using store = await MvccStore.open(backend, { limits, indexFile: `${path}.index` });
  applyMixed(store, 1, 20);
  await expect(store.saveIndexFile(signal)).rejects.toThrow(
    /no space left on device for the key index: it may take .* 1\.0 MB are free/,
  );
  expect([existsSync(`${path}.index`), existsSync(`${path}.index-new`)]).toEqual([false, false]);
});
