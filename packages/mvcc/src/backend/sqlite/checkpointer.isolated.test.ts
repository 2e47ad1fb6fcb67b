// Goal: a checkpoint reports as durable only what a sync of SQLite's WAL has covered. Method: intercept the store's
// syncs of the WAL. Killing a process would not reveal a missing sync, because the page cache survives it.
// Promise: durable
import { fdatasync, fstatSync, statSync } from 'node:fs';
import type * as fs from 'node:fs';
import type * as promises from 'node:fs/promises';
import { constants } from 'node:os';
import Database from 'better-sqlite3';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { bytes, key, NO_LEASE, request, scratch } from '../../../test/scratch.js';
import { MvccStore } from '../../store.js';
import { SqliteBackend } from './sqlite-backend.js';

const disk = vi.hoisted(() => ({
  synced: [] as string[],
  failure: undefined as Error | undefined,
}));

vi.mock('node:fs/promises', async (importOriginal) => {
  const real = await importOriginal<typeof promises>();
  return {
    ...real,
    open: async (path: string, flags: string) => {
      const file = await real.open(path, flags);
      const datasync = file.datasync.bind(file);
      file.datasync = async () => {
        if (disk.failure !== undefined) throw disk.failure;
        disk.synced.push(path);
        await datasync();
      };
      return file;
    },
  };
});

vi.mock('node:fs', async (importOriginal) => {
  const real = await importOriginal<typeof fs>();
  return { ...real, fdatasync: vi.fn(real.fdatasync) };
});

const { path } = scratch();

async function storeWithOneKey(database: string): Promise<MvccStore> {
  const store = await MvccStore.open(await SqliteBackend.open(database));
  const txn = store.begin();
  request(txn, () => txn.put(key('a'), bytes('1'), NO_LEASE));
  txn.setConsistentIndex({ index: 7, term: 2 });
  txn.end();
  return store;
}

/** Opens a long read transaction, as a snapshot does, so that later commits cannot be checkpointed out of the WAL. */
function beginReading(database: string): Database.Database {
  const reader = new Database(database);
  reader.exec('BEGIN');
  reader.prepare('SELECT count(*) FROM row').get();
  return reader;
}

/** Opens a backend whose last checkpoint left 9 MB in the WAL because of a reader, which has since finished. */
async function withBacklog(logBytesMax: number): Promise<SqliteBackend> {
  const database = path();
  const backend = await SqliteBackend.open(database, { logBytesMax });
  const reader = beginReading(database);
  backend.begin();
  backend.writeRow('b', bytes('row'), new Uint8Array(9_000_000));
  backend.commit();
  await backend.checkpoint();
  reader.close();
  vi.mocked(fdatasync).mockClear();
  return backend;
}

beforeEach(() => {
  disk.synced.length = 0;
  disk.failure = undefined;
});

describe('a checkpoint', () => {
  it("resolves after SQLite's log was synced, with the index that is in it", async () => {
    const database = path();
    const store = await storeWithOneKey(database);
    expect(disk.synced).toEqual([]);
    expect(await store.checkpoint()).toEqual({ index: 7, term: 2 });
    expect(disk.synced).toEqual([`${database}-wal`]);
    await store.close();
  });

  it("syncs what it has moved, by a descriptor that stays open as long as SQLite's locks", async () => {
    const database = path();
    const store = await storeWithOneKey(database);
    vi.mocked(fdatasync).mockClear();
    await store.checkpoint();
    const descriptor = vi.mocked(fdatasync).mock.lastCall?.[0] ?? -1;
    expect(fstatSync(descriptor).ino).toBe(statSync(database).ino);
    await store.close();
    expect(() => fstatSync(descriptor)).toThrow('EBADF');
  });

  it("in a calm store leaves the syncs to SQLite's own move, unless a reader holds frames back", async () => {
    const backend = await SqliteBackend.open(path());
    await backend.writeInThread();
    let writes = 0;
    const writeAndCheckpoint = async (): Promise<void> => {
      backend.begin();
      backend.writeRow('b', bytes('row'), bytes(String(++writes)));
      backend.commit();
      await backend.checkpoint();
    };
    vi.mocked(fdatasync).mockClear();
    await writeAndCheckpoint();
    expect([backend.size().logBytes, disk.synced]).toEqual([0, []]);
    expect(fdatasync).not.toHaveBeenCalled();
    const reader = beginReading(backend.name);
    await writeAndCheckpoint();
    expect(disk.synced).toEqual([`${backend.name}-wal`]);
    reader.close();
    await backend.close();
  });

  it('asked for while one runs is another one, shared by all who ask meanwhile', async () => {
    const store = await storeWithOneKey(path());
    await Promise.all([store.checkpoint(), store.checkpoint(), store.checkpoint()]);
    expect(disk.synced).toHaveLength(2);
    await store.close();
  });

  it.each([
    ['too long a log', 4096, [true]],
    ['a short log', 64 * 1024 * 1024, []],
  ])(
    'of %s asks for a pause, and that what is open be committed in it',
    async (_, logBytesMax, expected) => {
      const backend = await SqliteBackend.open(path(), { logBytesMax });
      for (let row = 0; row < 20; row++) {
        backend.begin();
        backend.writeRow('b', bytes(`k${row}`), new Uint8Array(1000));
        backend.commit();
      }
      const pauses: boolean[] = [];
      await backend.checkpoint(() => {
        pauses.push(backend.gate() !== undefined);
      });
      expect(pauses).toEqual(expected);
      expect(backend.gate()).toBeUndefined();
      await backend.close();
    },
  );

  it('asks for no pause while a copy keeps what is in the log', async () => {
    const database = path();
    const backend = await SqliteBackend.open(database, { logBytesMax: 40_000 });
    const reader = beginReading(database);
    backend.begin();
    backend.writeRow('b', bytes('row'), new Uint8Array(100_000));
    backend.commit();
    const commitOpen = vi.fn();
    await backend.checkpoint(commitOpen);
    expect(commitOpen).not.toHaveBeenCalled();
    reader.exec('COMMIT');
    await backend.checkpoint(commitOpen);
    expect(commitOpen).toHaveBeenCalledOnce();
    reader.close();
    await backend.close();
  });

  it('leaves no work behind, however large the file is that the log was in', async () => {
    const database = path();
    const backend = await SqliteBackend.open(database);
    const write = (row: string, size: number): void => {
      backend.begin();
      backend.writeRow('b', bytes(row), new Uint8Array(size));
      backend.commit();
    };
    write('large', 4_000_000);
    expect(backend.size().logBytes).toBeGreaterThan(4_000_000);
    await backend.checkpoint();
    expect(backend.size().logBytes).toBe(0);
    expect(statSync(`${database}-wal`).size).toBeGreaterThan(4_000_000);
    // SQLite restarts the WAL at the beginning of its file.
    write('small', 10);
    const { logBytes } = backend.size();
    expect(logBytes).toBeGreaterThan(0);
    expect(logBytes).toBeLessThan(100_000);
    // During a transaction, the backend reports the WAL size from before the transaction.
    backend.begin();
    expect(backend.size().logBytes).toBe(logBytes);
    backend.writeRow('b', bytes('large'), new Uint8Array(3_000_000));
    backend.commit();
    backend.begin();
    expect(backend.size().logBytes).toBeGreaterThan(3_000_000);
    backend.rollback();
    await backend.close();
  });

  it.each([
    ['ENOSPC', Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })],
    ['EDQUOT', Object.assign(new Error('quota'), { errno: -constants.errno.EDQUOT })],
  ])('says that the disk is full when its sync fails with %s', async (_, failure) => {
    const store = await storeWithOneKey(path());
    disk.failure = failure;
    await expect(store.checkpoint()).rejects.toMatchObject({ code: 'disk-full' });
    await store.close();
  });

  it('of which the sync fails promises nothing, and is the end of the store', async () => {
    const store = await storeWithOneKey(path());
    disk.failure = Object.assign(new Error('EIO: simulated'), { code: 'EIO' });
    await expect(store.checkpoint()).rejects.toMatchObject({ code: 'io' });
    expect(() => store.begin()).toThrow(expect.objectContaining({ code: 'poisoned' }) as Error);
    await store.close();
  });
});

describe('what a copy has kept in the log', () => {
  it('is synced while it is moved, not only afterwards', async () => {
    const backend = await withBacklog(64_000_000);
    await backend.checkpoint();
    expect(backend.size().logBytes).toBe(0);
    expect(vi.mocked(fdatasync).mock.calls.length).toBeGreaterThan(1);
    vi.mocked(fdatasync).mockClear();
    await backend.checkpoint();
    expect(fdatasync).toHaveBeenCalledOnce();
    await backend.close();
  });

  it('is cut off the file before writes pause', async () => {
    const backend = await withBacklog(1_000_000);
    const pauses: number[] = [];
    await backend.checkpoint(() => {
      if (backend.gate() !== undefined) pauses.push(statSync(`${backend.name}-wal`).size);
      backend.begin();
      backend.writeRow('b', bytes('open'), bytes(String(pauses.length)));
      backend.commit();
    });
    expect(pauses).toEqual([1_250_000]);
    await backend.close();
  });

  it('fails the checkpoint if one of those syncs fails, though the next would succeed', async () => {
    const backend = await withBacklog(64_000_000);
    vi.mocked(fdatasync).mockImplementationOnce((_, done) => {
      done(Object.assign(new Error('EIO: simulated'), { code: 'EIO' }));
    });
    await expect(backend.checkpoint()).rejects.toMatchObject({ code: 'io' });
    expect(fdatasync).toHaveBeenCalledOnce();
    await backend.close();
  });
});
