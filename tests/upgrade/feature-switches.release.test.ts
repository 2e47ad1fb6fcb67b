/**
 * Goal: a cluster that has used `--revision-times` and users can go back to etcd, and a disabled feature stays disabled in backups.
 * Method: real processes, driven by kvctl and kvutl as the manual shows.
 * Promise: upgradable
 */
import { execFile } from 'node:child_process';
import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Cluster, reference, type ClusterMember } from '../old/cluster-process.js';
import { DaemonProcess, memberArgs, temporaryDirectory } from '../old/daemon-process.js';
import { releasedDaemon } from '../old/released-version.js';

const released = await releasedDaemon('9daeec9');
const TEST = { timeout: 600_000 };
const WAIT = { timeout: 120_000, interval: 200 };
const FLAG = '--revision-times=100ms';
const READY = 'ready to serve client requests';
const ROOT = '--user=root:secret';
const DISABLE = ['feature', 'disable', 'revision-times'];

interface Result {
  readonly code: unknown;
  readonly stdout: string;
  readonly stderr: string;
}

function run(app: 'etcdctl' | 'etcdutl', args: readonly string[]): Promise<Result> {
  const main = fileURLToPath(new URL(`../../apps/${app}/dist/main.js`, import.meta.url));
  return new Promise((resolve) => {
    execFile(process.execPath, [main, ...args], (error, stdout, stderr) => {
      resolve({ code: error?.code ?? 0, stdout, stderr });
    });
  });
}

const kvutl = (...args: readonly string[]): Promise<Result> => run('etcdutl', args);
const kvctl = (endpoint: string, ...args: readonly string[]): Promise<Result> =>
  run('etcdctl', [
    `--endpoints=${endpoint}`,
    '--dial-timeout=20s',
    '--command-timeout=20s',
    ...args,
  ]);

async function outputOf(running: Promise<Result>): Promise<string> {
  const { code, stdout, stderr } = await running;
  expect(code, stderr).toBe(0);
  return stdout;
}

function waitForState(endpoint: string, state: string): Promise<void> {
  return vi.waitFor(async () => {
    const listed = await outputOf(kvctl(endpoint, 'feature', 'list'));
    expect(listed).toContain(`revision-times, ${state}, false\n`);
  }, WAIT);
}

async function stop({ process }: ClusterMember): Promise<void> {
  process.kill('SIGTERM');
  await process.exit;
}

async function start(member: ClusterMember): Promise<void> {
  member.start(...(member.program === undefined ? [FLAG] : []));
  await member.process.line(READY);
}

let directory: ReturnType<typeof temporaryDirectory>;
let ends: (() => Promise<void>)[] = [];
beforeEach(() => {
  directory = temporaryDirectory();
});
afterEach(async () => {
  await Promise.all(ends.map((end) => end()));
  ends = [];
  directory.remove();
});

it.runIf(reference !== undefined)(
  'goes back to etcd member by member once revision times are disabled',
  TEST,
  async () => {
    const cluster = await Cluster.open();
    ends.push(() => cluster.close());
    const { members } = cluster;
    const [a, b, c] = members;
    if (a === undefined || b === undefined || c === undefined) throw new Error('there are three');
    // Restart the members with `--revision-times`. It is passed per start and not to the whole cluster, because etcd,
    // which runs on these members later, would reject it.
    await Promise.all(members.map(stop));
    await Promise.all(members.map(start));
    await waitForState(a.clientUrl, 'enabled');
    await outputOf(kvctl(a.clientUrl, 'user', 'add', 'root:secret'));
    await outputOf(kvctl(a.clientUrl, 'auth', 'enable'));

    let writes = 0;
    /** Writes through this member, then compares the hashes of all. */
    const writeAndCompare = async ({ clientUrl }: ClusterMember): Promise<void> => {
      writes += 1;
      await vi.waitFor(() => outputOf(kvctl(clientUrl, ROOT, 'put', `k${writes}`, 'v')), WAIT);
      await vi.waitFor(async () => {
        const all = members.map((member) => member.clientUrl).join();
        const lines = await outputOf(kvctl(all, ROOT, 'endpoint', 'hashkv'));
        const hashes = lines
          .trim()
          .split('\n')
          .map((line) => line.slice(line.indexOf(',')));
        expect(hashes).toEqual([hashes[0], hashes[0], hashes[0]]);
      }, WAIT);
    };
    const output = join(directory.path, 'exported');
    const exportMember = ({ dataDir }: ClusterMember): Promise<Result> =>
      kvutl('export', '--data-dir', dataDir, '--output', output);

    await writeAndCompare(a);
    await stop(c);
    const inUse = await exportMember(c);
    expect(inUse.code).toBe(1);
    expect(inUse.stderr).toContain('run `kvctl feature disable revision-times`');
    expect(existsSync(output)).toBe(false);

    await vi.waitFor(async () => {
      const { code, stderr } = await kvctl(a.clientUrl, ROOT, ...DISABLE, '--wait=1s');
      expect(code).toBe(1);
      expect(stderr).toMatch(/is not complete: .*member c \(\w+\) does not respond/);
    }, WAIT);
    await stop(b);
    expect((await exportMember(b)).stderr).toContain('disabling revision-times is not complete');
    await Promise.all([start(b), start(c)]);
    await vi.waitFor(() => outputOf(kvctl(a.clientUrl, ROOT, ...DISABLE)), WAIT);
    await c.process.line('a flag is ignored because its feature is disabled');

    for (const member of members) {
      await member.kill();
      await outputOf(exportMember(member));
      rmSync(member.dataDir, { recursive: true });
      renameSync(output, member.dataDir);
      member.program = reference;
      await start(member);
      await writeAndCompare(member);
      if (member === a) {
        const enable = [ROOT, 'feature', 'enable', 'revision-times'];
        expect((await kvctl(a.clientUrl, ...enable)).stderr).toContain(
          'this endpoint has no feature commands',
        );
        expect((await kvctl(b.clientUrl, ...enable)).stderr).toMatch(
          /run etcd or an older release.*: a \(/,
        );
      }
      // Both our members and etcd's replay their logs, and have to accept each other again.
      await Promise.all(members.map((each) => each.kill()));
      await Promise.all(members.map(start));
      await writeAndCompare(c);
    }
    const keys = await outputOf(kvctl(a.clientUrl, ROOT, 'get', 'k', '--prefix', '--keys-only'));
    expect(keys.split('\n').filter((line) => line !== '')).toHaveLength(writes);
    expect((await kvctl(a.clientUrl, 'get', 'k1')).stderr).toContain('user name is empty');

    // etcd has preserved the stored record of which features are disabled. So when our daemon takes the data directory
    // over again, `--revision-times` cannot re-enable the feature and lock out the etcd members.
    await stop(c);
    c.program = undefined;
    await start(c);
    await c.process.line('a flag is ignored because its feature is disabled');
    await writeAndCompare(c);
  },
);

it.runIf(released !== undefined)(
  'waits for release 0.2.0 to be replaced, and then keeps it out',
  TEST,
  async () => {
    const cluster = await Cluster.open([undefined, undefined, released], [FLAG]);
    ends.push(() => cluster.close());
    const { members } = cluster;
    const [a, , c] = members;
    if (a === undefined || c === undefined) throw new Error('there are three');
    await waitForState(a.clientUrl, 'enabled');
    expect((await kvctl(c.clientUrl, ...DISABLE)).stderr).toContain(
      'this endpoint has no feature commands',
    );
    expect((await kvctl(a.clientUrl, ...DISABLE)).stderr).toMatch(
      /release 0\.3\.0 or newer.*: c \(/,
    );

    await stop(c);
    c.program = undefined;
    c.start();
    await vi.waitFor(() => outputOf(kvctl(a.clientUrl, ...DISABLE)), WAIT);
    await stop(c);
    c.program = released;
    c.start();
    expect((await c.process.exit).code).toBe(1);
    expect(c.process.stderr).toContain('Start release 0.3.0 or newer');
  },
);

it('restores backups from before and after the feature was disabled', TEST, async () => {
  const serve = async (name: string, ...flags: readonly string[]): Promise<string> => {
    const process = new DaemonProcess({
      args: memberArgs(join(directory.path, name), FLAG, ...flags),
    });
    ends.push(() => process.end());
    return process.ready();
  };
  const folder = join(directory.path, 'backup');
  const file = join(directory.path, 'snapshot.db');
  const source = await serve('source', `--backup-dir=${folder}`, '--backup-interval=1s');
  await waitForState(source, 'enabled');
  await outputOf(kvctl(source, 'put', 'before', 'v'));
  await outputOf(kvctl(source, ...DISABLE));
  await outputOf(kvctl(source, 'put', 'after', 'v'));
  await outputOf(kvctl(source, 'snapshot', 'save', file));
  await vi.waitFor(async () => {
    expect(await outputOf(kvctl(source, 'backup', 'status'))).toContain('true, 3, ');
  }, WAIT);
  await ends.pop()?.();

  const cases = [
    ['from-file', [file], 'disabled'],
    ['from-folder', [folder], 'disabled'],
    ['earlier', [folder, '--at=2'], 'enabled'],
  ] as const;
  for (const [name, from, state] of cases) {
    const dataDir = join(directory.path, name);
    await outputOf(kvutl('snapshot', 'restore', ...from, '--data-dir', dataDir));
    // A restored store has a new Raft log and no records of `--revision-times`, so it can be exported to etcd's format
    // at once.
    await outputOf(kvutl('export', '--data-dir', dataDir, '--output', `${dataDir}.etcd`));
    await waitForState(await serve(name), state);
  }
});
