/**
 * Goal: a member without data neither founds its cluster a second time nor takes a place that is not its own. Method: real processes, whose
 * data directories are deleted and whose addresses are reused.
 * Promises: founded, placed
 */
import { rmSync } from 'node:fs';
import { Cluster, initialClusterArgs, READY, type DaemonProcess, type Member } from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { listMembers } from '../join/member-list.js';
import { wipe } from './accidents.js';
import { awaitRepairFeature } from './loaded-cluster.js';

const SETTINGS = { timeout: 400_000 };
/** Each attempt of a command is a process. */
const RETRIED = { timeout: 120_000, interval: 1000 };

async function logs(process: DaemonProcess, text: string): Promise<void> {
  await vi.waitFor(() => {
    expect(process.stderr).toContain(text);
  }, SETTINGS);
}

async function idOf(through: Member, name: string): Promise<string> {
  return (await listMembers(through)).find((member) => member.name === name)?.id ?? '';
}

it(
  'repairs only the founder itself at its address, and never lets it found again',
  SETTINGS,
  async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const [a, b, c] = [await cluster.prepare(), await cluster.prepare(), await cluster.prepare()];
    const founding = ['--autopilot', '--initial-cluster-token=production'];
    const joining = ['--autopilot', `--join=${a.clientUrl}`];
    const founder = a.launch(...founding);
    const others = [b.launch(...joining), c.launch(...joining)];
    await Promise.all([founder, ...others].map((process) => process.line(READY)));
    await awaitRepairFeature(b);
    await a.kvctl('put', 'owner', 'production');
    const before = await listMembers(b);

    await wipe.happen(a);
    // The address of --join belongs to no member. It fails at once, because it is a peer URL.
    const elsewhere = ['--autopilot', `--join=${b.peerUrl}`];
    for (const [flags, reason] of [
      [[...founding, '--name=staging'], 'has the name "a", not "staging"'],
      [['--autopilot', '--initial-cluster-token=staging'], 'another --initial-cluster-token'],
      [elsewhere, '--join names no client URL of that cluster'],
    ] as const) {
      const stranger = a.launch(...flags);
      await stranger.refusal();
      expect(stranger.stderr.replaceAll('\\"', '"')).toContain(reason);
      expect(stranger.stderr).toMatch(/the flags describe .* of the running cluster [\da-f]+ \(/);
      await wipe.happen(a);
    }
    expect(await listMembers(b)).toEqual(before);

    const repaired = a.launch(...founding);
    await repaired.line(READY);
    expect(await a.kvctl('get', 'owner')).toContain('production');

    // A learner takes the only place, so that the next repair has to wait.
    const learner = [
      'member',
      'add',
      'd',
      '--learner',
      `--peer-urls=${(await cluster.prepare()).peerUrl}`,
    ];
    await vi.waitFor(() => b.kvctl(...learner), RETRIED);
    const id = await idOf(b, 'a');
    await wipe.happen(a);
    const waiting = a.launch(...founding);
    await waiting.line('autopilot asks the cluster to repair this member');
    await vi.waitFor(() => b.kvctl('member', 'remove', id), RETRIED);
    expect(await waiting.refusal()).toContain('was removed from its cluster');

    await Promise.all(others.map((process) => process.end()));
    const again = a.launch(...founding);
    await logs(again, 'no other member responds');
    expect(again.stderr).not.toContain('opened the data directory');
  },
);

it(
  'founds strictly only with all members, and the same flags are safe later',
  SETTINGS,
  async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const [a, b, c] = [await cluster.prepare(), await cluster.prepare(), await cluster.prepare()];
    const backup = cluster.path('backup');
    const flags = [...initialClusterArgs([a, b, c]), `--backup-dir=${backup}`];
    const start = (member: Member): DaemonProcess => member.launch(...flags);
    const waitsFor = (...members: readonly Member[]): string =>
      `respond that they are empty: ${members.map(({ peerUrl }) => peerUrl).join(', ')}"`;
    const [early, second] = [start(a), start(b)];
    await logs(early, waitsFor(c));
    // A founder that does not wait founds by itself. The others must neither follow it nor take it for their own past.
    c.launch(...flags, '--strict-founding=false');
    await logs(
      early,
      `the member at ${c.peerUrl} has founded or restored the cluster without this`,
    );
    await Promise.all([early.end(), wipe.happen(c)]);
    const [first, third] = [start(a), start(c)];
    await Promise.all([first, second, third].map((process) => process.line(READY)));
    await a.kvctl('put', 'greeting', 'hello');

    const id = await idOf(a, 'c');
    await wipe.happen(c);
    expect(await start(c).refusal()).toContain('has already been bootstrapped');
    await vi.waitFor(() => a.kvctl('member', 'remove', id), RETRIED);
    await vi.waitFor(() => a.kvctl('member', 'add', 'c', `--peer-urls=${c.peerUrl}`), RETRIED);
    const added = start(c);
    await added.line(READY);
    expect(await c.kvctl('get', 'greeting')).toContain('hello');

    // Two empty members of three would be a majority. Only the backup is left to show the cluster.
    // The first member must remember that the added one has started. After a kill, it might not have stored that yet.
    await a.kvctl('get', 'greeting');
    await Promise.all([wipe.happen(b), wipe.happen(c)]);
    first.kill('SIGTERM');
    await first.exit;
    // After a restore, the flags would have another token than the cluster in the backup, as they do here.
    const warned = b.launch(...flags, '--initial-cluster-token=before-the-restore');
    await logs(warned, 'has a backup of an existing cluster');
    await wipe.happen(b);
    rmSync(backup, { recursive: true, force: true });
    const empty = [start(b), start(c)];
    await Promise.all(empty.map((process) => logs(process, waitsFor(a))));
    start(a);
    for (const process of empty)
      expect(await process.refusal()).toContain('already been bootstrapped');
  },
);
