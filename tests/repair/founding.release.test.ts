/**
 * Goal: a member without data neither founds its cluster a second time nor takes a place that is not its own. Method: real processes, whose
 * data directories are deleted and whose addresses are reused.
 * Promises: founded, placed
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import type { DaemonProcess } from '../old/daemon-process.js';
import { READY, refusalOf, Site, type Machine } from '../join/site.js';
import { awaitRepairFeature } from './loaded-cluster.js';

const SETTINGS = { timeout: 400_000 };
/** Each attempt of a command is a process. */
const RETRIED = { timeout: 120_000, interval: 1000 };

async function wipe({ dataDir }: Machine, process?: DaemonProcess): Promise<void> {
  await process?.end();
  rmSync(dataDir, { recursive: true, force: true });
}

async function logs(process: DaemonProcess, text: string): Promise<void> {
  await vi.waitFor(() => {
    expect(process.stderr).toContain(text);
  }, SETTINGS);
}

async function idOf(site: Site, machine: Machine, name: string): Promise<string> {
  return (await site.members(machine)).find((member) => member.name === name)?.id ?? '';
}

it(
  'repairs only the founder itself at its address, and never lets it found again',
  SETTINGS,
  async () => {
    await using site = new Site();
    const [a, b, c] = [await site.machine('a'), await site.machine('b'), await site.machine('c')];
    const founding = ['--autopilot', '--initial-cluster-token=production'];
    const joining = ['--autopilot', `--join=${a.clientUrl}`];
    const founder = site.start(a, founding);
    const others = [site.start(b, joining), site.start(c, joining)];
    await Promise.all([founder, ...others].map((process) => process.line(READY)));
    await awaitRepairFeature(`--endpoints=${b.clientUrl}`);
    await site.kvctl(a, 'put', 'owner', 'production');
    const before = await site.members(b);

    await wipe(a, founder);
    // The address of --join belongs to no member. It fails at once, because it is a peer URL.
    const elsewhere = ['--autopilot', `--join=${b.peerUrl}`];
    for (const [flags, reason] of [
      [[...founding, '--name=staging'], 'has the name "a", not "staging"'],
      [['--autopilot', '--initial-cluster-token=staging'], 'another --initial-cluster-token'],
      [elsewhere, '--join names no client URL of that cluster'],
    ] as const) {
      const stranger = site.start(a, flags);
      await refusalOf(stranger);
      expect(stranger.stderr.replaceAll('\\"', '"')).toContain(reason);
      expect(stranger.stderr).toMatch(/the flags describe .* of the running cluster [\da-f]+ \(/);
      await wipe(a);
    }
    expect(await site.members(b)).toEqual(before);

    const repaired = site.start(a, founding);
    await repaired.line(READY);
    expect(await site.kvctl(a, 'get', 'owner')).toContain('production');

    // A learner takes the only place, so that the next repair has to wait.
    const learner = [
      'member',
      'add',
      'd',
      '--learner',
      `--peer-urls=${(await site.machine('d')).peerUrl}`,
    ];
    await vi.waitFor(() => site.kvctl(b, ...learner), RETRIED);
    const id = await idOf(site, b, 'a');
    await wipe(a, repaired);
    const waiting = site.start(a, founding);
    await waiting.line('autopilot asks the cluster to repair this member');
    await vi.waitFor(() => site.kvctl(b, 'member', 'remove', id), RETRIED);
    expect(await refusalOf(waiting)).toContain('was removed from its cluster');

    await Promise.all(others.map((process) => process.end()));
    const again = site.start(a, founding);
    await logs(again, 'no other member responds');
    expect(again.stderr).not.toContain('opened the data directory');
  },
);

it(
  'founds strictly only with all members, and the same flags are safe later',
  SETTINGS,
  async () => {
    await using site = new Site();
    const [a, b, c] = [await site.machine('a'), await site.machine('b'), await site.machine('c')];
    const backup = join(site.path, 'backup');
    const flags = [
      '--strict-founding',
      `--initial-cluster=a=${a.peerUrl},b=${b.peerUrl},c=${c.peerUrl}`,
      `--backup-dir=${backup}`,
    ];
    const start = (machine: Machine): DaemonProcess => site.start(machine, flags);
    const waitsFor = (...machines: readonly Machine[]): string =>
      `respond that they are empty: ${machines.map(({ peerUrl }) => peerUrl).join(', ')}"`;
    const [early, second] = [start(a), start(b)];
    await logs(early, waitsFor(c));
    // A founder without the flag founds by itself. The others must neither follow it nor take it for their own past.
    const hasty = site.start(c, flags.slice(1));
    await logs(
      early,
      `the member at ${c.peerUrl} has founded or restored the cluster without this`,
    );
    await Promise.all([early.end(), wipe(c, hasty)]);
    const [first, third] = [start(a), start(c)];
    await Promise.all([first, second, third].map((process) => process.line(READY)));
    await site.kvctl(a, 'put', 'greeting', 'hello');

    const id = await idOf(site, a, 'c');
    await wipe(c, third);
    expect(await refusalOf(start(c))).toContain('has already been bootstrapped');
    await vi.waitFor(() => site.kvctl(a, 'member', 'remove', id), RETRIED);
    await vi.waitFor(
      () => site.kvctl(a, 'member', 'add', 'c', `--peer-urls=${c.peerUrl}`),
      RETRIED,
    );
    const added = start(c);
    await added.line(READY);
    expect(await site.kvctl(c, 'get', 'greeting')).toContain('hello');

    // Two empty members of three would be a majority. Only the backup is left to show the cluster.
    // The first member must remember that the added one has started. After a kill, it might not have stored that yet.
    await site.kvctl(a, 'get', 'greeting');
    await Promise.all([wipe(b, second), wipe(c, added)]);
    first.kill('SIGTERM');
    await first.exit;
    // After a restore, the flags would have another token than the cluster in the backup, as they do here.
    const warned = site.start(b, [...flags, '--initial-cluster-token=before-the-restore']);
    await logs(warned, 'has a backup of an existing cluster');
    await Promise.all([wipe(b, warned), wipe({ ...b, dataDir: backup })]);
    const empty = [start(b), start(c)];
    await Promise.all(empty.map((process) => logs(process, waitsFor(a))));
    start(a);
    for (const process of empty)
      expect(await refusalOf(process)).toContain('already been bootstrapped');
  },
);
