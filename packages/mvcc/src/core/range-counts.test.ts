/** Goal: each page of a list has the right count, in any order of pages, and the keys after it are not walked again. */
import { expect, it, vi } from 'vitest';
import { key, NO_LEASE, request, rev } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import { KeyIndex } from '../index/key-index.js';
import type { KeyRange } from '../model.js';
import { RangeReader } from '../reads/range-reader.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { finishSteps, WorkMeter } from '../api/work-meter.js';

const name = (n: number) => key(String(n).padStart(4, '0'));
const MEMORY = { reserve: () => true, keep: () => true, drop: () => undefined };

function countOf(store: MvccStore, at: number, range: KeyRange, limit: number): number {
  const filters = {
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
  const query = { range, limit, keysOnly: true, countOnly: limit === 0, ...filters };
  const reader = new RangeReader(
    store.fixView(rev(at)),
    { ...query, sortTarget: 'key', sortOrder: 'none' },
    MEMORY,
  );
  finishSteps(reader.measure(new WorkMeter()));
  return reader.count;
}

it('counts like a walk of the whole range', async () => {
  const random = seededRandom(1);
  const store = await MvccStore.open(new MemoryBackend());
  for (let round = 0; round < 3000; round++) {
    const txn = store.begin();
    const changed = name(random(100));
    request(txn, () => {
      if (random(3) === 0) txn.deleteRange({ type: 'single', key: changed });
      else txn.put(changed, new Uint8Array(1), NO_LEASE);
    });
    txn.end();
    const at = Math.max(1, store.revision - (store.revision % 50) - 50 * random(2));
    const [start, end] = [name(random(100)), name(40 * random(4))];
    const range: KeyRange = [
      { type: 'range', start, end } as const,
      { type: 'from', start } as const,
      { type: 'single', key: start } as const,
    ][random(3)] ?? { type: 'all' };
    const view = store.read(rev(at));
    expect(countOf(store, at, range, random(5))).toBe(view.type === 'view' && view.count(range));
  }
});

it('walks each key a constant number of times during a list', async () => {
  const store = await MvccStore.open(new MemoryBackend());
  const txn = store.begin();
  for (let n = 0; n <= 2000; n++) request(txn, () => txn.put(name(n), new Uint8Array(1), NO_LEASE));
  txn.end();
  const visits = vi.spyOn(KeyIndex.prototype, 'seqAt');
  for (let n = 0; n < 2000; n += 20) {
    expect(countOf(store, store.revision - 1, { type: 'from', start: name(n) }, 20)).toBe(2000 - n);
  }
  expect(visits.mock.calls.length).toBeLessThan(4 * 2000);
  visits.mockRestore();
});
