/**
 * Goal: the scrub finds damage in an open store, in bounded slices, and never reports an intact one. Method: a seed interleaves its slices
 * with writes and compactions, or chooses the damage. The contract suite of backends repeats this on each storage engine.
 * Promise: checked
 */
import { expect, it, vi } from 'vitest';
import { seededRandom } from '../../test/seeded-random.js';
import type { Key, LeaseId } from '../model.js';
import type { ScrubPass } from './scrub.js';
import { MvccStore } from '../store.js';
import { damageKinds, damageStore, fillStore } from '../testing/damage.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { applyEntries } from '../testing/workload.js';

function finish(pass: ScrubPass): void {
  while (pass.step() === 'more');
}

/** A start and every copy of the store find these, and nothing reads a lost row in between. */
const UNSEEN = ['a lost row', 'a lost revision time'];

it.each(damageKinds.filter((kind) => !UNSEEN.includes(kind)))('finds %s', async (kind) => {
  for (let seed = 1; seed <= 5; seed++) {
    const backend = new MemoryBackend();
    const store = await MvccStore.open(backend);
    fillStore(store);
    await store.checkpoint();
    finish(store.scrub());
    damageStore(backend, kind, seededRandom(seed));
    expect(() => {
      finish(store.scrub());
    }, `seed ${seed}`).toThrow(expect.objectContaining({ code: 'corrupt' }));
  }
});

// SQLite stores a type with each value, so one flipped bit can turn a blob into NULL or a number.
it.each(['key', 'value'])('finds a row whose %s is no longer a blob', async (column) => {
  const backend = new MemoryBackend();
  const store = await MvccStore.open(backend);
  fillStore(store);
  const scanRows = backend.scanRows.bind(backend);
  vi.spyOn(backend, 'scanRows').mockImplementation((...query) =>
    scanRows(...query).map((row) => ({ ...row, [column]: null })),
  );
  expect(() => {
    finish(store.scrub());
  }).toThrow(expect.objectContaining({ code: 'corrupt' }));
});

it('finds nothing in a store that is written and compacted between its slices', async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const random = seededRandom(seed);
    const limits = { compactionRecordsMax: 1 + random(900) };
    const store = await MvccStore.open(new MemoryBackend(), { limits });
    let index = 1500;
    applyEntries(store, 0, index);
    for (let pass = store.scrub(), passes = 0; passes < 3;) {
      if (random(2) === 0) applyEntries(store, index, (index += 1 + random(300)));
      for (let n = random(3); n > 0; n--) store.compactSlice();
      if (pass.step() === 'more') continue;
      passes++;
      pass = store.scrub();
    }
    expect(store.work.removedRecords).toBeGreaterThan(0);
  }
});

it('reads a bounded number of bytes in a slice, ends although writes go on, and waits for a paused request', async () => {
  const backend = new MemoryBackend();
  const store = await MvccStore.open(backend);
  const begin = (key: string): ReturnType<MvccStore['begin']> => {
    const txn = store.begin();
    txn.beginRequest();
    txn.put(key as Key, new Uint8Array(100_000), 0n as LeaseId);
    return txn;
  };
  const write = (key: string, txn = begin(key)): void => {
    txn.endRequest();
    txn.end();
  };
  for (let n = 0; n < 20; n++) write(`k${n}`);
  const pass = store.scrub();
  const reads = vi.spyOn(backend, 'readRecords');
  const paused = begin('paused');
  paused.pause();
  expect([pass.step(), reads.mock.calls.length]).toEqual(['more', 0]);
  paused.resume();
  write('paused', paused);
  while (pass.step() === 'more') for (let n = 0; n < 3; n++) write('later');
  expect(pass.records).toBe(21);
  expect(Math.max(...reads.mock.calls.map(([seqs]) => seqs.length))).toBe(2);
});

it('does not hold a compaction back', async () => {
  const store = await MvccStore.open(new MemoryBackend());
  applyEntries(store, 0, 1000);
  const pass = store.scrub();
  expect(pass.step()).toBe('more');
  const txn = store.begin();
  txn.compact(store.revision);
  txn.end();
  while (store.compactSlice() === 'more');
  expect(store.finishedCompactRevision).toBe(store.revision);
  finish(pass);
});

it('ends although rows are added faster than it reads them, and each slice meets a paused request', async () => {
  const store = await MvccStore.open(new MemoryBackend());
  const pass = store.scrub();
  let rows = 0;
  for (let progress = 'more'; progress === 'more';) {
    expect(rows).toBeLessThan(5000);
    const txn = store.begin();
    for (let n = 0; n < 100; n++) {
      txn.bucket('lease').put(Buffer.from(String(rows++).padStart(8, '0')), Uint8Array.of(1));
    }
    txn.beginRequest();
    txn.pause();
    const slice = store.scrubSlice(pass);
    txn.resume();
    txn.endRequest();
    txn.end();
    progress = await slice;
  }
});
