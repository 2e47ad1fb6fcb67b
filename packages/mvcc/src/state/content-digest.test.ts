/**
 * Goal: stores that have applied the same entries have the same summary, however they got there, and stores that differ do not. Method: a
 * seed chooses the batches, the pace of compactions, crashes and rebuilds of one store, which is compared with an undisturbed one.
 */
import { expect, it } from 'vitest';
import { bytes } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import type { WriteTxn } from '../api/api.js';
import { buildStore } from '../copies/build-store.js';
import type { Key, LeaseId } from '../model.js';
import { StoreContents } from './store-contents.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { applyEntries } from '../testing/workload.js';

const ENTRIES = 400;

/** Builds a new store from the contents of another, as a restore or a takeover does. The records get other sequence numbers. */
async function rebuilt(source: MemoryBackend): Promise<MemoryBackend> {
  const contents = new StoreContents(source);
  const target = new MemoryBackend();
  await buildStore(target, {
    format: 1,
    rows: Array.from(contents.rows('lease'), (row) => ['lease', row] as const),
    records: contents.records(),
    position: () => contents.position,
  });
  return target;
}

it('is the same at each index, whatever the batches, compactions, crashes and rebuilds were', async () => {
  const reference = await MvccStore.open(new MemoryBackend());
  const expected = [reference.summarize()];
  for (let index = 0; index < ENTRIES; index++) {
    applyEntries(reference, index, index + 1);
    while (reference.compactSlice() === 'more');
    expected.push(reference.summarize());
  }
  const outcomes = { compared: 0, withheld: 0 };
  for (let seed = 1; seed <= 10; seed++) {
    const random = seededRandom(seed);
    const options = { limits: { compactionRecordsMax: 5 + random(60), commitBatchesMax: 2 } };
    let backend = new MemoryBackend();
    let store = await MvccStore.open(backend, options);
    for (let index = 0; index < ENTRIES; index = store.consistentIndex.index) {
      applyEntries(store, index, Math.min(ENTRIES, index + 1 + random(8)));
      for (let n = random(4); n > 0; n--) store.compactSlice();
      const dice = random(12);
      if (dice === 0) await store.checkpoint();
      if (dice < 2) {
        backend = dice === 0 ? await rebuilt(backend) : backend.crash(random(50));
        store = await MvccStore.open(backend, options);
      }
      const summary = store.summarize();
      outcomes[summary === undefined ? 'withheld' : 'compared']++;
      if (summary !== undefined) expect(summary, `seed ${seed}`).toEqual(expected[summary.index]);
    }
  }
  expect(Math.min(outcomes.compared, outcomes.withheld)).toBeGreaterThan(50);
});

async function digestAfter(change: (txn: WriteTxn) => void): Promise<string | undefined> {
  const store = await MvccStore.open(new MemoryBackend());
  const txn = store.begin();
  txn.beginRequest();
  change(txn);
  expect(store.summarize()).toBeUndefined();
  txn.endRequest();
  txn.end();
  return store.summarize()?.digest;
}

function puts(...pairs: readonly (readonly [string, string, bigint?])[]): (txn: WriteTxn) => void {
  return (txn) => {
    for (const [key, value, lease = 0n] of pairs)
      txn.put(key as Key, bytes(value), lease as LeaseId);
  };
}

function row(
  bucket: Parameters<WriteTxn['bucket']>[0],
  key: string,
  value = '',
): (txn: WriteTxn) => void {
  return (txn) => {
    txn.bucket(bucket).put(bytes(key), bytes(value));
  };
}

it('differs with any key, value, lease, deletion, user or role', async () => {
  const changes = [
    puts(),
    puts(['a', '1'], ['b', '2']),
    puts(['a', '2'], ['b', '1']),
    puts(['a', '1'], ['c', '2']),
    puts(['a', '1'], ['b', '2', 7n]),
    (txn: WriteTxn) => {
      puts(['a', '1'], ['b', '2'])(txn);
      txn.deleteRange({ type: 'single', key: 'a' as Key });
    },
    row('lease', 'x'),
    row('lease', 'y'),
    row('authUsers', 'x'),
    row('authRoles', 'x'),
  ];
  expect(new Set(await Promise.all(changes.map(digestAfter))).size).toBe(changes.length);
});

it('ignores what may differ between healthy members', async () => {
  expect(await digestAfter(row('lease', 'x', 'one TTL'))).toBe(
    await digestAfter(row('lease', 'x', 'another')),
  );
  for (const bucket of ['meta', 'members', 'cluster', 'auth'] as const) {
    expect(await digestAfter(row(bucket, 'x'))).toBe(await digestAfter(puts()));
  }
});

it('keeps its definition, because members of different releases compare it', async () => {
  const store = await MvccStore.open(new MemoryBackend());
  applyEntries(store, 0, 39);
  expect(store.summarize()).toMatchInlineSnapshot(`
    {
      "basis": "1/1/-1",
      "digest": "revision=28 keys=23 puts=45/9a85a3ed rows=1/49d3b410",
      "index": 39,
    }
  `);
});
