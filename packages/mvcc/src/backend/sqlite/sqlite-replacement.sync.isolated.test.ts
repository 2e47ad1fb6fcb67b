/** Goal: a replacement is not reported as committed if its new name may be lost. Method: a disk on which syncing a directory fails. */
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { stageReplacement } from './sqlite-replacement.js';

vi.mock('node:fs/promises', async (importOriginal) => {
  const original = await importOriginal<typeof fs>();
  const open = async (path: string, flags: string): Promise<fs.FileHandle> => {
    const handle = await original.open(path, flags);
    if (statSync(path).isDirectory()) {
      handle.sync = () => Promise.reject(Object.assign(new Error('I/O error'), { code: 'EIO' }));
    }
    return handle;
  };
  return { ...original, open };
});

it('fails if the directory cannot be synced', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'kv-replacement-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  writeFileSync(join(folder, 'new'), '');
  await expect(stageReplacement(join(folder, 'db'), join(folder, 'new'))).rejects.toMatchObject({
    code: 'EIO',
  });
});
