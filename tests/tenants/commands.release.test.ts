/**
 * Goal: `kvctl` sets quotas and shows them in `top` and `doctor`, and a continuous backup restores them with their use. Method: one real member.
 * Promise: limited
 */
import { KVCTL, KVUTL, Member, run } from '@kv/harness';
import { expect, it } from 'vitest';

const WAIT = { timeout: 120_000, interval: 200 };

/** Resolves with both outputs of a program of this workspace, whatever its exit code. */
async function outputOf(program: string, args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await run(program, args);
  return stdout + stderr;
}

function commandsOf({ endpoint, clientUrl }: Member) {
  const options = [`--endpoints=${endpoint}`, '--dial-timeout=60s', '--command-timeout=60s'];
  return {
    kvctl: (words: string) => outputOf(KVCTL, [...options, ...words.split(' ')]),
    put: async (key: string, bytes: number): Promise<string> => {
      const body = 'x'.repeat(bytes - key.length);
      const response = await fetch(`${clientUrl}/kv/${key}`, { method: 'PUT', body });
      return `${response.status} ${await response.text()}`;
    },
  };
}

it('sets, shows, diagnoses, restores and deletes quotas', { timeout: 600_000 }, async () => {
  await using member = await Member.create();
  const [data, backup] = [member.dataDir, member.path('backup')];
  const flags = [
    `--backup-dir=${backup}`,
    '--backup-interval=1s',
    '--quota-backend-bytes=10000000',
  ];
  await member.start(...flags);
  const { kvctl, put } = commandsOf(member);
  const backedUp = async (): Promise<number> =>
    Number(/"revision":"?(\d+)/.exec(await kvctl('backup status -w json'))?.[1] ?? 0);
  await put('a/1', 1000);
  // The quotas are set after the full backup, so that the restore has to replay their entries and the refusals.
  await expect.poll(backedUp, WAIT).toBe(2);

  expect(await kvctl('quota set a/ --bytes=2kB --keys=5')).toBe(
    'Quota of a/ is in effect: 1.0 kB of 2.0 kB, 1 of 5 keys\n',
  );
  expect(await kvctl('quota set b/ --bytes=0')).toContain('0 B, 0 keys');
  expect(await kvctl('quota set b/ --bytes=1x')).toContain('--bytes must be a size');
  expect(await kvctl('quota set é --keys=1')).toMatch(
    /0 of 1 key\n[^]*longer names such as "é2"\./,
  );
  expect(await kvctl('quota delete é')).toBe('Quota of "é" deleted\n');
  expect(await put('a/2', 1000)).toMatch(/^20/);
  expect(await put('a/3', 10)).toMatch(/^507 etcdserver: prefix quota exceeded: "a\/" [^(]*$/);
  expect(await kvctl('put a/3 x')).not.toContain('may have been applied');
  for (let n = 0; n < 6; n++) await put('b/1', 1_000_000);

  const listed = 'a/, full, 2.0 kB of 2.0 kB, 2 of 5 keys\nb/, ok, 1.0 MB, 1 key\n';
  expect(await kvctl('quota list')).toBe(listed);
  expect(await kvctl('top --once --interval=100ms')).toMatch(/2 +5 +2.0 kB +2.0 kB +- +100 % +a\//);
  const report = await kvctl('doctor');
  expect(report).toContain('a/ has 2.0 kB of 2.0 kB (100 %)');
  expect(report).toContain('The history of the prefix b/ threatens the quota of the whole store.');

  await expect.poll(backedUp, WAIT).toBe(9);
  await member.kill();
  expect(
    await outputOf(KVUTL, ['export', `--data-dir=${data}`, `--output=${data}.etcd`]),
  ).toContain('kvctl feature disable quotas');
  await using restored = await Member.create();
  expect(
    await outputOf(KVUTL, ['snapshot', 'restore', backup, ...restored.identityArgs]),
  ).toContain('restored snapshot');
  await restored.start();
  const second = commandsOf(restored);
  expect(await second.kvctl('quota list')).toBe(listed);
  expect(await second.put('a/3', 10)).toMatch(/^507/);
  expect(await second.kvctl('quota delete a/')).toBe('Quota of a/ deleted\n');
  expect(await second.put('a/3', 10)).toMatch(/^20/);
});
