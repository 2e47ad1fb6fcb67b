/**
 * A draft database (a new file that is useless until it is complete, as in a restore) writes no WAL, and opens as an
 * ordinary store once it is complete.
 */
import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import { bytes, scratch } from '../../../test/scratch.js';
import { SqliteBackend } from './sqlite-backend.js';

const { path } = scratch();

it('is written without a log, and opens as a store', async () => {
  const file = path();
  const draft = await SqliteBackend.open(file, { isDraft: true });
  for (let seq = 1; seq <= 100; seq++) {
    draft.begin();
    draft.appendRecord(seq, bytes('h'), bytes('t'));
    draft.commit();
  }
  await draft.checkpoint();
  expect(existsSync(`${file}-wal`)).toBe(false);
  const written = draft.scanRecords(1, 100, 1000);
  await draft.close();

  const store = await SqliteBackend.open(file);
  expect(store.scanRecords(1, 100, 1000)).toEqual(written);
  expect(written).toHaveLength(200);
  expect(store.verify()).toEqual([]);
  expect(existsSync(`${file}-wal`)).toBe(true);
  await store.close();
});
