/** Goal: the lock for systems without the addon survives a copy too, and respects the lock with the addon. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';
import { tryLockFile, tryLockWithoutAddon } from './kernel-lock.js';

it('locks with the program flock and with SQLite', needs(need.linux()), () => {
  const folder = mkdtempSync(join(tmpdir(), 'kv-lock-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  const path = join(folder, 'db.lock');
  const isFree = (): boolean => spawnSync('flock', ['-n', path, 'true']).status === 0;

  const unlock = tryLockWithoutAddon(path);
  expect(tryLockFile(path)).toBeUndefined();
  readFileSync(path);
  expect(isFree()).toBe(false);
  expect(tryLockWithoutAddon(path)).toBeUndefined();
  unlock?.();

  const unlockAddon = tryLockFile(path);
  expect(unlockAddon).toBeDefined();
  expect(tryLockWithoutAddon(path)).toBeUndefined();
  expect(isFree()).toBe(true);
  unlockAddon?.();
});
