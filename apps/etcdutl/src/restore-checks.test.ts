/** Goal: a restore warns of the risks that it can see, and says what it cannot see. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Catalogue } from '@kv/backup';
import { hexOf } from '@kv/base';
import type { Io } from '@kv/ctl';
import { foundingClusterId } from '@kv/member';
import { afterAll, expect, it } from 'vitest';
import { warnOfReusedRevisions } from './continuous-backup.js';
import { checkOwner, checkToken } from './restore-checks.js';
import { backup, configOf, kvutl, mustRun, newFolder } from './testing/directories.js';

const root = newFolder();
afterAll(() => {
  fs.rmSync(root, { recursive: true });
});

const fileOf = (cluster: string, id: string, revision: number) => ({
  name: `${cluster}/history-20300131T120000000Z-${id}/0000000000000009-2-be3eaafd-${revision}-20300131T120000000Z.db`,
  bytes: 1,
});

it('counts the revisions of a cluster that an earlier restore has begun', () => {
  const catalogue = new Catalogue([fileOf('aa', '00000001', 10), fileOf('bb', '00000002', 1020)]);
  let text = '';
  const io = { stderr: (line: string) => void (text += line) } as Io;
  warnOfReusedRevisions(
    io,
    catalogue,
    { history: '00000001', index: 9, term: 2, revision: 10 },
    1000,
  );
  expect(text).toContain('"revision": 1010, "newest-revision": 1020');
  expect(text).toContain('--bump-revision is too small');
  expect(text).toContain('--bump-revision=1000000000 --mark-compacted');
});

it('warns of a token that was used before', () => {
  const config = configOf(root);
  const catalogue = new Catalogue([fileOf(hexOf(foundingClusterId(config)), '00000001', 10)]);
  expect(checkToken(catalogue, config).outcome).toBe('warning');
  expect(checkToken(catalogue, { ...config, initialClusterToken: 'new' }).outcome).toBe('passed');
});

it('warns if the owner of the data directory could not read the result', () => {
  const folder = fs.mkdtempSync(join(root, 'owned by '));
  if (process.getuid?.() === 0) fs.chownSync(folder, 1234, 1234);
  const { uid } = fs.statSync(folder);
  expect(checkOwner(folder, 0).remedy).toContain(`chown -R ${uid} '${folder}/.'`);
  expect(checkOwner(folder, uid).outcome).toBe('passed');
});

it('restores in spite of a newer etcd and an unreachable URL, and names them', async () => {
  const newer = join(root, 'newer.db');
  const text = fs
    .readFileSync(backup, 'latin1')
    .replaceAll('storageVersion3.7', 'storageVersion3.9');
  fs.writeFileSync(newer, text, 'latin1');
  const { stderr } = await mustRun(
    ...['snapshot', 'restore', newer, '--skip-hash-check', '--data-dir', join(root, 'data')],
    '--initial-cluster=default=http://localhost:2380,b=http://192.0.2.1:2380',
  );
  expect(stderr).toContain('other machines cannot reach the peer URL http://localhost:2380');
  expect(stderr).toContain('storage version 3.9.0');
  expect(stderr).toContain('does not show which later revisions');
});

/** Restores the backup into a new folder, and returns the log with the fields of its line about the result. */
async function restoreWith(...flags: readonly string[]) {
  const dataDir = fs.mkdtempSync(join(root, 'data-'));
  const { stderr } = await mustRun('snapshot', 'restore', backup, '--data-dir', dataDir, ...flags);
  const fields = JSON.parse(/restored snapshot\t(.*)/.exec(stderr)?.[1] ?? '') as {
    readonly revision: number;
    readonly 'compact-revision': number;
    readonly fingerprint: string;
  };
  return { ...fields, stderr };
}

it('skips a billion revisions and marks them as compacted, unless the bump is 0', async () => {
  const kept = await restoreWith('--bump-revision=0');
  expect(kept['compact-revision']).toBeLessThan(kept.revision);
  expect(kept.stderr).toContain('fencing tokens will repeat');

  const plain = await restoreWith();
  const revision = kept.revision + 1_000_000_000;
  expect(plain).toMatchObject({ revision, 'compact-revision': revision });
  expect(plain.stderr).toMatch(/skipped 1000000000 revisions.*--bump-revision=0/);
  expect(plain.stderr).toMatch(/second restore of this file repeats.*--bump-revision=2000000000/);

  // Members form a cluster only if their fingerprints are equal.
  expect(plain.fingerprint).not.toBe(kept.fingerprint);
  for (const bump of [[], ['--bump-revision=1000000000']])
    expect((await restoreWith('--mark-compacted', ...bump)).fingerprint).toBe(plain.fingerprint);
});

it.each([
  [['--mark-compacted=false'], 'give --bump-revision=0'],
  [['--mark-compacted', `--bump-revision=${2n ** 60n}`], '--bump-revision must be at most'],
])('refuses %j before it writes anything', async (flags, text) => {
  const dataDir = join(root, 'refused');
  const answer = await kvutl('snapshot', 'restore', backup, '--data-dir', dataDir, ...flags);
  expect([answer.code, answer.stderr]).toEqual([128, expect.stringContaining(text)]);
  expect(fs.existsSync(dataDir)).toBe(false);
});
