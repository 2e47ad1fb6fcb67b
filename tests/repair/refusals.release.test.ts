/**
 * Goal: `--autopilot` harms nothing where a repair would be wrong or impossible. Method: real processes that look like damaged members.
 * Promise: repaired
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, eventually, freePort, READY } from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { expectFound } from '../doctor/report.js';
import { flipBit, VALUE } from '../integrity/damaged-cluster.js';
import { listMembers } from '../join/member-list.js';
import { wipe } from './accidents.js';
import { awaitRepairFeature, countLogged, openRepairing, survive } from './loaded-cluster.js';

const SETTINGS = { timeout: 300_000 };
const WAITING = 'autopilot waits for the cluster';
const QUICK = ['--election-timeout=500', '--heartbeat-interval=50'];

it('refuses a second process with the flags of a healthy member', SETTINGS, async () => {
  const cluster = await openRepairing();
  const leader = await cluster.leader();
  const before = await leader.client.members();
  for (const { name, peerUrl, clusterArgs } of cluster.members) {
    const listenPeerUrl = `http://127.0.0.1:${await freePort()}`;
    const second = await cluster.prepare({ name, peerUrl, listenPeerUrl, clusterArgs });
    expect(await second.launch().refusal()).toContain('another process is running at the peer URL');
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
    for (const member of wiped) member.launch();
    await Promise.all(wiped.map(({ process }) => process.line(WAITING)));
    await Promise.all(cluster.members.map((member) => member.kill()));
    for (const member of wiped) member.launch();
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
    await survivor.start('--force-new-cluster');
    expect(await vi.waitFor(() => survivor.client.get('k'), SETTINGS)).toBe('kept');
  },
);

it('refuses a wiped member of a cluster of two, be it the founder or not', SETTINGS, async () => {
  await using cluster = await Cluster.create({ members: 0 });
  const [a, b] = [await cluster.prepare(), await cluster.prepare()];
  const joining = ['--autopilot', `--join=${a.clientUrl}`];
  const [founder, joiner] = [a.launch('--autopilot'), b.launch(...joining)];
  await joiner.line(READY);
  await awaitRepairFeature(b);
  const before = await listMembers(a);

  await founder.end();
  expect(
    await a.launch('--autopilot', `--data-dir=${cluster.path('empty-a')}`).refusal(),
  ).toContain('fewer than three voters');
  await a.start('--autopilot');
  await joiner.end();
  // Only a leader lists the members for a join. The founder may have stepped down by now, and the wiped member then waits instead.
  const wiped = b.launch(...joining, `--data-dir=${cluster.path('empty-b')}`);
  await vi.waitFor(() => {
    expect(wiped.stderr).toMatch(/fewer than three voters|etcdserver: no leader/);
  }, SETTINGS);
  await wiped.end();
  await b.start(...joining);
  expect(await listMembers(a)).toEqual(before);
});

it('does not found a cluster of one again while the backup has its history', SETTINGS, async () => {
  await using cluster = await Cluster.create({ members: 0 });
  const a = await cluster.prepare();
  const backup = cluster.path('backup');
  const flags = ['--autopilot', `--backup-dir=${backup}`];
  const first = a.launch(...flags);
  await first.line(READY);
  await a.kvctl('put', 'k', 'v');
  await vi.waitFor(() => {
    expect(readdirSync(backup, { recursive: true }).length).toBeGreaterThan(3);
  }, SETTINGS);
  first.kill('SIGTERM');
  await first.exit;
  const files = readdirSync(backup, { recursive: true });
  a.deleteData();
  expect(await a.launch(...flags).refusal()).toContain('kvutl snapshot restore');
  expect(readdirSync(backup, { recursive: true })).toEqual(files);
});

it('stops after three repairs of one member', SETTINGS, async () => {
  const cluster = await openRepairing(...QUICK);
  const [victim, other] = cluster.three;
  const kvctl = `kvctl --endpoints=${other.clientUrl}`;
  for (let n = 0; n < 3; n++) await survive(cluster, victim, wipe);
  await wipe.happen(victim);
  victim.launch();
  expect(await victim.process.refusal()).toContain('it was repaired 3 times within a day');
  await expectFound(kvctl, 'repair-refused');
});

it(
  'names the damaged members if they are a majority, and keeps their stores',
  SETTINGS,
  async () => {
    const cluster = await openRepairing('--storage-engine=sqlite');
    const [intact, ...damaged] = cluster.three;
    await intact.client.put('k', VALUE);
    await cluster.expectAgreement();
    const ids = await Promise.all(damaged.map(({ client }) => client.memberId()));
    await Promise.all(cluster.members.map((member) => member.stop()));
    for (const member of damaged) {
      flipBit(member);
      member.launch('--scrub-interval=1s');
    }
    await Promise.all(
      damaged.map(({ process }) => process.line('this member has a damaged store')),
    );
    await Promise.all(damaged.map(({ process }) => process.line('a peer has a damaged store')));
    intact.launch();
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
    await intact.start('--force-new-cluster');
    await intact.kvctl('alarm', 'disarm');
    await eventually(() => intact.client.put('after', 'x'));
  },
);

it('lets a member that an operator has removed exit with its data', SETTINGS, async () => {
  const cluster = await openRepairing('--strict-reconfig-check=false');
  const leader = await cluster.leader();
  const victim = cluster.members.find((member) => member !== leader);
  if (victim === undefined) throw new Error('there are three');
  await leader.client.removeMember(await victim.client.memberId());
  await victim.process.exit;
  expect(victim.process.stderr).not.toContain('autopilot asks');
  expect(existsSync(join(victim.dataDir, 'member', 'set-aside'))).toBe(false);
  expect(await leader.client.members()).toHaveLength(2);
});
