/**
 * Goal: a range reads each value at most as often as its result requires, at any revision and however little is cached.
 * Method: a store without caches counts the records that it asks its backend for, and the result is compared with the stored records.
 */
import { expect, it, vi } from 'vitest';
import { key, NO_LEASE, request, rev, scratch, viewOf } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import { runRangeQuery, type RangeQuery } from '../api/range-query.js';
import { COST_US, finishSteps, WorkMeter } from '../api/work-meter.js';
import type { Backend } from '../backend/backend.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { encodeKeyOnly } from '../codec/record.js';
import type { LeaseId } from '../model.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { runOfPairs, type PairRun } from './pair-run.js';
import { RangeReader } from './range-reader.js';

const KEYS = 600;
const NO_CACHES = { limits: { recordCacheBytesMax: 64 } };
const EVERYTHING: RangeQuery = {
  range: { type: 'all' },
  limit: 0,
  sortTarget: 'key',
  sortOrder: 'none',
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
};
const folder = scratch();
const name = (n: number) => key(`k${(n * 7919) % KEYS}`);

/** Returns a revision whose keys have different versions, and were all replaced, deleted, or deleted and created again afterwards. */
function writeHistory(store: MvccStore): number {
  const random = seededRandom(1);
  const txn = store.begin();
  const put = (n: number): void => {
    const value = `a common prefix ${String(random(1e8)).padStart(8, '0')}${'.'.repeat(random(300))}`;
    request(txn, () => txn.put(name(n), Buffer.from(value), NO_LEASE));
  };
  for (let n = 0; n < KEYS; n++) for (let puts = random(3); puts >= 0; puts--) put(n);
  const old = store.revision;
  for (let n = 0; n < KEYS; n++) {
    if (n % 3 > 0) request(txn, () => txn.deleteRange({ type: 'single', key: name(n) }));
    if (n % 3 < 2) put(n);
  }
  txn.compact(rev(old));
  txn.end();
  while (store.compactSlice() === 'more');
  return old;
}

function encode(runs: readonly PairRun[]): Buffer {
  const bytes = Buffer.alloc(runs.reduce((sum, run) => sum + run.fieldBytes, 0));
  runs.reduce((at, run) => run.write(bytes, at, 2), 0);
  return bytes;
}

/** Checks the result of a query, and returns the number of records that it has read from the backend. */
function recordsRead(
  store: MvccStore,
  backend: Backend,
  revision: number,
  query: RangeQuery,
): number {
  const { kvs } = runRangeQuery(viewOf(store.read(rev(revision))), { ...query, keysOnly: false });
  const expected = kvs.map((kv) =>
    query.keysOnly
      ? { ...kv, encoded: encodeKeyOnly(kv.key, kv.createRevision, kv.modRevision, kv.version) }
      : kv,
  );
  const [one, many] = [vi.spyOn(backend, 'readRecord'), vi.spyOn(backend, 'readRecords')];
  const memory = { reserve: () => true, keep: () => true, drop: () => undefined, listBytesMin: 0 };
  const reader = new RangeReader(store.fixView(rev(revision)), query, memory);
  finishSteps(reader.measure(new WorkMeter()));
  const runs: PairRun[] = [];
  while (!reader.done) runs.push(reader.planRun(new WorkMeter(), Infinity));
  expect(encode(runs).equals(encode([runOfPairs(expected)]))).toBe(true);
  expect(reader.fieldBytes).toBe(runOfPairs(expected).fieldBytes);
  // The backend in memory implements `readRecords` with `readRecord`.
  const count = Math.max(one.mock.calls.length, many.mock.calls.flat(2).length);
  one.mockRestore();
  many.mockRestore();
  return count;
}

/** A sort by value loads its pivot once for each group of records. */
const PIVOTS = Math.ceil(KEYS / 128);

it.each<[string, Partial<RangeQuery>, number]>([
  ['a list', {}, KEYS],
  ['a list of keys', { keysOnly: true }, 0],
  ['a sort by mod revision', { sortTarget: 'mod', sortOrder: 'descend' }, KEYS],
  ['a sort of keys by version', { sortTarget: 'version', sortOrder: 'ascend', keysOnly: true }, 0],
  [
    'the first ten by create revision',
    { sortTarget: 'create', sortOrder: 'ascend', limit: 10 },
    10,
  ],
  ['a filter that leaves one pair', { maxCreateRevision: 2, minModRevision: 1 }, 1],
  ['a sort by value', { sortTarget: 'value', sortOrder: 'ascend' }, 2 * KEYS + PIVOTS],
])(
  '%s at an old revision reads no record needlessly, also after a restart',
  async (_, options, readsMax) => {
    const backend = new MemoryBackend();
    const store = await MvccStore.open(backend, NO_CACHES);
    const old = writeHistory(store);
    const query = { ...EVERYTHING, ...options };
    expect(recordsRead(store, backend, old, query)).toBeLessThanOrEqual(readsMax);
    await store.checkpoint();
    const restarted = backend.crash(0);
    const reopened = await MvccStore.open(restarted, NO_CACHES);
    expect(recordsRead(reopened, restarted, old, query)).toBeLessThanOrEqual(readsMax);
  },
);

it('loads the old records whose counters the index file does not have', async () => {
  const path = folder.path();
  const options = {
    indexFile: `${path}.index`,
    limits: { ...NO_CACHES.limits, indexFileRecordsMin: 1 },
  };
  const first = await MvccStore.open(await SqliteBackend.open(path), options);
  const old = writeHistory(first);
  await first.saveIndexFile(new AbortController().signal);
  await first.close();
  const backend = await SqliteBackend.open(path);
  await using store = await MvccStore.open(backend, options);
  const query = { ...EVERYTHING, sortTarget: 'version', sortOrder: 'descend' } as const;
  expect(recordsRead(store, backend, old, { ...query, keysOnly: true })).toBeGreaterThan(0);
  expect(recordsRead(store, backend, old, query)).toBeGreaterThan(0);
});

it('a list copies recent writes from their cache, without asking SQLite', async () => {
  const backend = await SqliteBackend.open(folder.path());
  await using store = await MvccStore.open(backend);
  const old = writeHistory(store);
  const queries = vi.spyOn(backend, 'readStoredRecords');
  expect(recordsRead(store, backend, old, EVERYTHING)).toBe(0);
  expect(queries).not.toHaveBeenCalled();
});

it.each([
  ['most', 0, false],
  ['few', KEYS - 150, true],
])(
  'a range whose filter passes %s of its keys is kept only if the result is small',
  async (_, skipped, isKept) => {
    await using store = await MvccStore.open(new MemoryBackend(), NO_CACHES);
    const txn = store.begin();
    for (let n = 0; n < KEYS; n++)
      request(txn, () => txn.put(name(n), Buffer.alloc(1000), NO_LEASE));
    txn.end();
    const memory = {
      reserve: () => true,
      keep: () => true,
      drop: () => undefined,
      listBytesMin: 400_000,
    };
    const query = { ...EVERYTHING, minCreateRevision: 2 + skipped };
    const reader = new RangeReader(store.fixView(), query, memory);
    finishSteps(reader.measure(new WorkMeter()));
    expect(reader.keptPairs !== undefined).toBe(isKept);
    const runs: PairRun[] = [];
    while (!reader.done) runs.push(reader.planRun(new WorkMeter(), Infinity));
    const { kvs } = runRangeQuery(store.readNewest(), query);
    expect([kvs.length, reader.count]).toEqual([KEYS - skipped, KEYS]);
    expect(encode(runs).equals(encode([runOfPairs(kvs)]))).toBe(true);
    expect(reader.fieldBytes).toBe(runOfPairs(kvs).fieldBytes);
  },
);

it('a visit of leases reads only the records that have one, or that were replaced', async () => {
  const path = folder.path();
  const options = {
    indexFile: `${path}.index`,
    limits: { ...NO_CACHES.limits, indexFileRecordsMin: 1 },
  };
  const put = (store: MvccStore, count: number, lease: bigint): number => {
    const txn = store.begin();
    const revision = request(txn, () => {
      for (let n = 0; n < count; n++) txn.put(name(n), Buffer.from('value'), lease as LeaseId);
    });
    txn.end();
    return revision;
  };
  const first = await MvccStore.open(await SqliteBackend.open(path), options);
  const allLeased = put(first, KEYS, 7n);
  put(first, KEYS, 0n);
  const threeLeased = put(first, 3, -8n);
  await first.saveIndexFile(new AbortController().signal);
  await first.close();
  const backend = await SqliteBackend.open(path);
  await using store = await MvccStore.open(backend, options);
  const reads = vi.spyOn(backend, 'readRecords');
  const leasesAt = (revision: number): { leases: Set<bigint>; records: number } => {
    reads.mockClear();
    const memory = { reserve: () => false, keep: () => false, drop: () => undefined };
    const reader = new RangeReader(store.fixView(rev(revision)), EVERYTHING, memory);
    const leases = new Set<bigint>();
    while (!reader.done) reader.visitNextLeases(new WorkMeter(3), (lease) => leases.add(lease));
    return { leases, records: reads.mock.calls.flat(2).length };
  };
  expect(leasesAt(threeLeased)).toEqual({ leases: new Set([0n, -8n]), records: 3 });
  expect(leasesAt(allLeased)).toEqual({ leases: new Set([7n]), records: KEYS });
  expect(leasesAt(put(store, KEYS, 9n)).leases).toEqual(new Set([9n]));
  expect(leasesAt(put(store, KEYS, 0n))).toEqual({ leases: new Set([0n]), records: 0 });
});

it('a list jumps over deleted keys, unless it is of a revision that still had some of them', async () => {
  const backend = new MemoryBackend();
  const store = await MvccStore.open(backend);
  const txn = store.begin();
  const numbered = (n: number) => key(String(10_000 + n));
  for (let n = 0; n <= 5_000; n++)
    request(txn, () => txn.put(numbered(n), Buffer.from('v'), NO_LEASE));
  for (let n = 0; n < 5_000; n++)
    request(txn, () => txn.deleteRange({ type: 'single', key: numbered(n) }));
  txn.end();
  const list = (from: MvccStore, revision: number) => {
    const meter = new WorkMeter(1e6);
    let count = 0;
    from.fixView(rev(revision)).walk(key(''), undefined, meter, () => ++count > 0);
    return { count, isShort: 1e6 - meter.leftUs < 100 * COST_US.visit + COST_US.lookup };
  };
  const check = (from: MvccStore): void => {
    expect(list(from, from.revision)).toEqual({ count: 1, isShort: true });
    expect(list(from, from.revision - 500)).toEqual({ count: 501, isShort: false });
  };
  check(store);
  await store.checkpoint();
  check(await MvccStore.open(backend.crash(0)));
});
