/**
 * Goal: the continuous backup of a three-member cluster holds every acknowledged write and restores exactly the
 * requested revision, even under load and when the member that writes it is killed. Method: compare the members' hashes
 * with those of the stores that kvutl restores after all members are gone.
 */
import { join } from 'node:path';
import { Cluster, KVUTL, succeed, temporaryDirectory, type Member } from '@kv/harness';
import { afterEach, expect, it, vi } from 'vitest';

const TEST_MS = 300_000;
const WRITERS = 50;
const PUTS = 1000;
const POLLING = { timeout: 60_000, interval: 200 };

const kvutl = (...args: readonly string[]): Promise<string> => succeed(KVUTL, args);

const directory = temporaryDirectory();
let cluster: Cluster | undefined;
afterEach(async () => {
  await cluster?.close();
  directory.remove();
});

/** Writes many keys. The member `killed` is killed halfway, and its clients continue with another member. */
async function putMany(members: readonly Member[], prefix: string, killed?: Member): Promise<void> {
  let next = 0;
  let kill: Promise<void> | undefined;
  const write = async (): Promise<void> => {
    while (next < PUTS) {
      const n = next++;
      if (n === PUTS / 2) kill = killed?.kill();
      const put = (): Promise<unknown> => {
        const running = members.filter((member) => kill === undefined || member !== killed);
        const member = running[n % running.length];
        return (
          member?.client.put(`${prefix}${n % 300}`, `value ${n}`) ??
          Promise.reject(new Error('nobody runs'))
        );
      };
      await vi.waitFor(put, { timeout: 60_000, interval: 50 });
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  await kill;
}

interface BackupStatus {
  readonly backup: { readonly revision: string } | null;
  readonly trial: object | null;
  readonly error: string;
}

const statusOf = async (member: Member): Promise<BackupStatus> =>
  (await (await fetch(`${member.clientUrl}/backup`)).json()) as BackupStatus;

/**
 * Restores the backup to the restore point that the flags in `at` select, and returns the hash of the restored store.
 */
async function hashRestored(folder: string, ...at: readonly string[]): Promise<unknown> {
  const restored = join(directory.path, `restored${at.join('')}`);
  await kvutl('snapshot', 'restore', folder, '--data-dir', restored, '--bump-revision=0', ...at);
  return JSON.parse(await kvutl('hashkv', join(restored, 'member', 'snap', 'db'), '-w', 'json'));
}

it(
  'has every acknowledged write of a cluster that lost its leader, and then all members',
  { timeout: TEST_MS },
  async () => {
    const folder = join(directory.path, 'backup');
    const flags = [`--backup-dir=${folder}`, '--backup-interval=2s'];
    cluster = await Cluster.start({ args: flags });
    const { members } = cluster;
    const first = await cluster.leader();
    // A backup reaches back only to its first full backup, and a fast machine finishes all writes before the first round.
    await vi.waitFor(async () => {
      expect((await statusOf(first)).backup).not.toBe(null);
    }, POLLING);
    await putMany(members, 'before');
    const leader = await cluster.leader();
    const before = await leader.client.hash();
    await putMany(members, 'after', leader);
    const successor = await cluster.leader();
    const after = await successor.client.hash();
    await vi.waitFor(async () => {
      const { backup, trial, error } = await statusOf(successor);
      expect(error).toBe('');
      expect(backup?.revision).toBe(String(after.revision));
      // Expect only that a restore verification (a test restore of the backup) has happened. Either the killed member
      // or this one may have run it.
      expect(trial).not.toBe(null);
    }, POLLING);
    await Promise.all(members.filter((member) => member !== leader).map((member) => member.kill()));
    expect(await kvutl('snapshot', 'verify', folder)).toContain(' is intact: ');
    expect(await hashRestored(folder)).toMatchObject({ hash: after.hash });
    const at = ['--at', String(before.revision)];
    expect(await hashRestored(folder, ...at)).toMatchObject({ hash: before.hash });
  },
);
