/** Goal: a restore finds every revocation that some member has recorded. Method: a folder, with the calls of the members and of kvutl. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Catalogue } from './catalogue.js';
import { readAllRevocations, writeRevocations } from './revocations.js';
import { FolderTarget } from './target/folder.js';

it('keeps the list of each member, which is no part of a history', async () => {
  const path = mkdtempSync(join(tmpdir(), 'kv-revocations-'));
  onTestFinished(() => {
    rmSync(path, { recursive: true });
  });
  const [whole, own] = [new FolderTarget(path), new FolderTarget(join(path, 'c1'))];
  const { signal } = new AbortController();
  await writeRevocations(own, 'a', ['0a'], signal);
  await writeRevocations(own, 'a', ['0a', '0b'], signal);
  await writeRevocations(own, 'b', ['0a', 'no serial number'], signal);
  const stored = await whole.list();
  expect(await readAllRevocations(whole, stored)).toEqual([
    { clusterId: 'c1', serials: ['0a', '0b'] },
    { clusterId: 'c1', serials: ['0a'] },
  ]);
  expect(new Catalogue(stored).histories).toEqual([]);
});
