/**
 * Goal: a running etcd cluster becomes one of ours and then one of etcd 3.7, member by member, and applications notice nothing but
 * reconnections. Method: the cluster was grown by learners, has lost a member and has users. Members of both kinds are restarted, fall
 * behind, and are killed during snapshots, while etcd's own Go client writes and watches.
 *
 * `KV_MIGRATE_FROM=3.5.17,3.6.18,3.7.5` lists the releases to begin with. Each but 3.7.1 is in a folder such as `v3.5.17` below `$REF`.
 * Promise: migratable
 */
import { spawnSync } from 'node:child_process';
import { afterAll, expect, it } from 'vitest';
import { temporaryDirectory } from '../old/daemon-process.js';
import { buildGoClient, GoLoad } from './go-load.js';
import { eventually, fieldOf, MixedCluster, ROOT_PASSWORD } from './mixed-cluster.js';
import type { MixedMember, Program } from './mixed-cluster.js';
import { hasRelease, programOf, REFERENCE_RELEASE } from './releases.js';

const TEST_MS = 900_000;
/** More writes than the Raft log retains with the flags below, so a member that misses them needs a snapshot. */
const MANY_WRITES = 400;

const asked = process.env['KV_MIGRATE_FROM']?.split(',');
const directory = temporaryDirectory();
afterAll(() => {
  directory.remove();
});

/**
 * Returns this etcd release with kubeadm's flags and with flags that keep the Raft log short, under the names that the
 * release has for them.
 */
function etcdOf(release: string): Program {
  const path = programOf(release, 'etcd');
  const common = ['--snapshot-count=100', '--strict-reconfig-check=false', '--bcrypt-cost=4'];
  if (release.startsWith('3.7.')) {
    const flags = ['--snapshot-catchup-entries=100', '--feature-gates=InitialCorruptCheck=true'];
    return { path, flags: [...common, ...flags] };
  }
  const flags = [
    '--experimental-snapshot-catchup-entries=100',
    '--experimental-initial-corrupt-check=true',
    '--experimental-watch-progress-notify-interval=5s',
  ];
  return { path, flags: [...common, ...flags] };
}

/** The way back leads to etcd 3.7, so a cluster that began there returns to its own release. */
const wayBackOf = (release: string): string =>
  release.startsWith('3.7.') ? release : REFERENCE_RELEASE;

function isAtHand(release: string): boolean {
  const hasGo = spawnSync('go', ['version']).status === 0;
  if (hasGo && hasRelease(release)) return true;
  const needs = `the migration needs Go, etcd ${REFERENCE_RELEASE} in REF and etcd ${release} in REF/v${release}`;
  if (asked !== undefined) throw new Error(needs);
  console.log(`skipped: ${needs}`);
  return false;
}

for (const release of asked ?? ['3.5.17']) {
  it.skipIf(!isAtHand(release))(
    `from etcd ${release} to ours and on to etcd ${wayBackOf(release)}: no acknowledged write is lost, and no event is missed`,
    { timeout: TEST_MS },
    async () => {
      await using cluster = new MixedCluster(
        etcdOf(release),
        programOf(REFERENCE_RELEASE, 'etcdctl'),
      );
      try {
        await migrate(cluster, release);
      } catch (error) {
        console.log(cluster.logs());
        throw error;
      }
    },
  );
}

async function migrate(cluster: MixedCluster, release: string): Promise<void> {
  const ours: Program = { path: undefined, flags: cluster.first.flags };
  const theirVersion = release.replace(/\d+$/, '0');
  const [client, { a, b, c, lease }] = await Promise.all([
    buildGoClient(directory.path),
    growCluster(cluster),
  ]);
  const endpoints = cluster.members.map(({ clientUrl }) => clientUrl);
  using load = new GoLoad(client, endpoints, 'app', 'a');
  await load.writes();
  await expectVersion(cluster, theirVersion);

  // c is killed while it installs a snapshot. Our daemon takes its data directory over in that state, and gets another
  // snapshot from an etcd leader.
  await cluster.lead(a, b, c);
  await c.stop('SIGKILL');
  await load.writes(MANY_WRITES);
  c.launch();
  await c.killAt('received and saved database snapshot');
  // Change the leader: after it has sent a snapshot, a leader keeps its whole log for 30 s, so c would not need a
  // second one.
  await cluster.lead(b, a);
  await load.writes(MANY_WRITES);
  await c.start(ours);
  await c.process.line('applied snapshot');
  await cluster.expectAgreement();

  // An etcd 3.5 member publishes its attributes through the v2 API at each start. Our member must replay that log entry
  // after it is killed.
  await restart(a, 'SIGTERM', load);
  await restart(c, 'SIGKILL', load);
  await restart(a, 'SIGTERM', load, ours);

  // The last etcd member catches up from our leader, starts again from that snapshot, and leads.
  await cluster.lead(a, b, c);
  await b.stop('SIGKILL');
  await load.writes(MANY_WRITES);
  await b.start();
  await a.process.line('sent database snapshot');
  await b.process.line('applied snapshot');
  await restart(b, 'SIGKILL', load);
  await expectVersion(cluster, theirVersion);
  await cluster.lead(b, a, c);
  await load.writes();
  await cluster.expectAgreement();
  await expectVersion(cluster, theirVersion);

  // Roll back a half-finished migration: a new member of the old release joins through our leader.
  await cluster.lead(a, b, c);
  const returning = await cluster.grow('returning', a);
  await cluster.expectAgreement();
  await cluster.remove(returning, a);
  await cluster.lead(b, a, c);

  // The last etcd member is killed while it takes a snapshot of its own, and our daemon takes its data directory over.
  await b.killAt('triggering snapshot');
  await b.start(ours);
  await load.writes();
  await expectVersion(cluster, '3.7.0');
  await cluster.expectAgreement();

  // Our daemon can take over a directory that was exported to etcd's format, although this member's log has a gap where
  // it received a snapshot.
  await c.stop('SIGTERM');
  await c.exportInPlace();
  await c.start(ours);

  for (const member of cluster.members) {
    await member.stop('SIGTERM');
    await member.exportInPlace();
    await member.start(etcdOf(wayBackOf(release)));
    await load.writes();
  }

  const verdict = await load.finish();
  expect(verdict).toMatch(/^load: ok/m);
  console.log(`${release}: ${verdict}`);
  await cluster.expectAgreement();
  expect(await a.ctl('alarm', 'list')).toBe('');
  expect(await b.ctl('lease', 'timetolive', lease, '--keys')).toContain('attached keys([leased])');
  await expect(c.ctl('--user=app:a', 'get', 'leased')).rejects.toThrow('permission denied');
}

/** Builds a cluster with history: promoted learners, a removed member, a compaction, a lease and users. */
async function growCluster(
  cluster: MixedCluster,
): Promise<Record<'a' | 'b' | 'c', MixedMember> & { readonly lease: string }> {
  const a = await cluster.found('a');
  const run = (command: string): Promise<string> => a.ctl(...command.split(' '));
  const lease = BigInt(fieldOf(await run('lease grant 3600 --write-out=fields'), 'ID')).toString(
    16,
  );
  const commands = [
    ...['put gone 1', 'put changed 1', 'del gone', 'put changed 2', 'compact 5 --physical'],
    ...[`put leased 1 --lease=${lease}`, 'put gone 2', 'del gone'],
    ...['role add app', 'role grant-permission app readwrite load/ --prefix'],
    ...['user add app:a', 'user grant-role app app'],
    ...[`user add root:${ROOT_PASSWORD}`, 'role add root', 'user grant-role root root'],
  ];
  for (const command of commands) await run(command);
  const b = await cluster.grow('b', a);
  const leaving = await cluster.grow('leaving', a);
  const c = await cluster.grow('c', a);
  await cluster.remove(leaving, a);
  await eventually(() => run('auth enable'));
  return { a, b, c, lease };
}

async function restart(
  member: MixedMember,
  signal: 'SIGTERM' | 'SIGKILL',
  load: GoLoad,
  program?: Program,
): Promise<void> {
  await member.stop(signal);
  await member.start(program);
  await load.writes();
}

async function expectVersion({ members }: MixedCluster, version: string): Promise<void> {
  for (const member of members) {
    await eventually(async () => {
      expect(await member.clusterVersion(), `the cluster version at ${member.name}`).toBe(version);
    });
  }
}
