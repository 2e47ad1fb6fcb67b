/** Goal: an operation that lacks space says where, and how much is free. Method: a file system that reports 512 free bytes. */
import type * as fs from 'node:fs';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runOperation } from './operation.js';
import { checkSpace } from './space.js';
import { logBytes } from './wal-segments.js';

vi.mock('node:fs', async (importOriginal) => ({
  ...(await importOriginal<typeof fs>()),
  statfsSync: () => ({ bavail: 1, blocks: 100, bsize: 131_072, frsize: 512 }),
}));

it.each([
  [600, '600 B'],
  [20 * 2 ** 10, '20.5 kB'],
  [3 * 2 ** 20, '3.1 MB'],
])('a need of %i bytes is reported as %s', (bytes, text) => {
  expect(() => {
    checkSpace([{ folder: tmpdir(), bytes }]);
  }).toThrow(`at least ${text} are needed, and 512 B are free`);
});

it('a write that does not fit is reported with the target and its free space', async () => {
  const target = realpathSync(mkdtempSync(join(tmpdir(), 'kv-space-')));
  onTestFinished(() => {
    rmSync(target, { recursive: true });
  });
  const full = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC', syscall: 'write' });
  const running = runOperation({
    command: 'test',
    stage: join(target, 'stage'),
    check: () => [],
    build: () => Promise.reject(full),
    verify: () => Promise.resolve(),
    moves: () => [],
  });
  await expect(running).rejects.toThrow(`not enough space for ${target} (512 B are free): ENOSPC`);
});

it('the need of a WAL includes what its newest segment holds, but not what is preallocated', () => {
  const folder = mkdtempSync(join(tmpdir(), 'kv-space-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  writeFileSync(join(folder, '0000000000000000-0000000000000000.wal'), Buffer.alloc(100, 1));
  writeFileSync(
    join(folder, '0000000000000001-0000000000000009.wal'),
    Buffer.alloc(2 ** 20).fill(1, 0, 8192),
  );
  expect(logBytes(folder)).toBe(8292);
});
