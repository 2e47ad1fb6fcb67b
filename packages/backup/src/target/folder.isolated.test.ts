/**
 * Goal: a large file is synced in steps while it is written. One large sync at the end would delay other writers on the
 * same disk.
 */
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type * as promises from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, expect, it, vi } from 'vitest';
import { FolderTarget } from './folder.js';
import { openPlace } from './open-target.js';

const sizesAtSync = vi.hoisted((): number[] => []);
vi.mock('node:fs/promises', async (importOriginal) => {
  const real = await importOriginal<typeof promises>();
  const open = async (path: string, flags: string, mode?: number) => {
    const file = await real.open(path, flags, mode);
    file.sync = async () => {
      const found = await file.stat();
      if (found.isFile()) sizesAtSync.push(found.size);
    };
    return file;
  };
  return { ...real, open };
});

const folder = mkdtempSync(join(tmpdir(), 'kv-backup-folder-'));
afterAll(() => {
  rmSync(folder, { recursive: true });
});

const MIB = 1024 * 1024;

async function* chunks(mebibytes: number): AsyncGenerator<Uint8Array> {
  for (let n = 0; n < mebibytes; n++) yield await Promise.resolve(new Uint8Array(MIB));
}

it('a few mebibytes wait for the disk at most', async () => {
  await new FolderTarget(folder).write('image', chunks(15), new AbortController().signal);
  expect(sizesAtSync.map((bytes) => bytes / MIB)).toEqual([4, 8, 12, 15]);
});

it.each([0, 100, 4096, 4097, 3 * MIB])(
  'reads %i bytes into buffers that suit that size',
  async (size) => {
    const content = Buffer.alloc(size, 'seven b');
    writeFileSync(join(folder, 'sized'), content);
    const read: Uint8Array[] = [];
    for await (const chunk of new FolderTarget(folder).read('sized')) read.push(chunk);
    expect(Buffer.concat(read).equals(content)).toBe(true);
    expect(read.length).toBeLessThan(8);
    for (const { buffer } of read)
      expect(buffer.byteLength).toBeLessThanOrEqual(size < MIB ? MIB / 8 : MIB);
  },
);

it('does not look into lost+found, which a member may not read', async () => {
  const volume = join(folder, 'volume');
  for (const name of ['lost+found', 'cluster']) {
    mkdirSync(join(volume, name), { recursive: true });
    writeFileSync(join(volume, name, 'file'), '');
  }
  expect(await new FolderTarget(volume).list()).toEqual([{ name: 'cluster/file', bytes: 0 }]);
});

it('lists exactly the names after any given one, at any depth', async () => {
  const root = join(folder, 'deep');
  const names = ['a', 'b-1', 'b/c-1', 'b/c/1', 'b/c/2', 'b/d', 'b0/e', 'c'];
  const target = new FolderTarget(root);
  for (const name of names) await target.write(name, chunks(0), new AbortController().signal);
  for (const after of ['', 'b', 'b/', 'b/c', 'b/c/', 'b/c0', 'b0', 'z', ...names]) {
    const listed = (await target.list(after)).map(({ name }) => name);
    expect(listed, after).toEqual(names.filter((name) => name > after));
  }
});

it("keeps an embedded store's backup from other users", async () => {
  const target = await openPlace({ address: folder, below: 'private' });
  await target.write('file', Readable.from([Buffer.from('data')]), new AbortController().signal);
  const modes = ['private', 'private/file'].map(
    (name) => statSync(join(folder, name)).mode & 0o777,
  );
  expect(modes).toEqual([0o700, 0o600]);
});
