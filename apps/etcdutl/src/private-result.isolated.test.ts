/** Goal: a restore works on a volume with fixed file modes, and warns. Method: `node:fs` refuses `chmod`, and reports every mode as open. */
import type { Stats } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { backup, mustRun, newFolder } from './testing/directories.js';

const fs = process.getBuiltinModule('node:fs');

it('restores, and warns that the data are not private', async () => {
  const root = newFolder();
  for (const name of ['statSync', 'lstatSync'] as const) {
    const real = fs[name] as (...args: unknown[]) => Stats | undefined;
    vi.spyOn(fs, name).mockImplementation((...args) => {
      const found = real(...args);
      return typeof found?.mode === 'number'
        ? Object.assign(found, { mode: found.mode | 0o777 })
        : found;
    });
  }
  const chmod = vi.spyOn(fs, 'chmodSync').mockImplementation(() => {
    throw Object.assign(new Error('operation not permitted'), { code: 'EPERM' });
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    fs.rmSync(root, { recursive: true });
  });
  const { stderr } = await mustRun('snapshot', 'restore', backup, '--data-dir', join(root, 'data'));
  expect(chmod).toHaveBeenCalled();
  expect(fs.existsSync(join(root, 'data/member/snap/db'))).toBe(true);
  expect(stderr).toContain('the volume does not let the data be made private');
});

it('succeeds, and warns, if it cannot look at the finished result', async () => {
  const root = newFolder();
  const snap = join(root, 'data/member/snap');
  const real = fs.statSync as (...args: unknown[]) => Stats | undefined;
  vi.spyOn(fs, 'statSync').mockImplementation((...args) => {
    if (args[0] === snap && fs.existsSync(snap))
      throw Object.assign(new Error('i/o error'), { code: 'EIO' });
    return real(...args);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    fs.rmSync(root, { recursive: true });
  });
  const { stderr } = await mustRun('snapshot', 'restore', backup, '--data-dir', join(root, 'data'));
  expect(stderr).toContain('could not check that the data are private');
  expect(stderr).toContain('restored snapshot');
});
