/** Goal: free space is counted in the right unit, and only a system that cannot sync directories gets away without it. */
import * as fs from 'node:fs';
import { expect, it, vi } from 'vitest';
import { availableBytes, syncDirectoryNow, syncFileNow } from './files.js';

vi.mock('node:fs', () => ({ openSync: () => 3, fsyncSync: vi.fn(), closeSync: vi.fn() }));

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
  vi.mocked(fs.fsyncSync).mockImplementation(() => {
    throw error;
  });
  vi.mocked(fs.closeSync).mockClear();
  let thrown: unknown;
  try {
    syncDirectoryNow('d');
  } catch (caught) {
    thrown = caught;
  }
  expect(thrown).toBe(throws ? error : undefined);
  expect(fs.closeSync).toHaveBeenCalledOnce();
});

it('does not ignore for a file the failure that it ignores for a directory', () => {
  vi.mocked(fs.fsyncSync).mockImplementation(() => {
    throw Object.assign(new Error('EPERM'), { code: 'EPERM' });
  });
  expect(() => {
    syncFileNow('f');
  }).toThrow('EPERM');
});
