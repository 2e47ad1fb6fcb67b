// Copies of the database never take the disk space that the store itself needs. Method: a file system whose free bytes the test sets.
import { readdirSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { describe, expect, it } from 'vitest';
import { bytes, key, NO_LEASE, request, scratch } from '../../test/scratch.js';
import type { StoreImage } from '../api/options.js';
import { MvccStore } from '../store.js';
import { SqliteBackend } from './sqlite/sqlite-backend.js';
import { SqliteCopies, type WriteCopy } from './sqlite/sqlite-copies.js';

const MIB = 1024 * 1024;
const { path } = scratch();

interface Disk {
  /** The free bytes to report, or undefined to play a file system that reports none. */
  free: number | undefined;
  /** Called each time the backend asks for the free space. */
  asked: () => void;
}

/** Opens a store slightly larger than `mebibytes`, with a fake report of free space. */
async function storeOf(
  mebibytes: number,
): Promise<{ readonly disk: Disk; readonly store: MvccStore; readonly copies: () => string[] }> {
  const database = path();
  const disk: Disk = { free: 1024 * MIB, asked: () => undefined };
  const backend = await SqliteBackend.open(database, {
    freeBytes: () => {
      disk.asked();
      return Promise.resolve(disk.free);
    },
  });
  const store = await MvccStore.open(backend);
  for (let n = 0; n < mebibytes; n++) put(store, `key-${n}`, 'v'.repeat(MIB));
  const copies = (): string[] =>
    readdirSync(dirname(database)).filter((name) => name.startsWith(`${basename(database)}.image`));
  return { disk, store, copies };
}

function put(store: MvccStore, name: string, value = 'v'): void {
  const txn = store.begin();
  request(txn, () => txn.put(key(name), bytes(value), NO_LEASE));
  txn.end();
}

async function sizeOf(image: StoreImage): Promise<number> {
  let size = 0;
  for await (const chunk of image.chunks) size += chunk.length;
  return size;
}

const full = { code: 'disk-full', message: expect.stringContaining('no space left') as string };

describe('a copy', () => {
  it('is refused, with the bytes that it needs and that are free, before anything is written', async () => {
    const { disk, store, copies } = await storeOf(4);
    disk.free = 5 * MIB;
    await expect(store.exportImage()).rejects.toMatchObject({
      code: 'disk-full',
      message: expect.stringMatching(
        /no space left on device .* takes 4\.\d MB, 42\.\d MB must stay free .* 5\.2 MB are free\. .* at least 4[12] MB more$/,
      ) as string,
    });
    expect(copies()).toEqual([]);
    put(store, 'after');
    await store.checkpoint();
    disk.free = 50 * MIB;
    await (await store.exportImage()).close();
    await store.close();
  });

  it('is made where the file system does not say how much is free', async () => {
    const { disk, store } = await storeOf(1);
    disk.free = undefined;
    const image = await store.exportImage();
    expect(await sizeOf(image)).toBe(image.bytes);
    await store.close();
  });

  it('shares the free space with those that are being made', async () => {
    const { disk, store, copies } = await storeOf(20);
    // This free space is enough for one database copy of 20 MiB and the 72 MiB that must stay free beside it, but not
    // for two copies.
    disk.free = 100 * MIB;
    const results = await Promise.allSettled([store.exportImage(), store.exportImage()]);
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
    expect(results[1]).toMatchObject({
      reason: {
        code: 'disk-full',
        message: expect.stringContaining('other copies under way take 21') as string,
      },
    });
    expect(copies()).toHaveLength(1);
    await store.close();
  });

  it.each([70, 1])('that is given up at %i MB names that size, and the remedy', async (size) => {
    let free = 90 * MIB;
    const copies = new SqliteCopies(path(), () => Promise.resolve(free));
    const write: WriteCopy = async (_path, _target, _rows, { room, check }) => {
      room.written(size * 1e6);
      free = 10 * MIB;
      await check();
      return [];
    };
    await expect(copies.make(2 * MIB, [], undefined, undefined, write)).rejects.toThrow(
      new RegExp(`had reached ${size}\\.0 MB by then.*more room on the member's disk`),
    );
  });

  it('is given up while it is written, as soon as the member needs the space', async () => {
    const { disk, store, copies } = await storeOf(40);
    let written = 0;
    disk.asked = () => {
      // The first query for free space comes before the copy's file exists, and is not counted.
      if (copies().length > 0) written++;
      if (written === 2) disk.free = 10 * MIB;
    };
    await expect(store.exportImage()).rejects.toMatchObject(full);
    expect(written).toBe(2);
    expect(copies()).toEqual([]);
    put(store, 'after');
    await store.checkpoint();
    await store.close();
  });

  it('is given up while it is read, before a checkpoint needs the space', async () => {
    const { disk, store, copies } = await storeOf(4);
    const image = await store.exportImage();
    const chunks = image.chunks[Symbol.asyncIterator]();
    expect((await chunks.next()).done).toBe(false);
    await store.checkpoint();
    expect((await chunks.next()).done).toBe(false);
    disk.free = 10 * MIB;
    await store.checkpoint();
    expect(copies()).toEqual([]);
    await expect(chunks.next()).rejects.toMatchObject(full);
    await image.close();
    put(store, 'after');
    await store.close();
  });

  it('is given up when its caller has gone, and when the store closes', async () => {
    const { disk, store, copies } = await storeOf(40);
    const caller = new AbortController();
    disk.asked = () => {
      if (copies().length > 0) caller.abort(new Error('gone'));
    };
    await expect(store.exportImage(caller.signal)).rejects.toThrow('gone');
    expect(copies()).toEqual([]);
    let closing: Promise<void> | undefined;
    disk.asked = () => {
      if (copies().length > 0) closing ??= store.close();
    };
    await expect(store.exportImage()).rejects.toMatchObject({ code: 'closed' });
    await closing;
    expect(copies()).toEqual([]);
  });
});

describe('a file that comes from another member', () => {
  it('is refused if the store needs the space itself', async () => {
    const { disk, store } = await storeOf(1);
    disk.free = 400 * MIB;
    await store.assertRoom(100 * MIB);
    await expect(store.assertRoom(200 * MIB)).rejects.toMatchObject(full);
    await store.close();
  });
});

it('names defrag, and no copy, if there is no room for shrinking', async () => {
  const { disk, store } = await storeOf(1);
  disk.free = 20 * MIB;
  // A negative spare makes it take a step although no page is free.
  await expect(store.shrink(-1)[Symbol.asyncIterator]().next()).rejects.toThrow(
    /for a step of shrinking: it takes 8.4 MB.*kvctl defrag/,
  );
  await store.close();
});
