/**
 * Goal: with the same flags on every member, a cluster is founded with its root user or from a backup exactly once, and grows and shrinks.
 * Method: real processes with the flags of the Helm chart. Starting one with another `--instance-id` stands for a new pod.
 * Promises: founded, placed
 */
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, initialClusterArgs, READY, type DaemonProcess, type Member } from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { expectVoters } from '../join/member-list.js';
import { wipe } from './accidents.js';

const SETTINGS = { timeout: 600_000 };
/** Each attempt of a command is a process. */
const RETRIED = { timeout: 200_000, interval: 1000 };
const AS_ROOT = { user: { name: 'root', password: 'secret' } };

const listOf = (members: readonly Member[]): string =>
  members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();

function flagsOf(
  cluster: Cluster,
  members: readonly Member[],
  instance: number,
): readonly string[] {
  const password = cluster.path('password');
  writeFileSync(password, 'secret\n');
  return [
    ...['--autopilot', '--bcrypt-cost=4', `--instance-id=${instance}`],
    ...initialClusterArgs(members),
    `--join=${members.map(({ clientUrl }) => clientUrl).join()}`,
    ...['--join-user=root', `--join-password-file=${password}`],
    `--initial-root-password-file=${password}`,
  ];
}

async function ready(...processes: readonly DaemonProcess[]): Promise<void> {
  await Promise.all(processes.map((process) => process.line(READY)));
}

it('begins with root, grows, shrinks and grows again', SETTINGS, async () => {
  await using cluster = await Cluster.create({ members: 0 });
  const [a, b, c] = [await cluster.prepare(), await cluster.prepare(), await cluster.prepare()];
  await ready(a.launch(...flagsOf(cluster, [a], 1)));
  await expect(a.kvctl('put', 'k', 'v')).rejects.toThrow('user name is empty');
  for (const member of [a, b, c]) member.credentials = AS_ROOT;
  await a.kvctl('put', 'greeting', 'hello');

  const three = (instance: number): readonly string[] => flagsOf(cluster, [a, b, c], instance);
  const stranger = b.launch(...three(1), '--initial-cluster-token=staging');
  expect(await stranger.refusal()).toContain('another --initial-cluster-token');
  await wipe.happen(b);
  const added = [b.launch(...three(1)), c.launch(...three(1))];
  await ready(...added);
  await expectVoters(a, 'a', 'b', 'c');

  const mistyped = ['member', 'prune', `--keep=${listOf([a])},x=http://x:1`, '--wait=0s'];
  await expect(a.kvctl(...mistyped)).rejects.toThrow('no such voter');
  const pruned = await a.kvctl('member', 'prune', `--keep=${listOf([a])}`);
  expect(pruned).toContain('No member is surplus. The cluster has a\n');
  await Promise.all(added.map(({ exit }) => exit));
  // A container restarts before its pod is deleted, and a pod that the list does not name may be created.
  for (const process of [b.launch(...three(1)), c.launch(...flagsOf(cluster, [a], 2))]) {
    await process.exit;
    expect(process.stderr).toContain('the cluster has removed it');
  }
  expect(existsSync(join(c.dataDir, 'member', 'set-aside'))).toBe(false);
  // A surplus pod is created again before the list is shortened, once with its data and once on an empty volume.
  const shrinking = [...three(2), '--join-allowed-names=a'];
  const recreated = c.launch(...shrinking);
  await recreated.exit;
  expect(recreated.stderr).toContain('the cluster has removed it');
  await wipe.happen(b);
  expect(await b.launch(...shrinking).refusal()).toContain('does not name b');
  await expectVoters(a, 'a');

  await ready(b.launch(...three(2)), c.launch(...three(2), '--join-allowed-names=a,b,c'));
  await expectVoters(a, 'a', 'b', 'c');
  expect(await c.kvctl('get', 'greeting')).toContain('hello');
  expect(readdirSync(join(c.dataDir, 'member', 'set-aside'))).toHaveLength(1);
});

it('restores once, and repairs a member that loses its data afterwards', SETTINGS, async () => {
  await using cluster = await Cluster.create({ members: 0 });
  const [a, b, c] = [await cluster.prepare(), await cluster.prepare(), await cluster.prepare()];
  const backup = cluster.path('backup');
  const backingUp = [`--backup-dir=${backup}`, '--backup-interval=1s'];
  const backedUp = (member: Member, revision: number): Promise<void> =>
    vi.waitFor(async () => {
      const status = await member.kvctl('backup', 'status', '--cluster', '-w', 'json');
      expect(status).toContain(`"backup":{"revision":${revision},`);
    }, RETRIED);
  const old = a.launch(...backingUp);
  await ready(old);
  await backedUp(a, 1);
  await a.kvctl('put', 'config', 'good');
  await a.kvctl('put', 'config', 'bad');
  await backedUp(a, 3);
  await wipe.happen(a);

  const restoring = [`--initial-restore-from=${backup}`, '--initial-restore-at=2'];
  const flags = [...flagsOf(cluster, [a, b, c], 1), ...backingUp, ...restoring];
  const [first, second] = [a.launch(...flags), b.launch(...flags)];
  const odd = c.launch(...flags, '--initial-restore-at=3');
  await vi.waitFor(() => {
    expect(first.stderr).toContain('the founders have built different initial states');
  }, SETTINGS);
  await odd.end();
  const third = c.launch(...flags);
  await ready(first, second, third);
  await expect(b.kvctl('get', 'config')).rejects.toThrow('user name is empty');
  for (const member of [a, b, c]) member.credentials = AS_ROOT;
  expect(await b.kvctl('get', 'config')).toContain('good');
  await a.kvctl('put', 'config', 'new');
  await backedUp(a, 1_000_000_003);
  expect(existsSync(join(a.dataDir, 'member', 'initial-state'))).toBe(false);

  await vi.waitFor(async () => {
    expect(await a.kvctl('feature', 'list')).toMatch(/^repair, enabled/m);
  }, RETRIED);
  await wipe.happen(c);
  const repaired = c.launch(...flags);
  await ready(repaired);
  expect(repaired.stderr).not.toContain('restoring a backup');
  expect(await c.kvctl('get', 'config')).toContain('new');

  await Promise.all([wipe.happen(a), wipe.happen(b), wipe.happen(c)]);
  const history = first.lines.find(({ msg }) => msg === 'restored a backup for the founding');
  const alone = [...flagsOf(cluster, [a], 2), ...backingUp, ...restoring];
  expect(await a.launch(...alone).refusal()).toContain('has several histories');
  const named = [...alone, `--initial-restore-history=${String(history?.['history'])}`];
  expect(await a.launch(...named).refusal()).toContain('another cluster has run in its place');
});
