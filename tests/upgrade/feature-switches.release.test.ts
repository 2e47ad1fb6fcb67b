/**
 * Goal: a cluster that has used `--revision-times` and users can go back to etcd, and a disabled feature stays disabled in backups.
 * Method: real processes, driven by kvctl and kvutl as the manual shows.
 * Promise: upgradable
 */
import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import {
  Cluster,
  ctlArgs,
  DAEMON,
  DaemonProcess,
  etcdPath,
  KVCTL,
  KVUTL,
  memberArgs,
  need,
  needs,
  run,
  temporaryDirectory,
  type Member,
  type Output,
  type TemporaryDirectory,
} from '@kv/harness';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

const TEST = { timeout: 600_000 };
const WAIT = { timeout: 120_000, interval: 200 };
const FLAG = '--revision-times=100ms';
const ROOT = '--user=root:secret';
const DISABLE = ['feature', 'disable', 'revision-times'];

const kvutl = (...args: readonly string[]): Promise<Output> => run(KVUTL, args);
const kvctl = (endpoint: string, ...args: readonly string[]): Promise<Output> =>
  run(KVCTL, [...ctlArgs([endpoint]), ...args]);

async function outputOf(running: Promise<Output>): Promise<string> {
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

async function start(member: Member): Promise<void> {
  await member.start(...(member.program === DAEMON ? [FLAG] : []));
}

let directory: TemporaryDirectory;
let ends: (() => Promise<void>)[] = [];
beforeEach(() => {
  directory = temporaryDirectory();
});
afterEach(async () => {
  await Promise.all(ends.map((end) => end()));
  ends = [];
  directory.remove();
});

it(
  'goes back to etcd member by member once revision times are disabled',
  { ...needs(need.etcd()), ...TEST },
  async () => {
    await using cluster = await Cluster.start();
    const { members } = cluster;
    const [a, b, c] = cluster.three;
    // Restart the members with `--revision-times`. It is passed per start and not to the whole cluster, because etcd,
    // which runs on these members later, would reject it.
    await Promise.all(members.map((member) => member.stop()));
    await Promise.all(members.map(start));
    await waitForState(a.clientUrl, 'enabled');
    await outputOf(kvctl(a.clientUrl, 'user', 'add', 'root:secret'));
    await outputOf(kvctl(a.clientUrl, 'auth', 'enable'));

    let writes = 0;
    /** Writes through this member, then compares the hashes of all. */
    const writeAndCompare = async ({ clientUrl }: Member): Promise<void> => {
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
    const exportMember = ({ dataDir }: Member): Promise<Output> =>
      kvutl('export', '--data-dir', dataDir, '--output', output);

    await writeAndCompare(a);
    await c.stop();
    const inUse = await exportMember(c);
    expect(inUse.code).toBe(1);
    expect(inUse.stderr).toContain('run `kvctl feature disable revision-times`');
    expect(existsSync(output)).toBe(false);

    await vi.waitFor(async () => {
      const { code, stderr } = await kvctl(a.clientUrl, ROOT, ...DISABLE, '--wait=1s');
      expect(code).toBe(1);
      expect(stderr).toMatch(/is not complete: .*member c \(\w+\) does not respond/);
    }, WAIT);
    await b.stop();
    expect((await exportMember(b)).stderr).toContain('disabling revision-times is not complete');
    await Promise.all([start(b), start(c)]);
    await vi.waitFor(() => outputOf(kvctl(a.clientUrl, ROOT, ...DISABLE)), WAIT);
    await c.process.line('a flag is ignored because its feature is disabled');

    for (const member of members) {
      await member.kill();
      await outputOf(exportMember(member));
      member.deleteData();
      renameSync(output, member.dataDir);
      member.program = etcdPath();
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
    await c.stop();
    c.program = DAEMON;
    await start(c);
    await c.process.line('a flag is ignored because its feature is disabled');
    await writeAndCompare(c);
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
