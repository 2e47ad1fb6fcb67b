/** Goal: all founders reach one revision that no client has seen. Method: restore a real backup beside the file names of other histories. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { hexOf } from '@kv/base';
import { foundingClusterId, initialStateFolder } from '@kv/member';
import { MemoryMember, seededRandom } from '@kv/member/testing';
import { authService } from '@kv/proto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  backUp,
  historyWriter,
  newFolder,
  removeFolders,
  until,
} from '../../test/memory-backup.js';
import { Catalogue } from '../catalogue.js';
import { checkFounderUrls, checkLaterUsers, checkRestoreSpace } from '../restore-checks.js';
import { MemoryTarget } from '../testing/memory-target.js';
import { restoreForFounding, type FoundingRestore } from './restore-for-founding.js';

const BILLION = 1e9;
const initialCluster = ['a', 'b'].map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
const settings = { initialCluster, initialClusterToken: 'same' };
const cluster = hexOf(foundingClusterId({ ...settings, name: 'a' }));
const target = new MemoryTarget();
let history = '';

beforeAll(async () => {
  const memory = await MemoryMember.open();
  const backup = backUp(memory, target, memory.clock, { intervalMs: 1000 });
  await until(memory.clock, () => backup.status().backup !== null, 'a full backup');
  const writer = historyWriter(() => memory);
  await memory.call(authService.roleAdd, { name: 'admin' });
  await writer.put('key', 'good', 0n);
  await memory.call(authService.roleDelete, { role: 'admin' });
  await writer.put('key', 'bad', 0n);
  await until(memory.clock, () => backup.status().backup?.revision === '3', 'the log');
  await backup.close();
  await memory.stop();
  history = new Catalogue(await target.list()).histories[0]?.id ?? '';
});
afterAll(removeFolders);

function write(path: string, bytes: Uint8Array): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, bytes);
}

function newBackup(): string {
  const address = newFolder();
  for (const [name, bytes] of target.files) write(join(address, cluster, name), bytes);
  return address;
}

function addHistory(address: string, of: string, id: number, revision: number): void {
  const file = `0000000000000009-2-be3eaafd-${revision}-20990131T120000000Z.db`;
  write(join(address, of, `history-20990131T120000000Z-0000000${id}`, file), Uint8Array.of(0));
}

const founder = (
  name: string,
  address: string,
  more: Partial<FoundingRestore>,
): FoundingRestore => ({
  config: { ...settings, name, dataDir: newFolder() },
  address,
  at: { revision: 2 },
  bumpRevision: BILLION,
  repeatsBump: true,
  ...more,
});

it.each([1, 2])(
  'passes all histories on founders that fail and restore at different times, seed %i',
  async (seed) => {
    const random = seededRandom(seed);
    const address = newBackup();
    let highest = 3;
    for (let round = 1; round <= 3; round++) {
      const late = founder('b', address, { history });
      await restoreForFounding(late);
      const { digest, bumpRevision = 0 } = await restoreForFounding(
        founder('a', address, { history }),
      );
      expect(2 + bumpRevision - highest).toBeGreaterThanOrEqual(BILLION / 2);
      highest = 2 + bumpRevision + random(BILLION);
      addHistory(address, cluster, round, highest);
      // This attempt ends after it has deleted the first state.
      await expect(
        restoreForFounding({ ...late, identityFile: join(address, 'none') }),
      ).rejects.toThrow('none');
      expect(await restoreForFounding(late)).toMatchObject({ digest, bumpRevision });
    }
  },
);

it('lets only a founder restore again once the new cluster writes to the same backup', async () => {
  const address = newBackup();
  const late = founder('b', address, { backupAddress: address });
  const { digest } = await restoreForFounding(late);
  addHistory(address, cluster, 1, BILLION + 7);
  expect(await restoreForFounding(late)).toMatchObject({ digest, bumpRevision: BILLION });
  const wiped = founder('b', address, { backupAddress: address, history });
  await expect(restoreForFounding(wiped)).rejects.toThrow('another cluster has run in its place');
});

it('supersedes the restored cluster if it has replaced one that the settings supersede', async () => {
  const address = newBackup();
  write(join(address, 'a1', 'superseded'), Buffer.from(`a1:${cluster}\n`));
  const config = { ...settings, name: 'a', initialClusterToken: 'next' };
  const own = hexOf(foundingClusterId(config));
  const recorded = async (supersedes: string, backupAddress: string): Promise<string> => {
    const dataDir = newFolder();
    await restoreForFounding(
      founder('a', address, { config: { ...config, dataDir }, supersedes, backupAddress }),
    );
    const path = join(initialStateFolder(dataDir), 'member', 'supersedes');
    return existsSync(path) ? readFileSync(path, 'utf8') : '';
  };
  expect(await recorded(`a1:${own}`, address)).toBe(`${cluster}:${own}\n`);
  // Neither a copy with its own target, nor the record of an earlier founding, nor that of an unrelated cluster stops it.
  expect(await recorded(`a1:${own}`, newFolder())).toBe('');
  expect(await recorded(`a1:${cluster}`, address)).toBe('');
  expect(await recorded(`b2:${own}`, address)).toBe('');
});

it('keeps an explicit bump, and warns of reused revisions and of later changes of users', async () => {
  const address = newBackup();
  addHistory(address, 'abcdef12', 1, BILLION + 7);
  const { bumpRevision, checks = [] } = await restoreForFounding(
    founder('a', address, { history, repeatsBump: false }),
  );
  expect(bumpRevision).toBe(BILLION);
  const [revisions, users, ...others] = checks.filter(({ outcome }) => outcome !== 'passed');
  expect(revisions?.remedy).toContain('--initial-restore-bump-revision=2000000000');
  expect(users?.cause).toMatch(/restore point: \w*RoleDelete "admin"$/);
  expect(others).toEqual([]);
});

it('refuses a backup that cannot fit, but not one whose later log is unreadable', async () => {
  const stored = (await target.list()).map(({ name }) => ({
    name,
    bytes: name.endsWith('.db') ? 2 ** 60 : 1,
  }));
  const [huge] = new Catalogue(stored).histories;
  if (huge === undefined) throw new Error('there is no history');
  expect(checkRestoreSpace(huge, newFolder()).outcome).toBe('refused');
  const point = { history, index: huge.files[0]?.index ?? 0, term: 2, revision: 1 };
  expect((await checkLaterUsers(new MemoryTarget(), huge, point)).outcome).toBe('not-checked');
});

it('warns of a founder that the others cannot reach', () => {
  const local = { name: 'c', peerUrls: ['http://localhost:2380'] };
  expect(checkFounderUrls({ initialCluster: [local] })).toEqual([]);
  expect(checkFounderUrls({ initialCluster: [...initialCluster, local] })).toMatchObject([
    { outcome: 'warning' },
  ]);
});
