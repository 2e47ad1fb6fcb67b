// Tests that a reader of values visits each once although it reorders them, and what the reordering saves and costs.
import { Buffer } from 'node:buffer';
import { expect, it, vi } from 'vitest';
import { bytes, EVERYTHING, key, NO_LEASE, request } from '../../test/scratch.js';
import type { RangeQuery } from '../api/range-query.js';
import { WorkMeter } from '../api/work-meter.js';
import type { Key } from '../model.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { RangeReader } from './range-reader.js';

const ALL: RangeQuery = {
  range: EVERYTHING,
  limit: 0,
  sortOrder: 'none',
  sortTarget: 'key',
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};

const name = (n: number, length = 5): Key => key(String(n).padStart(5, '0').padEnd(length, 'x'));
const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

/** Writes the keys in an order that is unrelated to theirs. Each has its number as its value. */
async function filled(count: number, keyLength?: number): Promise<[MvccStore, MemoryBackend]> {
  const backend = new MemoryBackend();
  const store = await MvccStore.open(backend, { limits: { recordCacheBytesMax: 4096 } });
  const txn = store.begin();
  for (const n of upTo(count).map((i) => (i * 7919) % count))
    request(txn, () => txn.put(name(n, keyLength), bytes(String(n)), NO_LEASE));
  txn.end();
  return [store, backend];
}

interface Visit {
  readonly mayKeep?: boolean;
  readonly stopsAt?: number;
  readonly betweenSteps?: (visited: number) => void;
}

function visit(store: MvccStore, { mayKeep = true, stopsAt, betweenSteps }: Visit = {}): number[] {
  let keptBytes = 0;
  const reader = new RangeReader(store.fixView(), ALL, {
    reserve: () => false,
    keep: (more) => mayKeep && (keptBytes += more) < 512 * 1024,
    drop: (fewer) => void (keptBytes -= fewer),
  });
  const found: number[] = [];
  const meter = new WorkMeter(1);
  const steps = reader.visitValues(
    meter,
    (value) => void found.push(Number(Buffer.from(value).toString())),
    () => stopsAt !== undefined && found.includes(stopsAt),
  );
  while (steps.next().done !== true) {
    betweenSteps?.(found.length);
    meter.refill(1);
  }
  expect(keptBytes).toBe(0);
  return found.sort((a, b) => a - b);
}

it.each([0, 1, 128, 129, 6000])('visits each of %d values once', async (count) => {
  const [store] = await filled(count);
  expect(visit(store)).toEqual(upTo(count));
  expect(visit(store, { mayKeep: false })).toEqual(upTo(count));
});

it('reads records together that lie together', async () => {
  const [store, backend] = await filled(10_000);
  const reads = vi.spyOn(backend, 'readRecords');
  visit(store);
  const pagesOf = (seqs: readonly number[]): number => new Set(seqs.map((seq) => seq >> 4)).size;
  expect(reads.mock.calls.reduce((sum, [seqs]) => sum + pagesOf(seqs), 0)).toBeLessThan(3000);
});

it('reads few values beyond the one at which the reader stops', async () => {
  const [store] = await filled(10_000);
  expect(visit(store, { stopsAt: 0 }).length).toBeLessThanOrEqual(128);
  expect(visit(store, { stopsAt: 200 }).length).toBeLessThanOrEqual(5 * 128);
});

it('finds its keys again after the index was packed', async () => {
  const [store] = await filled(3000, 4000);
  const txn = store.begin();
  for (const n of upTo(3000).filter((each) => each % 5 !== 0))
    request(txn, () => txn.deleteRange({ type: 'single', key: name(n, 4000) }));
  request(txn, () => txn.put(name(0, 4000), bytes('0'), NO_LEASE));
  txn.compact(store.revision);
  txn.end();
  while (store.compactSlice() === 'more');
  const found = visit(store, {
    betweenSteps: (visited) => {
      if (visited > 150) while (store.packIndexSlice() === 'more');
    },
  });
  expect(store.fixView().layout).toBeGreaterThan(0);
  expect(found).toEqual(upTo(600).map((n) => 5 * n));
});
