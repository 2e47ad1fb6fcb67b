// A large snapshot file is synced in parts, and a small one is not synced at all. The test uses sparse files and
// records the syncs and truncations.
import { readdirSync, truncateSync } from 'node:fs';
import type * as promises from 'node:fs/promises';
import { dirname } from 'node:path';
import { beforeEach, expect, it, vi } from 'vitest';
import { scratch } from '../../../test/scratch.js';
import { LARGE_COPY_BYTES_MIN } from './large-copies.js';
import { SqliteCopies } from './sqlite-copies.js';

const disk = vi.hoisted(() => ({ datasync: vi.fn(), truncate: vi.fn() }));
vi.mock('node:fs/promises', async (importOriginal) => {
  const real = await importOriginal<typeof promises>();
  return {
    ...real,
    open: async (path: string, flags: string) => Object.assign(await real.open(path, flags), disk),
  };
});

const { path } = scratch();
beforeEach(() => {
  vi.resetAllMocks();
});

const copyInThreeParts = (database: string, bytes: number) =>
  new SqliteCopies(database, () => Promise.resolve(undefined)).make(
    bytes,
    [],
    undefined,
    undefined,
    async (_path, target, _rows, { check }) => {
      for (let part = 0; part < 3; part++) await check();
      truncateSync(target, bytes);
      return [];
    },
  );

const copiesBeside = (database: string) =>
  readdirSync(dirname(database)).filter((name) => name.includes('.image-'));

it.each([
  [LARGE_COPY_BYTES_MIN - 1, 0, 0],
  [LARGE_COPY_BYTES_MIN, 3, 15],
])('a copy of %i bytes is flushed %i times and cut %i times', async (bytes, flushes, cuts) => {
  const database = path();
  const image = await copyInThreeParts(database, bytes);
  await Promise.all([image.close(), image.close()]);
  expect(disk.datasync).toHaveBeenCalledTimes(flushes);
  expect(disk.truncate).toHaveBeenCalledTimes(cuts);
  expect(copiesBeside(database)).toEqual([]);
});

it('a copy that the disk has no room for fails, and is removed', async () => {
  const database = path();
  disk.datasync.mockRejectedValue(Object.assign(new Error('no space'), { code: 'ENOSPC' }));
  await expect(copyInThreeParts(database, LARGE_COPY_BYTES_MIN)).rejects.toMatchObject({
    code: 'disk-full',
  });
  expect(copiesBeside(database)).toEqual([]);
});

it('the next part is made while the disk takes one, and no more; a failure of the last one counts', async () => {
  const database = path();
  const ends: ((error?: Error) => void)[] = [];
  disk.datasync.mockImplementation(
    () =>
      new Promise((resolve, reject) =>
        ends.push((error) => {
          if (error) reject(error);
          else resolve(undefined);
        }),
      ),
  );
  let parts = 0;
  const copies = new SqliteCopies(database, () => Promise.resolve(undefined));
  const copy = copies.make(
    LARGE_COPY_BYTES_MIN,
    [],
    undefined,
    undefined,
    async (_p, _t, _r, plan) => {
      for (; parts < 2; parts++) await plan.check();
      return [];
    },
  );
  await expect.poll(() => ends.length).toBe(1);
  expect(parts).toBe(1);
  ends[0]?.();
  await expect.poll(() => ends.length).toBe(2);
  expect(parts).toBe(2);
  ends[1]?.(Object.assign(new Error('no space'), { code: 'ENOSPC' }));
  await expect(copy).rejects.toMatchObject({ code: 'disk-full' });
  expect(copiesBeside(database)).toEqual([]);
});

it('a copy whose caller has gone is freed in steps', async () => {
  const database = path();
  const leaving = new AbortController();
  const copies = new SqliteCopies(database, () => Promise.resolve(undefined));
  const copy = copies.make(
    LARGE_COPY_BYTES_MIN,
    [],
    leaving.signal,
    undefined,
    async (_p, target, _r, plan) => {
      truncateSync(target, LARGE_COPY_BYTES_MIN / 2);
      leaving.abort(new Error('gone'));
      await plan.check();
      return [];
    },
  );
  await expect(copy).rejects.toThrow('gone');
  expect(disk.truncate).toHaveBeenCalledTimes(7);
  expect(copiesBeside(database)).toEqual([]);
});

it('a copy whose space the store needs goes at once', async () => {
  const database = path();
  let freeBytes = 10 * LARGE_COPY_BYTES_MIN;
  const copies = new SqliteCopies(database, () => Promise.resolve(freeBytes));
  await copies.make(LARGE_COPY_BYTES_MIN, [], undefined, undefined, (_path, target) => {
    truncateSync(target, LARGE_COPY_BYTES_MIN);
    return Promise.resolve([]);
  });
  freeBytes = 0;
  await copies.keepRoom();
  expect(disk.truncate).not.toHaveBeenCalled();
  expect(copiesBeside(database)).toEqual([]);
});
