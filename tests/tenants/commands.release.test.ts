/**
 * Goal: `kvctl` sets quotas and shows them in `top` and `doctor`, and a continuous backup restores them with their use. Method: one real member.
 * Promise: limited
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { DaemonProcess, memberArgs, temporaryDirectory } from '../old/daemon-process.js';

const WAIT = { timeout: 120_000, interval: 200 };

/** Resolves with both outputs of a program of this workspace, whatever its exit code. */
function run(app: string, args: readonly string[]): Promise<string> {
  const main = fileURLToPath(new URL(`../../apps/${app}/dist/main.js`, import.meta.url));
  return new Promise((resolve) => {
    execFile(process.execPath, [main, ...args], (_, stdout, stderr) => {
      resolve(stdout + stderr);
    });
  });
}

async function start(dataDir: string, ...flags: readonly string[]) {
  const daemon = new DaemonProcess({ args: memberArgs(dataDir, ...flags) });
  onTestFinished(() => daemon.end());
  const address = await daemon.ready();
  const options = [`--endpoints=${address}`, '--dial-timeout=60s', '--command-timeout=60s'];
  return {
    daemon,
    kvctl: (words: string) => run('etcdctl', [...options, ...words.split(' ')]),
    put: async (key: string, bytes: number): Promise<string> => {
      const body = 'x'.repeat(bytes - key.length);
      const response = await fetch(`http://${address}/kv/${key}`, { method: 'PUT', body });
      return `${response.status} ${await response.text()}`;
    },
  };
}

it('sets, shows, diagnoses, restores and deletes quotas', { timeout: 600_000 }, async () => {
  const folder = temporaryDirectory();
  onTestFinished(() => {
    folder.remove();
  });
  const [data, backup, restored] = ['data', 'backup', 'restored'].map((name) =>
    join(folder.path, name),
  ) as [string, string, string];
  const flags = [
    `--backup-dir=${backup}`,
    '--backup-interval=1s',
    '--quota-backend-bytes=10000000',
  ];
  const { daemon, kvctl, put } = await start(data, ...flags);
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
  expect(report).toContain('a/ has 2 kB of 2 kB (100 %)');
  expect(report).toContain('The history of the prefix b/ threatens the quota of the whole store.');

  await expect.poll(backedUp, WAIT).toBe(9);
  await daemon.end();
  expect(await run('etcdutl', ['export', `--data-dir=${data}`, `--output=${data}.etcd`])).toContain(
    'kvctl feature disable quotas',
  );
  const peer = 'http://127.0.0.1:21401';
  const place = [
    '--name=m',
    `--initial-cluster=m=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
  ];
  expect(
    await run('etcdutl', ['snapshot', 'restore', backup, `--data-dir=${restored}`, ...place]),
  ).toContain('restored snapshot');
  const second = await start(restored);
  expect(await second.kvctl('quota list')).toBe(listed);
  expect(await second.put('a/3', 10)).toMatch(/^507/);
  expect(await second.kvctl('quota delete a/')).toBe('Quota of a/ deleted\n');
  expect(await second.put('a/3', 10)).toMatch(/^20/);
});
