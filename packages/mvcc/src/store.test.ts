// Tests the guarantees of a store one by one: revisions, isolation, poisoning after an error, the limits of reads, and
// every method in every phase of the store's life cycle.
// Promise: monotonic
import { InvariantError } from '@kv/wire';
import { describe, expect, it, vi } from 'vitest';
import {
  bytes,
  EVERYTHING,
  finish,
  key,
  NO_LEASE,
  pairsOf,
  request,
  rev,
  summary,
  textOf,
  viewOf,
} from '../test/scratch.js';
import type { ReadView } from './api/api.js';
import { MvccError } from './errors.js';
import type { MvccLimits } from './api/limits.js';
import type { LeaseId } from './model.js';
import type { BackendOperation } from './testing/memory-backend.js';
import { MemoryBackend } from './testing/memory-backend.js';
import { MvccStore } from './store.js';

const open = (
  backend = new MemoryBackend(),
  limits: Partial<MvccLimits> = {},
): Promise<MvccStore> => MvccStore.open(backend, { verify: true, limits });

/** Puts each key with a request of its own, all in one batch, and returns the revisions. */
function put(store: MvccStore, ...names: readonly string[]): number[] {
  const txn = store.begin();
  const revisions = names.map((name) =>
    request(txn, () => txn.put(key(name), bytes(`v-${name}`), NO_LEASE)),
  );
  txn.end();
  return revisions;
}

describe('revisions', () => {
  it('start at 1; each request that changes something takes exactly the next', async () => {
    const store = await open();
    expect(store.revision).toBe(1);
    expect(put(store, 'a', 'b')).toEqual([2, 3]);
    const txn = store.begin();
    expect(request(txn)).toBe(3);
    expect(request(txn, () => txn.deleteRange({ type: 'single', key: key('none') }))).toBe(3);
    expect(
      request(
        txn,
        () => txn.put(key('c'), bytes('1'), NO_LEASE),
        () => txn.deleteRange(EVERYTHING),
        () => txn.put(key('c'), bytes('2'), NO_LEASE),
      ),
    ).toBe(4);
    txn.end();
    expect(store.revision).toBe(4);
    expect(summary(store.readNewest())).toBe('c=2@4');
  });

  it('can be skipped, which compacts all earlier ones and keeps the keys', async () => {
    const store = await open();
    put(store, 'a', 'a');
    const txn = store.begin();
    MvccStore.skipRevisions(txn, 1000);
    txn.end();
    expect([store.revision, store.compactRevision]).toEqual([1003, 1003]);
    expect(store.read(rev(4))).toMatchObject({ type: 'compacted' });
    expect(put(store, 'b')).toEqual([1004]);
    expect(summary(store.readNewest())).toBe('a=v-a@3 b=v-b@1004');
  });

  it('give a pair its creation, modification and version as etcd does', async () => {
    const store = await open();
    put(store, 'a', 'a', 'a');
    expect(store.readNewest().get(key('a'))).toMatchObject({
      createRevision: 2,
      modRevision: 4,
      version: 3,
    });
    const txn = store.begin();
    request(txn, () => txn.deleteRange(EVERYTHING));
    txn.end();
    put(store, 'a');
    expect(store.readNewest().get(key('a'))).toMatchObject({
      createRevision: 6,
      modRevision: 6,
      version: 1,
    });
  });

  it('name events in order of sub-revision, with what they created', async () => {
    const store = await open();
    put(store, 'b', 'a');
    const txn = store.begin();
    txn.beginRequest();
    txn.put(key('b'), bytes('2'), NO_LEASE);
    txn.put(key('c'), bytes('2'), NO_LEASE);
    txn.deleteRange({ type: 'from', start: key('a') });
    const { events } = txn.endRequest();
    txn.end();
    expect(events.map((e) => `${e.type} ${e.kv.key} ${e.kv.modRevision} ${e.isCreate}`)).toEqual([
      'put b 4 false',
      'put c 4 true',
      'delete a 4 false',
      'delete b 4 false',
      'delete c 4 false',
    ]);
  });
});

describe('reads', () => {
  it('at a revision ignore what came later; above the newest they say future', async () => {
    const store = await open();
    put(store, 'a', 'b', 'a');
    expect(summary(viewOf(store.read(rev(2))))).toBe('a=v-a@2');
    expect(summary(viewOf(store.read(rev(3))))).toBe('a=v-a@2 b=v-b@3');
    expect(store.read(rev(5))).toEqual({ type: 'future', requested: 5, revision: 4 });
    expect(viewOf(store.read(rev(1))).count(EVERYTHING)).toBe(0);
  });

  it('inside a request see its earlier operations; the view of before stays readable', async () => {
    const store = await open();
    put(store, 'a');
    const txn = store.begin();
    txn.beginRequest();
    expect([txn.view().revision, txn.revision]).toEqual([2, 2]);
    txn.put(key('b'), bytes('x'), NO_LEASE);
    expect([txn.view().revision, txn.revision]).toEqual([3, 2]);
    expect(summary(txn.view())).toBe('a=v-a@2 b=x@3');
    expect(summary(viewOf(txn.read(rev(2))))).toBe('a=v-a@2');
    expect(() => store.readNewest()).toThrow(InvariantError);
    txn.endRequest();
    txn.end();
  });

  it('go on in a cursor at their revision while writes and compaction happen', async () => {
    const store = await MvccStore.open(new MemoryBackend(), { limits: { readKeysPerStepMax: 2 } });
    put(store, 'a', 'b', 'c', 'd', 'e');
    const cursor = store.readNewest().cursor(EVERYTHING, { keysOnly: false });
    const seen = cursor.next(9).map((kv) => kv.key);
    const txn = store.begin();
    request(txn, () => txn.deleteRange(EVERYTHING));
    request(txn, () => txn.put(key('bb'), bytes(''), NO_LEASE));
    txn.compact(rev(8));
    txn.end();
    expect(store.compactSlice()).toBe('waiting');
    while (!cursor.done) seen.push(...cursor.next(9).map((kv) => kv.key));
    expect(seen).toEqual(['a', 'b', 'c', 'd', 'e']);
    while (store.compactSlice() !== 'done');
    expect(summary(store.readNewest())).toBe('bb=@8');
  });

  it('at a revision that was compacted since go on under a pin', async () => {
    const store = await open();
    put(store, 'a', 'b', 'a');
    const view = viewOf(store.read(rev(3)));
    const pin = store.pin(rev(3));
    const txn = store.begin();
    txn.compact(rev(4));
    txn.end();
    expect(store.compactSlice()).toBe('waiting');
    expect(summary(view)).toBe('a=v-a@2 b=v-b@3');
    pin.release();
    while (store.compactSlice() !== 'done');
  });

  it('find prev_kv at the revision before, unless compacted', async () => {
    const store = await open();
    put(store, 'a');
    const txn = store.begin();
    txn.beginRequest();
    txn.put(key('a'), bytes('new'), NO_LEASE);
    const [event] = txn.endRequest().events;
    txn.end();
    if (event === undefined) throw new Error('a put makes an event');
    expect(textOf(store.previous(event))).toBe('v-a');
    put(store, 'b');
    const compaction = store.begin();
    compaction.compact(rev(3));
    compaction.end();
    expect(store.previous(event)).toBeUndefined();
  });

  it('find the prev_kv of many events with few reads, wherever their records are', async () => {
    const backend = new MemoryBackend();
    const store = await open(backend, { recordCacheBytesMax: 4096 });
    const names = Array.from({ length: 300 }, (_, n) => `k${n}`);
    const valueOf = (name: string): string => (name === 'k7' ? name.repeat(10_000) : name);
    const txn = store.begin();
    for (const name of names)
      request(txn, () => txn.put(key(name), bytes(valueOf(name)), NO_LEASE));
    const changed = ['new', ...names.toReversed()];
    txn.beginRequest();
    for (const name of changed) txn.put(key(name), bytes(''), NO_LEASE);
    const { events } = txn.endRequest();
    txn.end();
    const reads = vi.spyOn(backend, 'readRecords');
    const pairs = store.previousOfEach(events);
    expect(pairs.map(textOf)).toEqual([undefined, ...changed.slice(1).map(valueOf)]);
    // The large record is read alone.
    expect(reads.mock.calls.map(([seqs]) => seqs.length)).toEqual([128, 128, 43]);
    expect(pairs.map((kv) => kv?.modRevision)).toEqual(
      events.map((event) => store.previous(event)?.modRevision),
    );
  });

  it('keep the cache of records within its bound', async () => {
    const store = await MvccStore.open(new MemoryBackend(), {
      limits: { recordCacheBytesMax: 100_000 },
    });
    for (let i = 0; i < 500; i++) put(store, `k${i}`.padEnd(500, '.'));
    expect(store.counts.cachedRecords).toBeGreaterThan(20);
    expect(store.counts.cachedRecords).toBeLessThan(60);
    for (const { key } of pairsOf(store.readNewest())) store.readNewest().get(key);
    expect(store.counts.cachedRecords).toBeLessThan(100);
    expect(pairsOf(store.readNewest())).toHaveLength(500);
  });

  it('own their bytes: changing a value after put, or its buffer, changes nothing', async () => {
    const store = await open();
    const value = bytes('before');
    const txn = store.begin();
    request(txn, () => txn.put(key('a'), value, NO_LEASE));
    value.fill(0);
    txn.end();
    expect(textOf(store.readNewest().get(key('a')))).toBe('before');
  });
});

/** Applies the log entry `index` in a batch of its own. The entry sets two keys to that index. */
function writeBoth(store: MvccStore, index: number, valueBytes = 0): void {
  const value = bytes(`${index}`.padEnd(valueBytes, ' '));
  const txn = store.begin();
  request(txn, () => txn.put(key('a'), value, NO_LEASE));
  request(txn, () => txn.put(key('b'), value, NO_LEASE));
  txn.setConsistentIndex({ index, term: 1 });
  txn.end();
}

describe('the batch', () => {
  it('keeps index, term and configuration with its effects, and never lets them fall', async () => {
    const backend = new MemoryBackend();
    const store = await open(backend);
    const txn = store.begin();
    request(txn, () => txn.put(key('a'), bytes('1'), NO_LEASE));
    txn.setConsistentIndex({ index: 7, term: 2 }, bytes('{"voters":[1]}'));
    txn.end();
    expect(await store.checkpoint()).toEqual({ index: 7, term: 2 });
    const later = store.begin();
    expect(() => {
      later.setConsistentIndex({ index: 6, term: 2 });
    }).toThrow(InvariantError);
    const again = await open(backend.crash());
    expect(again.consistentIndex).toEqual({ index: 7, term: 2 });
    expect(again.confState).toEqual(bytes('{"voters":[1]}'));
  });

  it.each([1, 2, 4])(
    'a crash before the checkpoint loses whole batches, never part of one (%i share a commit)',
    async (commitBatchesMax) => {
      const backend = new MemoryBackend();
      const store = await open(backend, { commitBatchesMax });
      for (let index = 1; index <= 9; index++) writeBoth(store, index);
      const commits = Math.floor(9 / commitBatchesMax);
      // The extra commit is the one that created the store.
      expect(backend.unsyncedCommits).toBe(1 + commits);
      for (let kept = 0; kept <= commits; kept++) {
        const again = await open(backend.crash(1 + kept));
        const index = kept * commitBatchesMax;
        expect(again.consistentIndex.index).toBe(index);
        expect(again.revision).toBe(1 + 2 * index);
        expect(textOf(again.readNewest().get(key('b')))).toBe(index === 0 ? undefined : `${index}`);
      }
    },
  );

  it('buckets see their own changes and survive', async () => {
    const backend = new MemoryBackend();
    const store = await open(backend);
    const txn = store.begin();
    const leases = txn.bucket('lease');
    leases.put(bytes('2'), bytes('two'));
    leases.put(bytes('1'), bytes('one'));
    leases.put(bytes('1'), bytes('uno'));
    leases.put(bytes('3'), bytes(''));
    leases.delete(bytes('2'));
    leases.delete(bytes('none'));
    expect(leases.get(bytes('1'))).toEqual(bytes('uno'));
    txn.end();
    await store.checkpoint();
    const again = await open(backend.crash());
    expect([...again.bucket('lease').entries()]).toEqual([
      [bytes('1'), bytes('uno')],
      [bytes('3'), bytes('')],
    ]);
    expect(again.bucket('auth').get(bytes('1'))).toBeUndefined();
  });

  it('leases of living keys are found again at open, once', async () => {
    const backend = new MemoryBackend();
    const store = await open(backend);
    const txn = store.begin();
    const lease = (id: bigint): LeaseId => id as LeaseId;
    request(txn, () => txn.put(key('kept'), bytes(''), lease(-(2n ** 63n))));
    request(txn, () => txn.put(key('moved'), bytes(''), lease(1n)));
    request(txn, () => txn.put(key('moved'), bytes(''), lease(2n ** 53n + 1n)));
    request(txn, () => txn.put(key('detached'), bytes(''), lease(1n)));
    request(txn, () => txn.put(key('detached'), bytes(''), NO_LEASE));
    request(txn, () => txn.put(key('deleted'), bytes(''), lease(1n)));
    request(txn, () => txn.deleteRange({ type: 'single', key: key('deleted') }));
    txn.end();
    await store.checkpoint();
    const again = await open(backend.crash());
    expect(again.takeRecoveredLeases()).toEqual(
      new Map([
        [key('kept'), -(2n ** 63n)],
        [key('moved'), 2n ** 53n + 1n],
      ]),
    );
    expect(again.takeRecoveredLeases().size).toBe(0);
  });
});

describe('batches that share a commit', () => {
  it('are read like any other before it', async () => {
    const backend = new MemoryBackend();
    const store = await open(backend);
    for (let index = 1; index <= 3; index++) writeBoth(store, index);
    expect(backend.unsyncedCommits).toBe(1);
    expect(summary(store.readNewest())).toBe('a=3@6 b=3@7');
    expect(summary(viewOf(store.read(rev(3))))).toBe('a=1@2 b=1@3');
    expect(store.consistentIndex.index).toBe(3);
  });

  it('are bounded in bytes', async () => {
    const backend = new MemoryBackend();
    const store = await open(backend, { commitBytesMax: 10_000 });
    writeBoth(store, 1, 4000);
    expect(backend.unsyncedCommits).toBe(1);
    writeBoth(store, 2, 4000);
    expect(backend.unsyncedCommits).toBe(2);
    writeBoth(store, 3, 20_000);
    expect(backend.unsyncedCommits).toBe(3);
  });

  it('are committed before anybody else looks: at a checkpoint, in an image, at the end', async () => {
    const backend = new MemoryBackend();
    const store = await open(backend);
    writeBoth(store, 1);
    expect((await store.checkpoint()).index).toBe(1);
    expect((await open(backend.crash())).consistentIndex.index).toBe(1);
    writeBoth(store, 2);
    const image = await store.exportImage();
    expect(image.consistentIndex.index).toBe(2);
    await image.close();
    writeBoth(store, 3);
    await store.close();
    expect((await open(backend.crash(Infinity))).consistentIndex.index).toBe(3);
  });

  it('and those that a pause for the log asks for, in the middle of a checkpoint', async () => {
    const backend = new MemoryBackend();
    const store = await open(backend);
    writeBoth(store, 1);
    let committed = -1;
    backend.checkpoint = (commitOpen) => {
      writeBoth(store, 2);
      commitOpen?.();
      committed = backend.unsyncedCommits;
      return Promise.resolve();
    };
    expect((await store.checkpoint()).index).toBe(1);
    expect(committed).toBe(3);
  });
});

describe('an error inside a transaction', () => {
  const failing: readonly BackendOperation[] = ['begin', 'change', 'commit'];

  it.each(failing)(
    'of %s: keeps nothing of the batch, throws it typed, and poisons',
    async (at) => {
      let armed = false;
      const full = new MvccError('disk-full', 'no space for a test');
      const backend = new MemoryBackend({
        fault: (operation) => (armed && operation === at ? full : undefined),
      });
      const store = await open(backend, { commitBatchesMax: 1 });
      put(store, 'a');
      const before = finish(store.hashKv());
      armed = true;
      expect(() => put(store, 'b', 'c')).toThrow(full);
      expect(() => store.readNewest()).toThrow(
        expect.objectContaining({ code: 'poisoned', cause: full }) as Error,
      );
      expect(() => store.begin()).toThrow(MvccError);
      const again = await open(backend.crash(Infinity, {}));
      expect(finish(again.hashKv())).toEqual(before);
      await store.close();
    },
  );

  it('of the caller: abort gives the batch up', async () => {
    const backend = new MemoryBackend();
    const store = await open(backend, { commitBatchesMax: 1 });
    put(store, 'a');
    const txn = store.begin();
    txn.beginRequest();
    txn.put(key('b'), bytes(''), NO_LEASE);
    txn.abort(new Error('apply went wrong'));
    txn.abort(new Error('twice'));
    expect(() => store.readNewest()).toThrow(/apply went wrong/);
    expect(summary((await open(backend.crash(Infinity))).readNewest())).toBe('a=v-a@2');
  });

  it('takes all batches that share the commit, whole, and never those before', async () => {
    let armed = false;
    const backend = new MemoryBackend({
      fault: (operation) => (armed && operation === 'commit' ? new Error('full') : undefined),
    });
    const store = await open(backend, { commitBatchesMax: 3 });
    for (let index = 1; index <= 5; index++) writeBoth(store, index);
    armed = true;
    expect(() => {
      writeBoth(store, 6);
    }).toThrow('full');
    expect(() => store.readNewest()).toThrow(/full/);
    const again = await open(backend.crash(Infinity, {}));
    expect([again.consistentIndex.index, again.revision]).toEqual([3, 7]);
    expect(again.verify()).toEqual([]);
    // Closing a store that an error has made unusable (poisoned) must not commit anything more.
    armed = false;
    await store.close();
    expect(backend.unsyncedCommits).toBe(2);
  });

  it('of a checkpoint: poisons, for the log must not be cut', async () => {
    const lost = new MvccError('io', 'fsync failed');
    let armed = false;
    const store = await open(
      new MemoryBackend({ fault: (o) => (armed && o === 'checkpoint' ? lost : undefined) }),
    );
    armed = true;
    await expect(store.checkpoint()).rejects.toBe(lost);
    expect(() => store.begin()).toThrow(MvccError);
  });
});

describe('a defragmentation for which there is no space', () => {
  it('fails, and the store goes on: nothing of it was given up', async () => {
    const full = new MvccError('disk-full', 'no space for a test');
    const store = await open(
      new MemoryBackend({ fault: (operation) => (operation === 'reclaim' ? full : undefined) }),
    );
    put(store, 'a');
    await expect(store.defragment(new AbortController().signal)).rejects.toBe(full);
    put(store, 'b');
    expect(summary(store.readNewest())).toBe('a=v-a@2 b=v-b@3');
    await store.close();
  });
});

describe('misuse is noticed', () => {
  /** Takes a view, compacts at a later revision, and then passes the view to `use`. */
  function compactBehind(store: MvccStore, use: (view: ReadView) => unknown): void {
    put(store, 'a', 'b', 'a');
    const view = viewOf(store.read(rev(3)));
    const txn = store.begin();
    txn.compact(rev(4));
    txn.end();
    use(view);
  }

  const misuses: Readonly<Record<string, (store: MvccStore) => void>> = {
    'a put outside of a request': (store) => store.begin().put(key('a'), bytes(''), NO_LEASE),
    'two transactions': (store) => {
      store.begin();
      store.begin();
    },
    'a request in a request': (store) => {
      const txn = store.begin();
      txn.beginRequest();
      txn.beginRequest();
    },
    'an end in a request': (store) => {
      const txn = store.begin();
      txn.beginRequest();
      txn.end();
    },
    'a compaction in a request': (store) => {
      const txn = store.begin();
      txn.beginRequest();
      txn.compact(rev(1));
    },
    'use after the end': (store) => {
      const txn = store.begin();
      txn.end();
      txn.beginRequest();
    },
    'a view of a revision that was compacted since': (store) => {
      compactBehind(store, (view) => view.get(key('a')));
    },
    'the same, counting': (store) => {
      compactBehind(store, (view) => view.count(EVERYTHING));
    },
    'a cursor that begins after its revision was compacted': (store) => {
      compactBehind(store, (view) => view.cursor(EVERYTHING, { keysOnly: true }).next(1));
    },
    'a compaction slice in a batch': (store) => {
      put(store, 'a');
      const txn = store.begin();
      txn.compact(rev(2));
      store.compactSlice();
    },
  };

  it.each(Object.entries(misuses))('%s', async (_name, misuse) => {
    const store = await open();
    expect(() => {
      misuse(store);
    }).toThrow(InvariantError);
  });
});

describe('the life of a store', () => {
  const methods: Readonly<Record<string, (store: MvccStore) => unknown>> = {
    read: (store) => store.read(),
    readAt: (store) => store.read(rev(1)),
    readNewest: (store) => store.readNewest(),
    begin: (store) => store.begin(),
    bucket: (store) => store.bucket('meta'),
    confState: (store) => store.confState,
    pin: (store) => store.pin(rev(1)),
    history: (store) => store.history({ range: EVERYTHING, from: rev(1) }),
    compactSlice: (store) => store.compactSlice(),
    hashKv: (store) => store.hashKv(),
    hash: (store) => store.hash(),
    checkpoint: (store) => store.checkpoint(),
    size: (store) => store.size(),
    reclaimSlice: (store) => store.reclaimSlice(),
    defragment: (store) => store.defragment(new AbortController().signal),
    exportImage: (store) => store.exportImage(),
    verify: (store) => store.verify(),
  };

  it.each(Object.entries(methods))(
    '%s works while open and fails once closed',
    async (_n, call) => {
      const store = await open();
      await call(await open());
      await Promise.all([store.close(), store.close()]);
      const failure = await Promise.resolve()
        .then(() => call(store))
        .then(
          () => undefined,
          (error: unknown) => error,
        );
      expect(failure).toBeInstanceOf(MvccError);
      expect(failure).toMatchObject({ code: 'closed' });
    },
  );

  it('fails a view, a cursor, a history and a hash that outlive it', async () => {
    const store = await MvccStore.open(new MemoryBackend(), { limits: { readKeysPerStepMax: 1 } });
    put(store, 'a', 'b', 'c');
    const view = store.readNewest();
    const cursor = view.cursor(EVERYTHING, { keysOnly: true });
    cursor.next(1);
    const history = store.history({ range: EVERYTHING, from: rev(2) });
    const hash = store.hash();
    hash.step();
    await store.close();
    for (const use of [
      () => view.get(key('a')),
      () => view.count(EVERYTHING),
      () => cursor.next(1),
      () => history.next(),
      () => hash.step(),
    ]) {
      expect(use).toThrow(expect.objectContaining({ code: 'closed' }) as Error);
    }
  });

  it('disposes', async () => {
    const backend = new MemoryBackend();
    let outside: MvccStore;
    {
      await using store = await open(backend);
      outside = store;
    }
    expect(() => outside.readNewest()).toThrow(MvccError);
  });

  it('closes the backend when opening fails', async () => {
    const backend = new MemoryBackend();
    backend.begin();
    backend.appendRecord(1, bytes('no record'), bytes(''));
    backend.commit();
    let closed = false;
    backend.close = () => {
      closed = true;
      return Promise.resolve();
    };
    await expect(open(backend)).rejects.toMatchObject({ code: 'corrupt' });
    expect(closed).toBe(true);
  });
});

it('says while it writes much beside transactions', async () => {
  const store = await open();
  put(store, 'a');
  expect(store.isDiskBusy).toBe(false);
  const writing = [store.checkpoint(), store.exportImage()] as const;
  expect(store.isDiskBusy).toBe(true);
  const [, image] = await Promise.all(writing);
  expect(store.isDiskBusy).toBe(false);
  const closing = image.close();
  expect(store.isDiskBusy).toBe(true);
  await closing;
  await store.close();
});

it('says so from the first slice of a compaction or defragmentation to the last', async () => {
  await using store = await open();
  put(store, 'a', 'a');
  const txn = store.begin();
  txn.compact(rev(3));
  txn.end();
  do expect(store.isDiskBusy).toBe(true);
  while (store.compactSlice() !== 'done');
  expect(store.isDiskBusy).toBe(false);
  vi.spyOn(store, 'reclaimSlice').mockReturnValueOnce('more');
  const defragmenting = store.defragment(new AbortController().signal);
  expect(store.isDiskBusy).toBe(true);
  await defragmenting;
  expect(store.isDiskBusy).toBe(false);
});
