/**
 * Goal: with the same flags on every member, a cluster is founded with its root user or from a backup exactly once, and grows and shrinks.
 * Method: real processes with the flags of the Helm chart. Starting one with another `--instance-id` stands for a new pod.
 * Promises: founded, placed
 */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import type { DaemonProcess } from '../old/daemon-process.js';
import { READY, refusalOf, Site, type Machine } from '../join/site.js';

const SETTINGS = { timeout: 600_000 };
/** Each attempt of a command is a process. */
const RETRIED = { timeout: 200_000, interval: 1000 };
const NAMES = ['a', 'b', 'c'];

const listOf = (machines: readonly Machine[]): string =>
  machines.map(({ peerUrl }, n) => `${NAMES[n] ?? ''}=${peerUrl}`).join();

function flagsOf(site: Site, machines: readonly Machine[], instance: number): readonly string[] {
  const password = join(site.path, 'password');
  writeFileSync(password, 'secret\n');
  return [
    ...['--autopilot', '--strict-founding', '--bcrypt-cost=4', `--instance-id=${instance}`],
    `--initial-cluster=${listOf(machines)}`,
    `--join=${machines.map(({ clientUrl }) => clientUrl).join()}`,
    ...['--join-user=root', `--join-password-file=${password}`],
    `--initial-root-password-file=${password}`,
  ];
}

async function ready(...processes: readonly DaemonProcess[]): Promise<void> {
  await Promise.all(processes.map((process) => process.line(READY)));
}

async function wipe({ dataDir }: Machine, process?: DaemonProcess): Promise<void> {
  await process?.end();
  rmSync(dataDir, { recursive: true, force: true });
}

it('begins with root, grows, shrinks and grows again', SETTINGS, async () => {
  await using site = new Site();
  const [a, b, c] = [await site.machine('a'), await site.machine('b'), await site.machine('c')];
  await ready(site.start(a, flagsOf(site, [a], 1)));
  await expect(site.kvctl(a, 'put', 'k', 'v')).rejects.toThrow('user name is empty');
  site.kvctlArgs = ['--user=root:secret'];
  await site.kvctl(a, 'put', 'greeting', 'hello');

  const three = (instance: number): readonly string[] => flagsOf(site, [a, b, c], instance);
  const stranger = site.start(b, [...three(1), '--initial-cluster-token=staging']);
  expect(await refusalOf(stranger)).toContain('another --initial-cluster-token');
  await wipe(b);
  const added = [site.start(b, three(1)), site.start(c, three(1))];
  await ready(...added);
  await site.expectVoters(a, 'a', 'b', 'c');

  const mistyped = ['member', 'prune', `--keep=${listOf([a])},x=http://x:1`, '--wait=0s'];
  await expect(site.kvctl(a, ...mistyped)).rejects.toThrow('no such voter');
  const pruned = await site.kvctl(a, 'member', 'prune', `--keep=${listOf([a])}`);
  expect(pruned).toContain('No member is surplus. The cluster has a\n');
  await Promise.all(added.map(({ exit }) => exit));
  // A container restarts before its pod is deleted, and a pod that the list does not name may be created.
  for (const process of [site.start(b, three(1)), site.start(c, flagsOf(site, [a], 2))]) {
    await process.exit;
    expect(process.stderr).toContain('the cluster has removed it');
  }
  expect(existsSync(join(c.dataDir, 'member', 'set-aside'))).toBe(false);
  // A surplus pod is created again before the list is shortened, once with its data and once on an empty volume.
  const shrinking = [...three(2), '--join-allowed-names=a'];
  const recreated = site.start(c, shrinking);
  await recreated.exit;
  expect(recreated.stderr).toContain('the cluster has removed it');
  await wipe(b);
  expect(await refusalOf(site.start(b, shrinking))).toContain('does not name b');
  await site.expectVoters(a, 'a');

  await ready(site.start(b, three(2)), site.start(c, [...three(2), '--join-allowed-names=a,b,c']));
  await site.expectVoters(a, 'a', 'b', 'c');
  expect(await site.kvctl(c, 'get', 'greeting')).toContain('hello');
  expect(readdirSync(join(c.dataDir, 'member', 'set-aside'))).toHaveLength(1);
});

it('restores once, and repairs a member that loses its data afterwards', SETTINGS, async () => {
  await using site = new Site();
  const [a, b, c] = [await site.machine('a'), await site.machine('b'), await site.machine('c')];
  const backup = join(site.path, 'backup');
  const backingUp = [`--backup-dir=${backup}`, '--backup-interval=1s'];
  const backedUp = (machine: Machine, revision: number): Promise<void> =>
    vi.waitFor(async () => {
      const status = await site.kvctl(machine, 'backup', 'status', '--cluster', '-w', 'json');
      expect(status).toContain(`"backup":{"revision":${revision},`);
    }, RETRIED);
  const old = site.start(a, backingUp);
  await ready(old);
  await backedUp(a, 1);
  await site.kvctl(a, 'put', 'config', 'good');
  await site.kvctl(a, 'put', 'config', 'bad');
  await backedUp(a, 3);
  await wipe(a, old);

  const restoring = [`--initial-restore-from=${backup}`, '--initial-restore-at=2'];
  const flags = [...flagsOf(site, [a, b, c], 1), ...backingUp, ...restoring];
  const [first, second] = [site.start(a, flags), site.start(b, flags)];
  const odd = site.start(c, [...flags, '--initial-restore-at=3']);
  await vi.waitFor(() => {
    expect(first.stderr).toContain('the founders have built different initial states');
  }, SETTINGS);
  await odd.end();
  const third = site.start(c, flags);
  await ready(first, second, third);
  await expect(site.kvctl(b, 'get', 'config')).rejects.toThrow('user name is empty');
  site.kvctlArgs = ['--user=root:secret'];
  expect(await site.kvctl(b, 'get', 'config')).toContain('good');
  await site.kvctl(a, 'put', 'config', 'new');
  await backedUp(a, 1_000_000_003);
  expect(existsSync(join(a.dataDir, 'member', 'initial-state'))).toBe(false);

  await vi.waitFor(async () => {
    expect(await site.kvctl(a, 'feature', 'list')).toMatch(/^repair, enabled/m);
  }, RETRIED);
  await wipe(c, third);
  const repaired = site.start(c, flags);
  await ready(repaired);
  expect(repaired.stderr).not.toContain('restoring a backup');
  expect(await site.kvctl(c, 'get', 'config')).toContain('new');

  await Promise.all([wipe(a, first), wipe(b, second), wipe(c, repaired)]);
  const history = first.lines.find(({ msg }) => msg === 'restored a backup for the founding');
  const alone = [...flagsOf(site, [a], 2), ...backingUp, ...restoring];
  expect(await refusalOf(site.start(a, alone))).toContain('has several histories');
  const named = [...alone, `--initial-restore-history=${String(history?.['history'])}`];
  expect(await refusalOf(site.start(a, named))).toContain('another cluster has run in its place');
});
