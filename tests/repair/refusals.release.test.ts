/**
 * Goal: `--autopilot` harms nothing where a repair would be wrong or impossible. Method: real processes that look like damaged members.
 * Promise: repaired
 */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@kv/rpc/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { DaemonProcess } from '../old/daemon-process.js';
import { flipBit, stop, VALUE } from '../integrity/damaged-cluster.js';
import { eventually, expectFound, folder, succeed } from '../doctor/patient.js';
import { READY, refusalOf, Site } from '../join/site.js';
import { wipe } from './accidents.js';
import { awaitRepairFeature, countLogged, openRepairing, survive } from './loaded-cluster.js';

const SETTINGS = { timeout: 300_000 };
const WAITING = 'autopilot waits for the cluster';
const QUICK = ['--election-timeout=500', '--heartbeat-interval=50'];

it('refuses a second process with the flags of a healthy member', SETTINGS, async () => {
  const cluster = await openRepairing();
  const leader = await cluster.leader();
  const before = await leader.client.members();
  for (const { identityArgs } of cluster.members) {
    const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    const own = [
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
    ];
    const second = new DaemonProcess({
      args: [...identityArgs, ...own, '--autopilot', `--data-dir=${folder()}`],
    });
    onTestFinished(() => second.end());
    expect(await refusalOf(second)).toContain('another process is running at the peer URL');
  }
  expect(await leader.client.members()).toEqual(before);
  expect(countLogged(cluster, 'autopilot began a repair')).toBe(0);
});

it(
  'lets two wiped members of three wait, even after the survivor has stopped',
  SETTINGS,
  async () => {
    const cluster = await openRepairing();
    const survivor = await cluster.leader();
    await survivor.client.put('k', 'kept');
    const wiped = cluster.members.filter((member) => member !== survivor);
    await Promise.all(wiped.map((member) => wipe.happen(member)));
    for (const member of wiped) member.start();
    await Promise.all(wiped.map(({ process }) => process.line(WAITING)));
    await Promise.all(cluster.members.map((member) => member.kill()));
    for (const member of wiped) member.start();
    for (const { process, dataDir } of wiped) {
      // The reason depends on whether the other wiped member has started yet.
      expect((await process.line(WAITING))['reason']).toMatch(
        /^no other member responds$|^the only members that respond have no usable data either/,
      );
      expect(
        readdirSync(join(dataDir, 'member', 'wal')).filter((name) => name.endsWith('.wal')),
      ).toEqual([]);
    }
    await Promise.all(wiped.map((member) => member.kill()));
    survivor.start('--force-new-cluster');
    await survivor.process.line(READY);
    expect(await vi.waitFor(() => survivor.client.get('k'), SETTINGS)).toBe('kept');
  },
);

it('refuses a wiped member of a cluster of two, be it the founder or not', SETTINGS, async () => {
  await using site = new Site();
  const [a, b] = [await site.machine('a'), await site.machine('b')];
  const joining = ['--autopilot', `--join=${a.clientUrl}`];
  const [founder, joiner] = [site.start(a, ['--autopilot']), site.start(b, joining)];
  await joiner.line(READY);
  await awaitRepairFeature(`--endpoints=${b.clientUrl}`);
  const before = await site.members(a);

  await founder.end();
  expect(await refusalOf(site.start(a, ['--autopilot', `--data-dir=${folder()}`]))).toContain(
    'fewer than three voters',
  );
  await site.start(a, ['--autopilot']).line(READY);
  await joiner.end();
  // Only a leader lists the members for a join. The founder may have stepped down by now, and the wiped member then waits instead.
  const wiped = site.start(b, [...joining, `--data-dir=${folder()}`]);
  await vi.waitFor(() => {
    expect(wiped.stderr).toMatch(/fewer than three voters|etcdserver: no leader/);
  }, SETTINGS);
  await wiped.end();
  await site.start(b, joining).line(READY);
  expect(await site.members(a)).toEqual(before);
});

it('does not found a cluster of one again while the backup has its history', SETTINGS, async () => {
  await using site = new Site();
  const a = await site.machine('a');
  const backup = join(site.path, 'backup');
  const flags = ['--autopilot', `--backup-dir=${backup}`];
  const first = site.start(a, flags);
  await first.line(READY);
  await site.kvctl(a, 'put', 'k', 'v');
  await vi.waitFor(() => {
    expect(readdirSync(backup, { recursive: true }).length).toBeGreaterThan(3);
  }, SETTINGS);
  first.kill('SIGTERM');
  await first.exit;
  const files = readdirSync(backup, { recursive: true });
  rmSync(a.dataDir, { recursive: true });
  expect(await refusalOf(site.start(a, flags))).toContain('kvutl snapshot restore');
  expect(readdirSync(backup, { recursive: true })).toEqual(files);
});

it('stops after three repairs of one member', SETTINGS, async () => {
  const cluster = await openRepairing(...QUICK);
  const [victim, other] = cluster.members;
  if (victim === undefined || other === undefined) throw new Error('there are three');
  const kvctl = `kvctl --endpoints=${other.clientUrl}`;
  for (let n = 0; n < 3; n++) await survive(cluster, victim, wipe);
  await wipe.happen(victim);
  victim.start();
  expect(await refusalOf(victim.process)).toContain('it was repaired 3 times within a day');
  await expectFound(kvctl, 'repair-refused');
});

it(
  'names the damaged members if they are a majority, and keeps their stores',
  SETTINGS,
  async () => {
    const cluster = await openRepairing('--storage-engine=sqlite');
    const [intact, ...damaged] = cluster.members;
    if (intact === undefined) throw new Error('there are three');
    await intact.client.put('k', VALUE);
    await cluster.expectAgreement();
    const ids = await Promise.all(damaged.map(async ({ client }) => (await client.self()).id));
    await Promise.all(cluster.members.map(stop));
    for (const member of damaged) {
      flipBit(member);
      member.start('--scrub-interval=1s');
    }
    await Promise.all(
      damaged.map(({ process }) => process.line('this member has a damaged store')),
    );
    await Promise.all(damaged.map(({ process }) => process.line('a peer has a damaged store')));
    intact.start();
    const expectAlarm = () =>
      eventually(async () => {
        expect(new Set((await intact.client.alarms()).map(({ memberID }) => memberID))).toEqual(
          new Set(ids),
        );
      });
    await expectAlarm();
    // Reading the damaged record stops both members, and they return because the quorum needs them.
    for (const { client } of damaged) await client.hash().catch(() => undefined);
    await vi.waitFor(() => {
      expect(damaged.map(({ process }) => process.stderr).join()).toContain(
        'autopilot starts the member on its damaged store',
      );
    }, SETTINGS);
    await expectAlarm();
    expect(await eventually(() => intact.client.get('k'))).toBe(VALUE);
    expect(countLogged(cluster, 'autopilot set the damaged data aside')).toBe(0);

    // The manual's remedy.
    await Promise.all(cluster.members.map((member) => member.kill()));
    intact.start('--force-new-cluster');
    await intact.process.line(READY);
    await succeed(`kvctl --endpoints=${intact.clientUrl} alarm disarm`);
    await eventually(() => intact.client.put('after', 'x'));
  },
);

it('lets a member that an operator has removed exit with its data', SETTINGS, async () => {
  const cluster = await openRepairing('--strict-reconfig-check=false');
  const leader = await cluster.leader();
  const victim = cluster.members.find((member) => member !== leader);
  if (victim === undefined) throw new Error('there are three');
  await leader.client.removeMember((await victim.client.self()).id);
  await victim.process.exit;
  expect(victim.process.stderr).not.toContain('autopilot asks');
  expect(existsSync(join(victim.dataDir, 'member', 'set-aside'))).toBe(false);
  expect(await leader.client.members()).toHaveLength(2);
});
