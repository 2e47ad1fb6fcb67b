/**
 * Goal: a calm store that keeps its writer thread needs no second thread, and a checkpoint leaves a complete database file whichever thread
 * runs it. Method: record the requests to storage workers, and compare copies of the files with a store in memory.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { runSeed } from '@kv/harness/campaign';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { applyMixed, describeStore, switchCompression } from '../../../test/mixed-workload.js';
import { bytes, copyDatabase, key, NO_LEASE, request, scratch } from '../../../test/scratch.js';
import { seededRandom } from '../../../test/seeded-random.js';
import { MvccStore } from '../../store.js';
import { MemoryBackend } from '../../testing/memory-backend.js';
import { SqliteBackend } from './sqlite-backend.js';
import { WorkerHost } from './worker-host.js';
import { WriteLoad } from './write-load.js';

const { path } = scratch();

afterEach(() => {
  vi.restoreAllMocks();
});

async function openWithWriter(options = {}) {
  // The rules depend on the clock, and `write-load.test.ts` covers them.
  const isBusy = vi.spyOn(WriteLoad.prototype, 'committed').mockReturnValue(false);
  const isCalm = vi.spyOn(WriteLoad.prototype, 'isCalm').mockReturnValue(true);
  const asks = vi.spyOn(WorkerHost.prototype, 'ask');
  const backend = await SqliteBackend.open(path(), options);
  onTestFinished(() => backend.close());
  await backend.writeInThread();
  const setBusy = (busy: boolean): void => {
    isBusy.mockReturnValue(busy);
    isCalm.mockReturnValue(!busy);
  };
  let seq = 0;
  /** Writes a record, trims the memory, runs a checkpoint, and returns what storage workers were asked meanwhile. */
  const requestsFor = async (size: number): Promise<string[]> => {
    asks.mockClear();
    backend.begin();
    backend.appendRecord(++seq, bytes('head'), new Uint8Array(size));
    backend.commit();
    backend.trimMemory();
    await backend.checkpoint();
    expect(backend.size().logBytes).toBe(0);
    return asks.mock.calls.map(([request]) => request.type);
  };
  return { backend, setBusy, requestsFor };
}

it('has a thread for checkpoints only while it is busy', async () => {
  const { setBusy, requestsFor } = await openWithWriter();
  for (let round = 0; round < 2; round++) {
    expect(await requestsFor(100)).toEqual([]);
    setBusy(true);
    expect(await requestsFor(100)).toEqual(['checkpoint']);
    expect(await requestsFor(100)).toEqual(['checkpoint']);
    setBusy(false);
    expect(await requestsFor(100)).toEqual(['close']);
  }
});

it('keeps a large checkpoint off the writer thread even while it is calm', async () => {
  const { requestsFor } = await openWithWriter();
  expect(await requestsFor(5_000_000)).toEqual(['checkpoint']);
  expect(await requestsFor(100)).toEqual(['close']);
});

it(`loses nothing when the load changes during checkpoints (KV_SEED=${runSeed})`, async () => {
  const random = seededRandom(runSeed);
  // The short WAL makes some checkpoints pause the writes.
  const { backend, setBusy } = await openWithWriter({ logBytesMax: 100_000 });
  await using model = await MvccStore.open(new MemoryBackend());
  await using store = await MvccStore.open(backend, { limits: { commitBatchesMax: 2 } });
  await switchCompression(store, 'dictionary');
  for (let round = 0; round < 25; round++) {
    const checkpoints = [];
    for (let batch = 0; batch < 5; batch++) {
      await store.gate();
      setBusy(random(4) === 0);
      const count = 1 + random(4);
      for (const each of [store, model]) applyMixed(each, 1, count);
      if (random(2) === 0) checkpoints.push(store.checkpoint());
      if (random(2) === 0) await checkpoints.at(-2);
      if (random(2) === 0) store.trimCaches();
    }
    await Promise.all([...checkpoints, store.checkpoint()]);
    // A crash leaves all files, and an operator copies the database without its WAL.
    const copy = path();
    if (random(2) === 0) copyDatabase(backend.name, copy);
    else writeFileSync(copy, readFileSync(backend.name));
    await using survivor = await MvccStore.open(await SqliteBackend.open(copy), { verify: true });
    expect(describeStore(survivor)).toEqual(describeStore(model));
  }
}, 60_000);

it('shows the room that a compaction has made without any further write', async () => {
  const { backend } = await openWithWriter();
  await using store = await MvccStore.open(backend);
  const writes = store.begin();
  for (let i = 0; i < 50; i++)
    request(writes, () => writes.put(key('k'), new Uint8Array(20_000), NO_LEASE));
  writes.end();
  await store.checkpoint();
  expect(store.size().inUseBytes).toBeGreaterThan(1_000_000);

  const compaction = store.begin();
  compaction.compact(store.revision);
  compaction.end();
  while (store.compactSlice() === 'more');
  await expect.poll(() => store.size().inUseBytes, { timeout: 10_000 }).toBeLessThan(200_000);
}, 30_000);
