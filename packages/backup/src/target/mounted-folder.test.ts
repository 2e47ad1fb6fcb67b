/** Goal: nothing is read from or written to the disk below a missing mount. Method: a real folder, and a switch for its mount. */
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { UNKNOWN_MOUNT } from '@kv/base/mounts';
import { temporaryDirectory } from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { FolderTarget } from './folder.js';
import { MountedFolder } from './mounted-folder.js';

const { signal } = new AbortController();
const content = (): Readable => Readable.from([Buffer.from('x')]);
const drain = (pages: AsyncIterable<unknown>): Promise<unknown> => Readable.from(pages).toArray();

it('fails every call while the mount is missing, and works once it is back', async () => {
  using directory = temporaryDirectory();
  let isMounted = false;
  const target = new MountedFolder(new FolderTarget(directory.path), '/mnt/b', () => isMounted);
  const calls = [
    () => target.write('h/f', content(), signal),
    () => target.list(),
    () => target.folders(),
    () => drain(target.scan({ folder: 'h' })),
    () => drain(target.read('h/f')),
    () => target.sweep(0),
    () => target.remove('h/f'),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow('/mnt/b is not mounted');
  expect(readdirSync(directory.path)).toEqual([]);
  isMounted = true;
  for (const call of calls) await call();
});

it('does not take a listing for empty if the mount went away during it', async () => {
  using directory = temporaryDirectory();
  const states = [true, false];
  const isMounted = (): boolean => states.shift() === true;
  const target = new MountedFolder(new FolderTarget(directory.path), '/mnt/b', isMounted);
  await expect(target.list()).rejects.toThrow('is not mounted');
});

it('looks at a missing mount, so that autofs mounts it again', async () => {
  using directory = temporaryDirectory();
  const folder = new FolderTarget(directory.path);
  const look = vi.spyOn(folder, 'folders');
  const target = new MountedFolder(folder, '/misc/b', () => look.mock.calls.length > 0);
  await target.write('h/f', content(), signal);
  expect(await target.list()).toHaveLength(1);
});

it('continues a backup in a folder without a known mount, but begins none', async () => {
  using directory = temporaryDirectory();
  const target = new MountedFolder(new FolderTarget(directory.path), UNKNOWN_MOUNT);
  expect(await target.list()).toEqual([]);
  await expect(target.write('h/f', content(), signal)).rejects.toThrow('may not share it');
  expect(readdirSync(directory.path)).toEqual([]);
  mkdirSync(join(directory.path, 'h'));
  await target.write('h/f', content(), signal);
  expect(await target.list()).toHaveLength(1);
});
