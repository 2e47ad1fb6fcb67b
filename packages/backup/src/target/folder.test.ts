/**
 * Goal: a large file is synced in steps while it is written. One large sync at the end would delay other writers on the
 * same disk.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type * as promises from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { FolderTarget } from './folder.js';

const sizesAtSync = vi.hoisted((): number[] => []);
vi.mock('node:fs/promises', async (importOriginal) => {
  const real = await importOriginal<typeof promises>();
  const open = async (path: string, flags: string) => {
    const file = await real.open(path, flags);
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

it('does not look into lost+found, which a member may not read', async () => {
  const volume = join(folder, 'volume');
  for (const name of ['lost+found', 'cluster']) {
    mkdirSync(join(volume, name), { recursive: true });
    writeFileSync(join(volume, name, 'file'), '');
  }
  expect(await new FolderTarget(volume).list()).toEqual([{ name: 'cluster/file', bytes: 0 }]);
});
