/**
 * Goal: the caches and the writer thread go when the load is over, and trimming at any moment changes no content. Method: the threads that a
 * backend starts and stops are recorded, and a seeded workload is compared with a store in memory.
 */
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { applyMixed, describeStore, switchCompression } from '../test/mixed-workload.js';
import { key, NO_LEASE, request, scratch } from '../test/scratch.js';
import { seededRandom } from '../test/seeded-random.js';
import { SqliteBackend } from './backend/sqlite/sqlite-backend.js';
import { WriteLoad } from './backend/sqlite/write-load.js';
import { WriterHost } from './backend/sqlite/writer-host.js';
import { MvccStore } from './store.js';
import { MemoryBackend } from './testing/memory-backend.js';

const folder = scratch();
afterEach(() => {
  vi.restoreAllMocks();
});

it('keeps a record cached for as long as it is written or read in every period', async () => {
  const backend = new MemoryBackend();
  await using store = await MvccStore.open(backend);
  const txn = store.begin();
  request(txn, () => txn.put(key('k'), Uint8Array.of(1), NO_LEASE));
  txn.end();
  const reads = vi.spyOn(backend, 'readRecord');
  const readsAfter = (trims: number): number => {
    for (let n = 0; n < trims; n++) store.trimCaches();
    expect(store.readNewest().get(key('k'))?.version).toBe(1);
    return reads.mock.calls.length;
  };
  expect([1, 1, 1, 2, 1].map(readsAfter)).toEqual([0, 0, 0, 1, 1]);
});

it('stops the writer thread of a calm store, starts another under load, and loses nothing', async () => {
  // The rules depend on the clock, and `write-load.test.ts` covers them.
  const isBusy = vi.spyOn(WriteLoad.prototype, 'committed');
  const isCalm = vi.spyOn(WriteLoad.prototype, 'isCalm');
  const begins = vi.spyOn(WriterHost.prototype, 'begin');
  const closes = vi.spyOn(WriterHost.prototype, 'close');
  const random = seededRandom(1);
  const path = folder.path();
  const model = await MvccStore.open(new MemoryBackend());
  const limits = { commitBatchesMax: 3 };
  const store = await MvccStore.open(await SqliteBackend.open(path), { limits });
  const work = (): void => {
    for (let batch = 0; batch < 7; batch++) {
      const count = 1 + random(4);
      for (const each of [store, model]) applyMixed(each, 1, count);
      if (random(2) === 0) store.trimCaches();
    }
  };
  await switchCompression(store, 'dictionary');
  for (let round = 1; round <= 3; round++) {
    isBusy.mockReturnValue(true);
    isCalm.mockReturnValue(false);
    work();
    await (begins.mock.contexts.at(-1) as WriterHost).started;
    work();
    expect(closes).toHaveBeenCalledTimes(round - 1);

    isBusy.mockReturnValue(false);
    isCalm.mockReturnValue(true);
    work();
    await store.checkpoint();
    store.trimCaches();
    expect(closes).toHaveBeenCalledTimes(round);
    work();
    expect(describeStore(store)).toEqual(describeStore(model));
  }
  await store.checkpoint();
  await store.close();
  await using reopened = await MvccStore.open(await SqliteBackend.open(path), { verify: true });
  expect(describeStore(reopened)).toEqual(describeStore(model));
});

it('keeps the writer thread if the load returns before the thread could stop', async () => {
  vi.spyOn(WriteLoad.prototype, 'committed').mockReturnValue(true);
  vi.spyOn(WriteLoad.prototype, 'isCalm').mockReturnValue(true);
  const begins = vi.spyOn(WriterHost.prototype, 'begin');
  const closes = vi.spyOn(WriterHost.prototype, 'close');
  const backend = await SqliteBackend.open(folder.path(), { threadBytesMin: 0 });
  onTestFinished(() => backend.close());
  backend.begin();
  backend.rollback();
  await (begins.mock.contexts.at(-1) as WriterHost).started;

  // The store is found calm, but the open transaction keeps the thread from stopping. Its commit then finds the store busy.
  backend.begin();
  backend.appendRecord(1, Uint8Array.of(1), Uint8Array.of(2));
  backend.trimMemory();
  backend.commit();
  await backend.checkpoint();
  backend.begin();
  backend.rollback();
  expect(closes).not.toHaveBeenCalled();
});

it('reuses the shared memory of a transaction that never reaches the writer thread', async () => {
  const path = folder.path();
  await using _store = await MvccStore.open(await SqliteBackend.open(path));
  const writer = new WriterHost(path, []);
  await writer.started;
  const blocks = [1, 2, 3].flatMap((seq) => {
    const changes = writer.begin();
    changes?.appendRecord(seq, Uint8Array.of(1), Uint8Array.of(2));
    writer.rollback();
    return changes?.blocks ?? [];
  });
  await writer.close();
  expect([blocks.length, new Set(blocks).size]).toEqual([3, 1]);
});
