// Reading the heads of records (the parts without the value) ahead in a worker thread returns the same bytes as
// `scanHeads`, and opening a large store uses that thread.
import { expect, it } from 'vitest';
import { bytes, key, NO_LEASE, scratch } from '../../../test/scratch.js';
import { MvccStore } from '../../store.js';
import { SqliteBackend } from './sqlite-backend.js';

const { path } = scratch();

it('reads all heads in runs that are bounded, and can be ended early', async () => {
  const backend = await SqliteBackend.open(path());
  backend.begin();
  const heads = Array.from({ length: 50 }, (_, i) => `${i};`.padEnd(i % 7 === 0 ? 900 : 10, '.'));
  for (const [i, head] of heads.entries()) backend.appendRecord(2 * i + 1, bytes(head), bytes('t'));
  backend.commit();
  const runs: string[] = [];
  for await (const run of backend.headsAhead(3, 8, 1000)) runs.push(Buffer.from(run).toString());
  expect(runs.join('')).toBe(heads.slice(1).join(''));
  for (const run of runs) expect(run.length).toBeLessThanOrEqual(1000);
  for await (const run of backend.headsAhead(1, 8, 1000)) {
    expect(run.length).toBeGreaterThan(0);
    break;
  }
  await backend.close();
});

it('steps over the gaps that compactions leave, also into many records', async () => {
  const backend = await SqliteBackend.open(path());
  const sparse = Array.from({ length: 40 }, (_, i) => 2 ** i);
  const seqs = [...sparse, ...Array.from({ length: 100 }, (_, i) => 2 ** 40 + i)];
  backend.begin();
  for (const seq of seqs) backend.appendRecord(seq, bytes(`${seq};`), bytes('t'));
  backend.commit();
  const runs: number[][] = [];
  for await (const run of backend.headsAhead(1, 8, 1000)) {
    runs.push(Buffer.from(run).toString().slice(0, -1).split(';').map(Number));
  }
  expect(runs.flat()).toEqual(seqs);
  for (const run of runs) expect(run.length).toBeLessThanOrEqual(8);
  await backend.close();
});

it('is how a store with many records is opened', async () => {
  const file = path();
  const keys = 10_000;
  {
    await using store = await MvccStore.open(await SqliteBackend.open(file));
    const txn = store.begin();
    for (let i = 0; i < keys; i++) {
      txn.beginRequest();
      txn.put(key(`${i}`), bytes(''), NO_LEASE);
      txn.endRequest();
    }
    txn.end();
    await store.checkpoint();
  }
  const backend = await SqliteBackend.open(file);
  backend.scanHeads = () => {
    throw new Error('the other thread reads');
  };
  await using store = await MvccStore.open(backend, { limits: { readAheadRecordsMin: keys } });
  expect(store.counts.liveKeys).toBe(keys);
});
