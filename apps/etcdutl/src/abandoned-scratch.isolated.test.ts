/** Which scratch folders a command removes for others. `tests/backup/encrypted-backup.slow.test.ts` kills real commands. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { claim } from './abandoned-scratch.js';
import { withJanitor } from './janitor.js';
import { withScratch } from './scratch.js';

afterEach(() => {
  vi.unstubAllEnvs();
});

it('removes an abandoned folder, but none that is in use, was never claimed, or is a link', async () => {
  using parent = fs.mkdtempDisposableSync(join(tmpdir(), 'kv-scratch-'));
  vi.stubEnv('TMPDIR', parent.path);
  const folderOf = (name: string): string => {
    const path = join(parent.path, name);
    fs.mkdirSync(path);
    fs.writeFileSync(join(path, 'db'), 'data');
    return path;
  };
  claim(folderOf('kvutl-abandoned'))[Symbol.dispose]();
  claim(folderOf('linked'))[Symbol.dispose]();
  fs.symlinkSync('linked', join(parent.path, 'kvutl-link'));
  folderOf('kvutl-notes');
  using _busy = claim(folderOf('kvutl-busy'));
  const kept = ['kvutl-busy', 'kvutl-link', 'kvutl-notes', 'linked'];

  await withScratch((outer) =>
    withScratch((inner) => {
      const expected = [...kept, basename(outer), basename(inner)];
      expect(fs.readdirSync(parent.path).sort()).toEqual(expected.sort());
      return Promise.resolve();
    }),
  );

  expect(fs.readdirSync(parent.path).sort()).toEqual(kept);
  expect(kept.filter((name) => !fs.existsSync(join(parent.path, name, 'db')))).toEqual([]);
});

it('never puts decrypted data beside the backup', async () => {
  using volume = fs.mkdtempDisposableSync(join(tmpdir(), 'kv-scratch-'));
  const source = join(fs.realpathSync(volume.path), 'snapshot');
  fs.writeFileSync(source, '');
  vi.stubEnv('TMPDIR', join(source, 'unusable'));
  const parent = (): Promise<string> =>
    withScratch((folder) => Promise.resolve(dirname(folder)), { source, bytes: 1 });

  expect(await parent()).toBe(dirname(source));
  await expect(withJanitor(parent)).rejects.toThrow('set TMPDIR');
});
