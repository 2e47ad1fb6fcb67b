// Tests that a write which waits for the commit is stored with its batch, or lost with it.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { featureSetFormat } from '../formats/formats.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/memory-backend.js';

const TABLE = 'table/t';
const ROW = Uint8Array.of(0);

function applyBatch(store: MvccStore, index: number, write: () => void = () => undefined): void {
  const txn = store.begin();
  store.raiseFormat(featureSetFormat);
  txn.beforeCommit(TABLE, (table) => {
    write();
    table.replace(ROW, Uint8Array.of(index), undefined);
  });
  txn.setConsistentIndex({ index, term: 1 });
  txn.end();
}

it('has after any crash the row of the last batch that survived', async () => {
  const checkpoints = fc.array(fc.boolean(), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(
      checkpoints,
      fc.integer({ min: 1, max: 5 }),
      fc.nat(3),
      async (steps, commitBatchesMax, kept) => {
        const backend = new MemoryBackend();
        const store = await MvccStore.open(backend, { limits: { commitBatchesMax } });
        await store.checkpoint();
        for (const [n, checkpoint] of steps.entries()) {
          applyBatch(store, n + 1);
          if (checkpoint) await store.checkpoint();
        }
        await using reopened = await MvccStore.open(backend.crash(kept));
        const { index } = reopened.consistentIndex;
        expect(index).toBeGreaterThanOrEqual(steps.lastIndexOf(true) + 1);
        expect(reopened.table(TABLE).get(ROW)?.[0] ?? 0).toBe(index);
      },
    ),
  );
});

it('writes the row once for all the batches that share a commit', async () => {
  await using store = await MvccStore.open(new MemoryBackend());
  let writes = 0;
  for (let index = 1; index <= 10; index++) applyBatch(store, index, () => writes++);
  await store.checkpoint();
  await store.checkpoint();
  expect([writes, store.table(TABLE).get(ROW)?.[0]]).toEqual([1, 10]);
});

it('commits nothing of the batches if the write fails', async () => {
  const backend = new MemoryBackend();
  const store = await MvccStore.open(backend);
  applyBatch(store, 1);
  await store.checkpoint();
  applyBatch(store, 2, () => {
    throw new Error('no room');
  });
  await expect(store.checkpoint()).rejects.toThrow('no room');
  expect(store.failure?.code).toBe('poisoned');
  await using reopened = await MvccStore.open(backend.crash(10));
  expect([reopened.consistentIndex.index, reopened.table(TABLE).get(ROW)?.[0]]).toEqual([1, 1]);
});
