// Tests reading the events of past revisions: every event is returned once and in order, and no revision is split
// between batches.
import { describe, expect, it, vi } from 'vitest';
import { bytes, EVERYTHING, key, NO_LEASE, request, rev, textOf } from '../../test/scratch.js';
import type { HistoryBatch, HistoryQuery } from '../api/api.js';
import { MemoryBackend } from '../testing/memory-backend.js';
import { MvccStore } from '../store.js';

async function filled(
  requests: number,
  keysPerRequest: number,
  backend = new MemoryBackend(),
): Promise<MvccStore> {
  const store = await MvccStore.open(backend);
  const txn = store.begin();
  for (let i = 0; i < requests; i++) {
    txn.beginRequest();
    for (let j = 0; j < keysPerRequest; j++) txn.put(key(`k${j}`), bytes(`${i}`), NO_LEASE);
    txn.endRequest();
  }
  txn.end();
  return store;
}

function batches(store: MvccStore, query: HistoryQuery): HistoryBatch[] {
  const cursor = store.history(query);
  const all: HistoryBatch[] = [];
  for (;;) {
    const batch = cursor.next();
    if ('type' in batch) throw new Error('compacted');
    all.push(batch);
    if (batch.done) return all;
  }
}

describe('history', () => {
  it.each([
    ['all revisions', 11],
    ['only the first of the scanned revisions', 2],
  ])('delivers no damaged event to a reader of %s', async (_name, to) => {
    const backend = new MemoryBackend();
    const store = await filled(10, 1, backend);
    const intact = backend.scanRecords(1, 1000, Infinity);
    const scan = vi.spyOn(backend, 'scanRecords');
    const firstBytes = backend.readRecord(1)?.length ?? 0;
    expect(firstBytes).toBeGreaterThan(0);
    for (let at = 0; at < firstBytes; at++) {
      scan.mockReturnValueOnce(intact.map((byte, i) => (i === at ? byte ^ 1 : byte)));
      expect(() => batches(store, { range: EVERYTHING, from: rev(2), to: rev(to) })).toThrow(
        expect.objectContaining({ code: 'corrupt' }),
      );
    }
  });

  it.each([
    ['many small revisions', 3000, 1],
    ['revisions that do not divide the batch', 400, 7],
    ['revisions larger than a batch', 3, 2500],
  ])('never splits a revision: %s', async (_name, requests, keysPerRequest) => {
    const store = await filled(requests, keysPerRequest);
    const found = batches(store, { range: EVERYTHING, from: rev(2) });
    const events = found.flatMap((batch) => batch.events);
    expect(events).toHaveLength(requests * keysPerRequest);
    expect(events.map((e) => textOf(e.kv))).toEqual(
      Array.from(
        { length: requests * keysPerRequest },
        (_, i) => `${Math.floor(i / keysPerRequest)}`,
      ),
    );
    let through = 1;
    for (const batch of found) {
      for (const { kv } of batch.events) {
        expect(kv.modRevision).toBeGreaterThan(through);
        expect(kv.modRevision).toBeLessThanOrEqual(batch.throughRevision);
      }
      through = batch.throughRevision;
    }
    expect(through).toBe(store.revision);
  });

  it('copies events into small shared buffers, so that one event keeps little memory alive', async () => {
    const store = await filled(3000, 1);
    const events = batches(store, { range: EVERYTHING, from: rev(2) }).flatMap((b) => b.events);
    const buffers = [...new Set(events.map(({ kv }) => kv.encoded.buffer))];
    expect(buffers.length).toBeLessThan(events.length / 100);
    expect(Math.max(...buffers.map(({ byteLength }) => byteLength))).toBeLessThanOrEqual(8192);
  });

  it('gives exactly the revisions of its window, and those of its range', async () => {
    const store = await filled(50, 2);
    const [batch] = batches(store, {
      range: { type: 'single', key: key('k1') },
      from: rev(10),
      to: rev(12),
    });
    expect(batch?.events.map((e) => e.kv.modRevision)).toEqual([10, 11, 12]);
    expect(batch?.throughRevision).toBe(12);
  });

  it('reads only the records of single keys, however long the history of the others is', async () => {
    const backend = new MemoryBackend();
    const store = await filled(3000, 2, backend);
    const txn = store.begin();
    request(txn, () => txn.put(key('b'), bytes('1'), NO_LEASE));
    request(txn, () => txn.put(key('a'), bytes('2'), NO_LEASE));
    request(txn, () => txn.put(key('between'), bytes('3'), NO_LEASE));
    request(txn, () => {
      txn.deleteRange({ type: 'single', key: key('b') });
      txn.put(key('b'), bytes('4'), NO_LEASE);
    });
    request(txn, () => txn.put(key('a'), bytes('5'), NO_LEASE));
    txn.end();
    const scans = [vi.spyOn(backend, 'scanRecords'), vi.spyOn(backend, 'scanHeads')];
    const keys = new Set([key('a'), key('b'), key('absent')]);
    const found = batches(store, { range: EVERYTHING, keys, from: rev(2), to: rev(3005) });
    expect(found).toMatchObject([{ throughRevision: 3005 }]);
    expect(found[0]?.events.map(({ type, kv }) => [type, kv.key, kv.modRevision])).toEqual([
      ['put', 'b', 3002],
      ['put', 'a', 3003],
      ['delete', 'b', 3005],
      ['put', 'b', 3005],
    ]);
    for (const scan of scans) expect(scan).not.toHaveBeenCalled();
  });

  it('keeps the batches of a single key within their limits', async () => {
    const store = await filled(2500, 1);
    const txn = store.begin();
    for (let n = 0; n < 100; n++)
      request(txn, () => txn.put(key('large'), new Uint8Array(100_000), NO_LEASE));
    txn.end();
    const sizesOf = (name: string): number[] =>
      batches(store, { range: { type: 'single', key: key(name) }, from: rev(2) }).map(
        ({ events }) => events.length,
      );
    for (const [name, total, most] of [
      ['k0', 2500, 1000],
      ['large', 100, 41],
    ] as const) {
      expect(sizesOf(name).reduce((a, b) => a + b)).toBe(total);
      expect(Math.max(...sizesOf(name))).toBeLessThanOrEqual(most);
    }
  });

  it('delivers no damaged event of a single key, and misses no lost one', async () => {
    const backend = new MemoryBackend();
    const store = await filled(2, 1, backend);
    const intact = backend.readRecords([1, 2]);
    const read = vi.spyOn(backend, 'readRecords');
    const flipped = [...intact.keys()].map((at) => intact.with(at, (intact[at] ?? 0) ^ 1));
    for (const damaged of [...flipped, backend.readRecords([1]), backend.readRecords([2])]) {
      read.mockReturnValueOnce(damaged);
      expect(() =>
        batches(store, { range: { type: 'single', key: key('k0') }, from: rev(2) }),
      ).toThrow(expect.objectContaining({ code: 'corrupt' }));
    }
  });

  it('is empty when the window is ahead of the store, and when nothing matches', async () => {
    const store = await filled(5, 1);
    expect(batches(store, { range: EVERYTHING, from: rev(7) })).toEqual([
      { events: [], throughRevision: 6, done: true },
    ]);
    expect(batches(store, { range: { type: 'from', start: key('z') }, from: rev(2) })).toEqual([
      { events: [], throughRevision: 6, done: true },
    ]);
  });

  it('tells that its position was compacted, even between batches', async () => {
    const store = await filled(3000, 1);
    const cursor = store.history({ range: EVERYTHING, from: rev(2) });
    expect(cursor.next()).toMatchObject({ done: false });
    const txn = store.begin();
    txn.compact(rev(2500));
    txn.end();
    expect(cursor.next()).toEqual({ type: 'compacted', compactRevision: 2500 });
    expect(store.history({ range: EVERYTHING, from: rev(2499) }).next()).toMatchObject({
      type: 'compacted',
    });
    expect(store.history({ range: EVERYTHING, from: rev(2500) }).next()).toMatchObject({
      done: true,
    });
  });

  it('finds where to start among gaps that compaction left', async () => {
    const store = await filled(300, 1);
    const txn = store.begin();
    request(txn, () => txn.put(key('other'), bytes(''), NO_LEASE));
    txn.compact(rev(290));
    txn.end();
    while (store.compactSlice() === 'more');
    for (let from = 290; from <= 302; from++) {
      const events = batches(store, { range: EVERYTHING, from: rev(from) }).flatMap(
        (b) => b.events,
      );
      expect(events.map((e) => e.kv.modRevision)).toEqual(
        Array.from({ length: 303 - from }, (_, i) => from + i),
      );
    }
  });
});
