/** Goal: the workstation checks a snapshot before any member gets it. Method: a snapshot that etcd has written, whole and damaged. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';
import { backup, BACKUP_STATE } from '../../testing/directories.js';
import { STAGED_SNAPSHOT } from './ports.js';
import { trySnapshot } from './try-snapshot.js';

const TRIAL = {
  keys: undefined,
  skipsHashCheck: false,
  target: undefined,
  formerTarget: undefined,
  settings: {},
};

it('stages a whole snapshot, and says what it cannot know', async () => {
  using directory = temporaryDirectory();
  const tried = await trySnapshot(directory.path, { ...TRIAL, from: backup });
  expect(tried).toMatchObject({ revision: BACKUP_STATE.revision, hasAuth: false });
  expect(tried.lines.join()).toContain('are not known');
  const bytes = readFileSync(backup);
  expect(readFileSync(join(directory.path, STAGED_SNAPSHOT)).equals(bytes)).toBe(true);
  const from = join(directory.path, 'damaged.db');
  writeFileSync(from, bytes.with(-1, (bytes.at(-1) ?? 0) ^ 1));
  await expect(trySnapshot(directory.path, { ...TRIAL, from })).rejects.toThrow(/sha256|hash/);
});
