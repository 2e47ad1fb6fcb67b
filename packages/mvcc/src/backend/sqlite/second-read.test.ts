/** Goal: SQLITE_CORRUPT counts as damage only if a second read confirms it. `@kv/etcdutl` has the tests in which real reads fail. */
import { closeSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Key, LeaseId } from '../../model.js';
import { MvccStore } from '../../store.js';
import { SqliteBackend } from './sqlite-backend.js';
import { engineError } from './sqlite-errors.js';

function put(store: MvccStore, key: string, bytes: number): void {
  const txn = store.begin();
  txn.beginRequest();
  txn.put(key as Key, new Uint8Array(bytes), 0n as LeaseId);
  txn.endRequest();
  txn.end();
}

it('confirms only a malformed page, and the store takes writes after the scrub has met one', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'kv-second-read-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  const path = join(folder, 'db');
  await using store = await MvccStore.open(await SqliteBackend.open(path));
  put(store, 'large', 200_000);
  await store.checkpoint();
  const suspicion = Object.assign(new Error('malformed'), { code: 'SQLITE_CORRUPT' });
  expect(engineError(suspicion, path, 'reading').code).toBe('io');

  // This breaks the chain of the large value's overflow pages.
  const file = openSync(path, 'r+');
  writeSync(file, Buffer.alloc(4, 0x7f), 0, 4, 30 * 4096);
  closeSync(file);
  store.trimCaches();
  expect(engineError(suspicion, path, 'reading').code).toBe('corrupt');
  put(store, 'uncommitted', 1);
  await expect(store.scrubSlice(store.scrub())).rejects.toMatchObject({ code: 'corrupt' });
  put(store, 'later', 1);
  await store.checkpoint();
});
