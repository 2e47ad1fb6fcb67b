// Tests the data formats of a store, on SQLite files and in memory: a format is raised within the batch of a log entry,
// kept by copies, and refused by a release that does not know it. Also tests the revision times that format 2 adds.
import { writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { bytes, finish, inMemory, key, NO_LEASE, request, rev, scratch } from '../test/scratch.js';
import type { Backend } from './backend/backend.js';
import { SqliteBackend } from './backend/sqlite/sqlite-backend.js';
import { newestFormat } from './formats/formats.js';
import type { MvccLimits } from './api/limits.js';
import type { Revision } from './model.js';
import { MvccStore } from './store.js';
import { MemoryBackend } from './testing/memory-backend.js';

const { path } = scratch();
const files = new Map<string, Uint8Array>();

/** How to create, reopen and copy the stores of one kind of backend. */
interface Kind {
  readonly create: () => Promise<Backend>;
  readonly reopen: (backend: Backend) => Promise<Backend>;
  /** Opens a snapshot copy of the backend as a second backend, beside the first. */
  readonly receive: (
    image: Uint8Array,
    beside: Backend,
  ) => Promise<{ readonly file: string; readonly backend: Backend }>;
}

const sqlite: Kind = {
  create: () => SqliteBackend.open(path()),
  reopen: (backend) => SqliteBackend.open(backend.name),
  async receive(image, beside) {
    const file = `${beside.name}.received`;
    writeFileSync(file, image);
    return { file, backend: await SqliteBackend.open(file, { locked: false }) };
  },
};

const memory: Kind = {
  create: () =>
    Promise.resolve(
      new MemoryBackend({ readFile: (name) => files.get(name) ?? new Uint8Array(0) }),
    ),
  reopen: (backend) => Promise.resolve(inMemory(backend).crash(Infinity)),
  receive(image) {
    files.set('received', image);
    return Promise.resolve({ file: 'received', backend: MemoryBackend.fromImage(image) });
  },
};

const open = (backend: Backend, limits: Partial<MvccLimits> = {}): Promise<MvccStore> =>
  MvccStore.open(backend, { verify: true, limits });

/** Runs `work` in a batch of its own. */
function batch(store: MvccStore, work: () => void): void {
  const txn = store.begin();
  work();
  txn.end();
}

/** Makes one put for each time, and records that time for it. Returns the revisions of the puts. */
function putAt(store: MvccStore, ...times: readonly number[]): Revision[] {
  return times.map((timeMs) => {
    const txn = store.begin();
    const revision = rev(request(txn, () => txn.put(key(`k${timeMs % 3}`), bytes('v'), NO_LEASE)));
    store.revisionTimes.record(revision, timeMs);
    txn.end();
    return revision;
  });
}

async function raisedStore(kind: Kind, limits?: Partial<MvccLimits>): Promise<MvccStore> {
  const store = await open(await kind.create(), limits);
  batch(store, () => {
    store.raiseFormat(2);
  });
  return store;
}

async function imageOf(store: MvccStore): Promise<Uint8Array> {
  const image = await store.exportImage();
  const parts: Uint8Array[] = [];
  for await (const chunk of image.chunks) parts.push(chunk);
  await image.close();
  return Buffer.concat(parts);
}

function compact(store: MvccStore, revision: Revision): void {
  const txn = store.begin();
  expect(txn.compact(revision)).toEqual({ type: 'scheduled' });
  txn.end();
}

describe.each([
  ['SqliteBackend', sqlite],
  ['MemoryBackend', memory],
] as const)('data formats on %s', (_name, kind) => {
  it('a new store has format 1 and keeps it until it is raised', async () => {
    const backend = await kind.create();
    const store = await open(backend);
    expect([store.format, store.newestFormat]).toEqual([1, newestFormat]);
    expect(() => {
      putAt(store, 5);
    }).toThrow('data format 2');
    expect(store.revisionTimes.revisionAt(Infinity)).toBeUndefined();
  });

  it('rises within the batch, once, and is still there after a restart', async () => {
    const backend = await kind.create();
    const store = await open(backend);
    const txn = store.begin();
    request(txn, () => txn.put(key('a'), bytes('v'), NO_LEASE));
    store.raiseFormat(2);
    store.raiseFormat(2);
    expect(store.format).toBe(2);
    txn.setConsistentIndex({ index: 1, term: 1 });
    txn.end();
    batch(store, () => {
      store.raiseFormat(2);
    });
    await store.checkpoint();
    await store.close();
    const again = await open(await kind.reopen(backend));
    expect([again.format, again.revision, again.consistentIndex.index]).toEqual([2, 2, 1]);
    expect(again.verify()).toEqual([]);
    await again.close();
  });

  it('does not rise if the batch is given up', async () => {
    const backend = await kind.create();
    const store = await open(backend);
    batch(store, () => undefined);
    await store.checkpoint();
    const txn = store.begin();
    store.raiseFormat(2);
    txn.abort(new Error('no'));
    await store.close();
    const again = await open(await kind.reopen(backend));
    expect(again.format).toBe(1);
    await again.close();
  });

  it('refuses to fall, to rise above what the release knows, and to change outside of a batch', async () => {
    const store = await raisedStore(kind);
    expect(() => {
      store.raiseFormat(2);
    }).toThrow('between requests of a batch');
    const txn = store.begin();
    expect(() => {
      store.raiseFormat(1);
    }).toThrow('never falls');
    expect(() => {
      store.raiseFormat(newestFormat + 1);
    }).toThrow(expect.objectContaining({ code: 'newer-schema' }) as Error);
    expect(store.format).toBe(2);
    request(txn, () => txn.put(key('a'), bytes('v'), NO_LEASE));
    txn.end();
    await store.close();
  });

  it('is that of a copy, also where the copy takes the place of an older store', async () => {
    const leader = await raisedStore(kind);
    const [first, second] = putAt(leader, 10, 20);
    const image = await imageOf(leader);
    const backend = await kind.create();
    const follower = await open(backend);
    const { revisionTimes } = follower;
    const received = await kind.receive(image, backend);
    const prepared = await follower.prepare(received.file, received.backend);
    expect(follower.format).toBe(1);
    await follower.install(prepared);
    expect(follower.format).toBe(2);
    expect([10, 19, 20].map((at) => revisionTimes.revisionAt(at))).toEqual([first, first, second]);
    putAt(follower, 30);
    putAt(leader, 30);
    expect(finish(follower.hash())).toBe(finish(leader.hash()));
    await follower.close();
    await leader.close();
  });
});

describe.each([
  ['SqliteBackend', sqlite],
  ['MemoryBackend', memory],
] as const)('revision times on %s', (_name, kind) => {
  it('give the newest revision at or before a time, also within a batch and after a restart', async () => {
    const backend = await kind.create();
    const store = await open(backend);
    batch(store, () => {
      store.raiseFormat(2);
      expect(store.revisionTimes.revisionAt(5)).toBeUndefined();
    });
    const [a, b, c] = putAt(store, 100, 200, 200);
    const times = [99, 100, 199.5, 200, Infinity];
    const expected = [undefined, a, a, c, c];
    const read = ({ revisionTimes }: MvccStore): unknown[] =>
      times.map((at) => revisionTimes.revisionAt(at));
    expect(b).toBeLessThan(c ?? 0);
    expect(read(store)).toEqual(expected);
    await store.checkpoint();
    await store.close();
    const again = await open(await kind.reopen(backend));
    expect(read(again)).toEqual(expected);
    const [d] = putAt(again, 200);
    expect(again.revisionTimes.revisionAt(200)).toBe(d);
    await again.close();
  });

  it('can be deleted, including one that is not written yet, and recorded anew', async () => {
    const backend = await kind.create();
    const store = await open(backend);
    batch(store, () => {
      store.raiseFormat(2);
    });
    putAt(store, 100, 200);
    await store.checkpoint();
    putAt(store, 300);
    batch(store, () => {
      store.clearRevisionTimes();
    });
    expect(store.revisionTimes.revisionAt(Infinity)).toBeUndefined();
    const [later] = putAt(store, 250);
    await store.checkpoint();
    await store.close();
    const again = await open(await kind.reopen(backend));
    const found = [200, 250, 300].map((at) => again.revisionTimes.revisionAt(at));
    expect(found).toEqual([undefined, later, later]);
    await again.close();
  });

  it('never fall, whatever the clocks of leaders say, and idle time leaves the first time of a revision', async () => {
    const store = await raisedStore(kind);
    const [, second] = putAt(store, 500, 400);
    batch(store, () => {
      store.revisionTimes.record(store.revision, 900);
    });
    expect(store.revisionTimes.revisionAt(499)).toBeUndefined();
    expect(store.revisionTimes.revisionAt(500)).toBe(second);
    const [third] = putAt(store, 600);
    expect(store.revisionTimes.revisionAt(899)).toBe(third);
    await store.close();
  });

  it('of compacted revisions are removed in slices, and the answer does not depend on that', async () => {
    const backend = await kind.create();
    const store = await open(backend, { compactionRecordsMax: 10 });
    batch(store, () => {
      store.raiseFormat(2);
    });
    const revisions = putAt(store, ...Array.from({ length: 100 }, (_, i) => 1000 + i));
    const kept = revisions[60] ?? rev(0);
    compact(store, kept);
    const answers = (): unknown[] =>
      [999, 1000, 1030, 1059, 1060, 1061, 1099].map((at) => store.revisionTimes.revisionAt(at));
    const [first] = revisions;
    const expected = [undefined, first, first, first, kept, revisions[61], revisions[99]];
    let slices = 0;
    do {
      expect(answers()).toEqual(expected);
      slices++;
    } while (store.compactSlice() === 'more');
    expect(slices).toBeGreaterThan(5);
    expect(answers()).toEqual(expected);
    await store.checkpoint();
    expect(backend.formats?.scanTimes(-1, 1000)).toHaveLength(1 + 40);
    expect(store.read(first ?? rev(0))).toMatchObject({ type: 'compacted' });

    compact(store, store.revision);
    while (store.compactSlice() === 'more');
    expect(backend.formats?.scanTimes(-1, 1000)).toHaveLength(2);
    // A time below the newest recorded one must still be raised to it after a restart, as on the members that did not
    // restart.
    await store.checkpoint();
    await store.close();
    const again = await open(await kind.reopen(backend));
    const [next] = putAt(again, 5);
    expect(again.revisionTimes.revisionAt(1098)).toBe(first);
    expect(again.revisionTimes.revisionAt(1099)).toBe(next);
    await again.close();
  });

  it('are no part of the hashes that members compare', async () => {
    const plain = await open(await kind.create());
    const timed = await raisedStore(kind);
    for (let i = 0; i < 5; i++) {
      batchPut(plain);
      putAt(timed, 3 * i);
    }
    expect(finish(timed.hash())).toBe(finish(plain.hash()));
    expect(finish(timed.hashKv())).toEqual(finish(plain.hashKv()));
    await plain.close();
    await timed.close();
  });

  it('that were lost or changed on the disk are damage', async () => {
    for (const damage of ['lost', 'changed'] as const) {
      const backend = await kind.create();
      const store = await open(backend);
      batch(store, () => {
        store.raiseFormat(2);
      });
      putAt(store, 10, 20, 30);
      await store.checkpoint();
      await store.close();
      const damaged = await kind.reopen(backend);
      const row = damaged.formats?.findTime(20);
      damaged.begin();
      if (damage === 'lost') damaged.formats?.deleteTimes(20, 20);
      else if (row !== undefined)
        damaged.formats?.writeTime({ ...row, revision: row.revision + 1 });
      damaged.commit();
      await expect(open(damaged)).rejects.toMatchObject({ code: 'corrupt' });
    }
  });
});

/** Makes the same put that `putAt` makes for a time divisible by 3. */
function batchPut(store: MvccStore): void {
  const txn = store.begin();
  request(txn, () => txn.put(key('k0'), bytes('v'), NO_LEASE));
  txn.end();
}

describe('a member of an older release', () => {
  it('refuses a copy of a format that it does not know, and a store of its own that was raised', async () => {
    const leader = await raisedStore(memory);
    const image = await imageOf(leader);
    const old = await open(new MemoryBackend({ newestFormat: 1 }));
    expect(old.newestFormat).toBe(1);
    await expect(old.prepare('copy', MemoryBackend.fromImage(image))).rejects.toMatchObject({
      code: 'newer-schema',
    });
    await expect(open(MemoryBackend.fromImage(image, { newestFormat: 1 }))).rejects.toMatchObject({
      code: 'newer-schema',
      message: expect.stringContaining('data format 2') as string,
    });
    await old.close();
  });
});
