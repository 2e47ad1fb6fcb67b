/** Goal: a continuous backup keeps every history, restores exactly what was asked for or refuses, and reports when it falls behind. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Cluster, etcdPath, need, needs, type Member } from '@kv/harness';
import { expect, it } from 'vitest';
import { testFolder } from '../support/per-test.js';
import {
  daemonPath,
  expectSuccess,
  preload,
  put,
  restore,
  startMember,
  stores,
} from './programs.js';

const YEAR_MS = 365 * 24 * 3600 * 1000;

function backupFlags(folder: string, ...more: readonly string[]): readonly string[] {
  return [`--backup-dir=${folder}`, '--backup-interval=1s', '--backup-verify-interval=0', ...more];
}

/** Returns the paths of the backup files with this extension, in the order of their log indexes. */
function filesOf(folder: string, extension: string): readonly string[] {
  const paths = globSync(join(folder, '**', `*.${extension}`));
  return paths.sort((a, b) => basename(a).localeCompare(basename(b)));
}

function holds(folder: string, value: string): boolean {
  const paths = [...filesOf(folder, 'db'), ...filesOf(folder, 'log')];
  return paths.some((path) => readFileSync(path).includes(value));
}

/** Sets the key `k`, and waits until the value is in the backup folder. */
async function backUp(member: Member, folder: string, value: string): Promise<void> {
  await put(member, 'k', value);
  await expect.poll(() => holds(folder, value)).toBe(true);
}

/** Starts a member, and waits until the folder has a full backup. */
async function startWithBackup(dataDir: string, folder: string, ...flags: readonly string[]) {
  const member = await startMember(dataDir, backupFlags(folder, ...flags));
  await expect.poll(() => filesOf(folder, 'db')).not.toEqual([]);
  return member;
}

/** Waits until the wall clock has passed a time. */
async function passTime(timeMs: number): Promise<void> {
  await expect.poll(() => Date.now()).toBeGreaterThan(timeMs);
}

it("two clusters with equal flags that share a folder keep each other's backups", async () => {
  const root = testFolder();
  const folder = join(root, 'backup');
  const flags = ['--backup-keep=1', '--advertise-client-urls=http://127.0.0.1:21400'];
  const first = await startWithBackup(join(root, 'a'), folder, ...flags);
  await backUp(first, folder, 'of the first cluster');
  // While the first cluster is paused, it cannot replace files that the second one deletes.
  first.pause();
  // A member without data would refuse the folder, so this one gets the flag at its second start.
  await (await startMember(join(root, 'b'))).stop();
  const second = await startWithBackup(join(root, 'b'), folder, ...flags);
  await backUp(second, folder, 'of the second cluster');
  await second.stop();
  expect(holds(folder, 'of the first cluster'), "the first cluster's backup exists").toBe(true);
});

it('a restore by time includes the writes after a start with a clock that was a year ahead', async () => {
  const root = testFolder();
  const [folder, dataDir] = [join(root, 'backup'), join(root, 'data')];
  const before = await startWithBackup(dataDir, folder);
  await backUp(before, folder, 'before the wrong clock');
  await before.stop();
  const wrongClock = preload(`const { now } = Date; Date.now = () => now() + ${YEAR_MS};`);
  const ahead = await startMember(dataDir, backupFlags(folder), wrongClock);
  await backUp(ahead, folder, 'with the wrong clock');
  await ahead.stop();
  const after = await startMember(dataDir, backupFlags(folder));
  await backUp(after, folder, 'after the wrong clock');
  const timeMs = Date.now() + 2000;
  await passTime(timeMs + 2000);
  await backUp(after, folder, 'after the restore point');
  await after.stop();

  const restored = join(root, 'restored');
  expectSuccess(await restore(folder, restored, [`--at=${new Date(timeMs).toISOString()}`]));
  expect(stores(restored, 'after the wrong clock'), 'the last write is restored').toBe(true);
  expect(stores(restored, 'after the restore point'), 'a later write is restored').toBe(false);
});

it('a restore uses an older full backup and the log if the newest full backup is damaged', async () => {
  const root = testFolder();
  const folder = join(root, 'backup');
  const flags = ['--backup-full-interval=1s', '--backup-keep=10'];
  const member = await startWithBackup(join(root, 'data'), folder, ...flags);
  await backUp(member, folder, 'the newest value');
  await expect.poll(() => filesOf(folder, 'db').length).toBeGreaterThan(1);
  await member.stop();
  const newest = filesOf(folder, 'db').at(-1) ?? '';
  writeFileSync(newest, readFileSync(newest).fill(0xff, 8192, 8256));

  const restored = join(root, 'restored');
  const outcome = await restore(folder, restored);
  expectSuccess(outcome);
  expect(outcome.text).toContain(basename(newest));
  expect(stores(restored, 'the newest value')).toBe(true);
});

it('a revision that exists twice after a restore is reported as ambiguous', async () => {
  const root = testFolder();
  const folder = join(root, 'backup');
  const original = await startWithBackup(join(root, 'original'), folder);
  await backUp(original, folder, 'the common revision 2');
  await backUp(original, folder, 'the original revision 3');
  await original.stop();
  expectSuccess(await restore(folder, join(root, 'fork'), ['--at=2']));
  const fork = await startWithBackup(join(root, 'fork'), folder);
  await backUp(fork, folder, 'another revision 3');
  await fork.stop();

  const { failed, text } = await restore(folder, join(root, 'restored'), ['--at=3']);
  expect(failed, 'the restore is refused').toBe(true);
  expect(text).toContain('--history');
});

it('a follower warns that nothing is backed up while etcd leads', needs(need.etcd()), async () => {
  // With this election timeout, etcd campaigns first.
  const patient = ['--election-timeout=50000', '--initial-election-tick-advance=false'];
  const folder = join(testFolder(), 'backup');
  const args = [...patient, '--strict-founding=false', ...backupFlags(folder)];
  await using cluster = await Cluster.start({
    members: [
      { name: 'etcd', program: etcdPath() },
      { name: 'ours', program: daemonPath, args },
    ],
  });
  const ours = cluster.member(1);
  await put(ours, 'k', 'v');
  const warnings = (): string =>
    ours.process.lines.flatMap(({ level, msg }) => (level === 'info' ? [] : [msg])).join('; ');
  await expect.poll(warnings).toMatch(/backup/);
  expect(filesOf(folder, 'db')).toEqual([]);
});
