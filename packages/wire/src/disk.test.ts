/** Goal: free space is counted in the right unit, and only a system that cannot sync directories gets away without it. */
import { expect, it, vi } from 'vitest';
import { availableBytes, syncDirectoryNow } from './disk.js';

it.each([
  ['virtiofs', { blocks: 9, bavail: 2, bsize: 1_048_576, frsize: 4096 }, 8192],
  ['a Node without frsize', { blocks: 9, bavail: 2, bsize: 512 }, 1024],
  ['a file system without a size', { blocks: 0, bavail: 0, bsize: 512, frsize: 512 }, Infinity],
])('computes the free space for %s', (_name, stats, bytes) => {
  expect(availableBytes(stats)).toBe(bytes);
});

it.each([
  ['EIO', true],
  ['ENOSPC', true],
  ['EINVAL', false],
  ['EPERM', false],
])('closes a directory whose sync fails with %s, and throws: %s', (code, throws) => {
  const error = Object.assign(new Error(code), { code });
  const fs = {
    openSync: () => 3,
    fsyncSync: () => {
      throw error;
    },
    closeSync: vi.fn(),
  };
  let thrown: unknown;
  try {
    syncDirectoryNow(fs, 'd');
  } catch (caught) {
    thrown = caught;
  }
  expect(thrown).toBe(throws ? error : undefined);
  expect(fs.closeSync).toHaveBeenCalledOnce();
});
