/** Goal: the estimate equals what a compaction removes. Method: compact a store step by step, and add up the sizes of what is left. */
import { expect, it } from 'vitest';
import { finishSteps } from '../api/work-meter.js';
import type { Key, Revision } from '../model.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/memory-backend.js';

it('says what each compaction frees, for hot, large and deleted keys', async () => {
  const store = await MvccStore.open(new MemoryBackend());
  for (let n = 0; n < 12_000; n++) {
    store.write((changes) => {
      const key = (n % 4 === 0 ? `k${n % 700}` : 'hot') as Key;
      if (n % 28 === 0) changes.deleteRange({ type: 'single', key: `k${(n + 4) % 700}` as Key });
      changes.put(key, new Uint8Array(n % 1000 === 0 ? 20_000 : n % 90));
    });
  }
  const storedBytes = (): number => {
    let sum = 0;
    finishSteps(store.visitSizes('' as Key, (_, bytes) => (sum += bytes + 40)));
    return sum;
  };
  const revisions = [2, 900, 6000, 11_000, store.revision];
  const estimates = finishSteps(store.measureHistory(revisions));
  const before = storedBytes();
  for (const [at, revision] of revisions.entries()) {
    store.compact(revision as Revision);
    while (store.compactSlice() !== 'done');
    const freed = before - storedBytes();
    expect(Math.abs((estimates[at] ?? NaN) - freed)).toBeLessThanOrEqual(0.005 * freed);
  }
  expect(estimates.at(-1)).toBeGreaterThan(0.9 * before);
  await store.close();
});
