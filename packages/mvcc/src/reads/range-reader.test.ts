/**
 * Goal: a range of many groups gives the pairs, the count and `more` of a plain model, wherever its groups and steps end.
 * Method: a seed chooses deletions, revisions, limits around the size of a group, the length of a step, and whether pairs may be kept.
 */
import { scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { key, NO_LEASE, request, rev, viewOf } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import { PAIR_OVERHEAD_BYTES, runOfPairs } from './pair-run.js';
import { RangeReader } from './range-reader.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { runRangeQuery } from '../api/range-query.js';
import { finishSteps, WorkMeter } from '../api/work-meter.js';

const KEYS = 700;
const name = (n: number) => key(String(n).padStart(4, '0'));
const PLAIN = {
  sortTarget: 'key',
  sortOrder: 'none',
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
} as const;

it.each([10, 3000, 20_000])('reads ranges of values of up to %i bytes', async (valueBytesMax) => {
  const random = seededRandom(valueBytesMax);
  const store = await MvccStore.open(new MemoryBackend());
  const live = new Map<number, number>();
  const states: { revision: number; live: Map<number, number> }[] = [];
  for (let round = 0; round < scaled(20, 40); round++) {
    const [first, isDeletion] = [round === 0 ? 0 : random(KEYS), round % 3 === 2];
    const last = round === 0 ? KEYS : first + random(200);
    const txn = store.begin();
    request(txn, () => {
      for (let n = first; n < last; n++) {
        if (isDeletion) txn.deleteRange({ type: 'single', key: name(n) });
        else txn.put(name(n), new Uint8Array(random(valueBytesMax)), NO_LEASE);
      }
    });
    txn.end();
    for (let n = first; n < last; n++) {
      if (isDeletion) live.delete(n);
      else live.set(n, store.revision);
    }
    states.push({ revision: store.revision, live: new Map(live) });

    const state = states[random(2) === 0 ? round : random(round + 1)] ?? expect.unreachable();
    const [start, end] = [random(100), KEYS + 200 - random(400)];
    const all = [...state.live].filter(([n]) => n >= start && n < end).sort(([a], [b]) => a - b);
    const around = [128, 256, all.length][random(3)] ?? 0;
    const limit = random(3) === 0 ? 0 : Math.max(1, around - 1 + random(3));
    const mayKeep = random(2) === 0;
    const reader = new RangeReader(
      store.fixView(rev(state.revision)),
      { ...PLAIN, range: { type: 'range', start: name(start), end: name(end) }, limit },
      { reserve: () => true, keep: () => mayKeep, drop: () => undefined },
    );
    const stepUs = [0.01, 3, 400, Infinity][random(4)] ?? 0;
    const meter = new WorkMeter(stepUs);
    for (const _ of reader.measure(meter)) meter.refill(stepUs);
    const expected = limit === 0 ? all : all.slice(0, limit);
    expect([reader.pairCount, reader.count, reader.more]).toEqual([
      expected.length,
      all.length,
      expected.length < all.length,
    ]);
    const pairs = [];
    while (!reader.done) pairs.push(...reader.next(new WorkMeter(stepUs), 100_000));
    expect(pairs.map((kv) => [Number(kv.key), kv.modRevision])).toEqual(expected);
  }
});

it.each([
  ['a plain range', {}, undefined],
  ['a range whose filter leaves one pair', { minModRevision: 101 }, 1],
  ['a count', { countOnly: true }, 0],
])('decides by the size of the result whether to keep %s', async (_, options, keptCount) => {
  const store = await MvccStore.open(new MemoryBackend());
  for (let n = 0; n < 100; n++)
    store.write((changes) => {
      changes.put(name(n), Uint8Array.of(n));
    });
  const reader = new RangeReader(
    store.fixView(),
    { ...PLAIN, range: { type: 'all' }, limit: 0, ...options },
    {
      reserve: () => true,
      keep: () => true,
      drop: () => undefined,
      keptBytesMax: 10 * PAIR_OVERHEAD_BYTES,
    },
  );
  expect(reader.measure(new WorkMeter(Infinity)).next()).toEqual({ done: true, value: true });
  expect(reader.keptPairs?.length).toBe(keptCount);
});

it.each(['mod', 'value'] as const)(
  'finishes a sort by %s although the index is packed meanwhile',
  async (sortTarget) => {
    const store = await MvccStore.open(new MemoryBackend());
    const long = (n: number) => key(name(n).padEnd(4000, 'x'));
    const txn = store.begin();
    for (let n = 0; n < 2000; n++) {
      request(txn, () => txn.put(long(n), Uint8Array.of(n >> 8, n & 255), NO_LEASE));
      if (n % 10 !== 9) request(txn, () => txn.deleteRange({ type: 'single', key: long(n) }));
    }
    txn.compact(store.revision);
    txn.end();
    while (store.compactSlice() === 'more');
    const view = store.fixView();
    const query = {
      ...PLAIN,
      range: { type: 'all' },
      limit: 0,
      sortTarget,
      sortOrder: 'descend',
    } as const;
    const reader = new RangeReader(view, query, {
      reserve: () => true,
      keep: () => false,
      drop: () => undefined,
    });
    const meter = new WorkMeter(1);
    for (const steps = reader.measure(meter); steps.next().done !== true;) store.packIndexSlice();
    expect(view.layout).toBeGreaterThan(0);
    const found: number[] = [];
    while (!reader.done)
      found.push(...reader.next(meter, Infinity).map((kv) => Number.parseInt(kv.key, 10)));
    expect(found).toEqual(Array.from({ length: 200 }, (_, n) => 1999 - 10 * n));
  },
);

it.each([true, false])(
  'reads one key at any revision (with room to keep it: %s)',
  async (mayKeep) => {
    const store = await MvccStore.open(new MemoryBackend());
    const range = { type: 'single', key: name(1) } as const;
    const txn = store.begin();
    const created = request(txn, () => txn.put(range.key, Uint8Array.of(1), NO_LEASE));
    const deleted = request(txn, () => txn.deleteRange(range));
    txn.end();
    for (const revision of [created - 1, created, deleted]) {
      const query = { ...PLAIN, range, limit: 1 };
      const { kvs, count, more } = runRangeQuery(viewOf(store.read(rev(revision))), query);
      let keptBytes = 0;
      const reader = new RangeReader(store.fixView(rev(revision)), query, {
        reserve: () => false,
        keep: (bytes) => {
          if (mayKeep) keptBytes += bytes;
          return mayKeep;
        },
        drop: (bytes) => (keptBytes -= bytes),
      });
      expect(finishSteps(reader.measure(new WorkMeter()))).toBe(true);
      const { fieldBytes } = runOfPairs(kvs);
      expect([reader.pairCount, reader.count, reader.more, reader.fieldBytes]).toEqual([
        kvs.length,
        count,
        more,
        fieldBytes,
      ]);
      expect(reader.keptPairs).toEqual(mayKeep ? kvs : undefined);
      const pairs = [];
      while (!reader.done) pairs.push(...reader.next(new WorkMeter(), Infinity));
      expect(pairs).toEqual(kvs);
      expect(keptBytes).toBe(0);
    }
  },
);
