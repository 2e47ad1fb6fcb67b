/**
 * Goal: a running etcd cluster becomes one of ours and then one of etcd 3.7, member by member, and applications notice nothing but
 * reconnections. Method: the cluster was grown by learners, has lost a member and has users. Members of both kinds are restarted, fall
 * behind, and are killed during snapshots, while etcd's own Go client writes and watches.
 *
 * `KV_MIGRATE_FROM=3.5.17,3.6.18,3.7.5` lists the releases to begin with. Each but 3.7.1 is in a folder such as `v3.5.17` below `$REF`.
 * Promise: migratable
 */
import {
  Cluster,
  DAEMON,
  etcdPath,
  eventually,
  need,
  needs,
  REFERENCE_VERSION,
  temporaryDirectory,
  type Member,
} from '@kv/harness';
import { afterAll, expect, it } from 'vitest';
import { etcdctl, expectSameState, fieldOf, grow, PATIENCE, remove, ROOT_USER } from './etcdctl.js';
import { buildGoClient, GoLoad } from './go-load.js';
import { clusterVersion, exportInPlace, startAs } from './steps.js';

const TEST_MS = 900_000;
/** More writes than the Raft log retains with the flags below, so a member that misses them needs a snapshot. */
const MANY_WRITES = 400;

const asked = process.env['KV_MIGRATE_FROM']?.split(',');
const directory = temporaryDirectory();
afterAll(() => {
  directory.remove();
});

/**
 * Returns kubeadm's flags and flags that keep the Raft log short, under the names that this etcd
 * release has for them.
 */
function flagsOf(release: string): readonly string[] {
  const common = ['--snapshot-count=100', '--strict-reconfig-check=false', '--bcrypt-cost=4'];
  if (release.startsWith('3.7.')) {
    const flags = ['--snapshot-catchup-entries=100', '--feature-gates=InitialCorruptCheck=true'];
    return [...common, ...flags];
  }
  const flags = [
    '--experimental-snapshot-catchup-entries=100',
    '--experimental-initial-corrupt-check=true',
    '--experimental-watch-progress-notify-interval=5s',
  ];
  return [...common, ...flags];
}

/** The way back leads to etcd 3.7, so a cluster that began there returns to its own release. */
const wayBackOf = (release: string): string =>
  release.startsWith('3.7.') ? release : REFERENCE_VERSION;

for (const release of asked ?? ['3.5.17']) {
  const missing = need.programs('go') ?? need.etcd() ?? need.etcd(release);
  if (asked !== undefined && missing !== undefined)
    throw new Error(`KV_MIGRATE_FROM is set, but ${missing}`);
  it(
    `from etcd ${release} to ours and on to etcd ${wayBackOf(release)}: no acknowledged write is lost, and no event is missed`,
    { ...needs(missing), timeout: TEST_MS },
    async () => {
      await using cluster = await Cluster.start({
        members: 1,
        program: etcdPath('etcd', release),
        args: flagsOf(release),
      });
      try {
        await migrate(cluster, release);
      } catch (error) {
        console.log(cluster.logs());
        throw error;
      }
    },
  );
}

async function migrate(cluster: Cluster, release: string): Promise<void> {
  const theirVersion = release.replace(/\d+$/, '0');
  const [client, { a, b, c, lease }] = await Promise.all([
    buildGoClient(directory.path),
    growCluster(cluster),
  ]);
  const endpoints = cluster.clientUrls;
  using load = new GoLoad(client, endpoints, 'app', 'a');
  await load.writes();
  await expectVersion(cluster, theirVersion);

  // c is killed while it installs a snapshot. Our daemon takes its data directory over in that state, and gets another
  // snapshot from an etcd leader.
  await cluster.lead(a);
  await c.kill();
  await load.writes(MANY_WRITES);
  c.launch();
  await killAt(c, 'received and saved database snapshot');
  // Change the leader: after it has sent a snapshot, a leader keeps its whole log for 30 s, so c would not need a
  // second one.
  await cluster.lead(b);
  await load.writes(MANY_WRITES);
  await startAs(c, DAEMON);
  await c.process.line('applied snapshot');
  await expectSameState(cluster);

  // An etcd 3.5 member publishes its attributes through the v2 API at each start. Our member must replay that log entry
  // after it is killed.
  await restart(a, 'SIGTERM', load);
  await restart(c, 'SIGKILL', load);
  await restart(a, 'SIGTERM', load, DAEMON);

  // The last etcd member catches up from our leader, starts again from that snapshot, and leads.
  await cluster.lead(a);
  await b.kill();
  await load.writes(MANY_WRITES);
  await b.start();
  await a.process.line('sent database snapshot');
  await b.process.line('applied snapshot');
  await restart(b, 'SIGKILL', load);
  await expectVersion(cluster, theirVersion);
  await cluster.lead(b);
  await load.writes();
  await expectSameState(cluster);
  await expectVersion(cluster, theirVersion);

  // Roll back a half-finished migration: a new member of the old release joins through our leader.
  await cluster.lead(a);
  const returning = await grow(cluster, 'returning', a);
  await expectSameState(cluster);
  await remove(cluster, returning, a);
  await cluster.lead(b);

  // The last etcd member is killed while it takes a snapshot of its own, and our daemon takes its data directory over.
  await killAt(b, 'triggering snapshot');
  await startAs(b, DAEMON);
  await load.writes();
  await expectVersion(cluster, '3.7.0');
  await expectSameState(cluster);

  // Our daemon can take over a directory that was exported to etcd's format, although this member's log has a gap where
  // it received a snapshot.
  await c.stop();
  await exportInPlace(c);
  await startAs(c, DAEMON);

  for (const member of cluster.members) {
    await member.stop();
    await exportInPlace(member);
    await startAs(member, etcdPath('etcd', wayBackOf(release)), flagsOf(wayBackOf(release)));
    await load.writes();
  }

  const verdict = await load.finish();
  expect(verdict).toMatch(/^load: ok/m);
  console.log(`${release}: ${verdict}`);
  await expectSameState(cluster);
  expect(await etcdctl(a, 'alarm', 'list')).toBe('');
  expect(await etcdctl(b, 'lease', 'timetolive', lease, '--keys')).toContain(
    'attached keys([leased])',
  );
  await expect(etcdctl(c, '--user=app:a', 'get', 'leased')).rejects.toThrow('permission denied');
}

/** Builds a cluster with history: promoted learners, a removed member, a compaction, a lease and users. */
async function growCluster(
  cluster: Cluster,
): Promise<Record<'a' | 'b' | 'c', Member> & { readonly lease: string }> {
  const a = cluster.member(0);
  const run = (command: string): Promise<string> => etcdctl(a, ...command.split(' '));
  const lease = BigInt(fieldOf(await run('lease grant 3600 --write-out=fields'), 'ID')).toString(
    16,
  );
  const commands = [
    ...['put gone 1', 'put changed 1', 'del gone', 'put changed 2', 'compact 5 --physical'],
    ...[`put leased 1 --lease=${lease}`, 'put gone 2', 'del gone'],
    ...['role add app', 'role grant-permission app readwrite load/ --prefix'],
    ...['user add app:a', 'user grant-role app app'],
    ...[`user add root:${ROOT_USER.password}`, 'role add root', 'user grant-role root root'],
  ];
  for (const command of commands) await run(command);
  const b = await grow(cluster, 'b', a);
  const leaving = await grow(cluster, 'leaving', a);
  const c = await grow(cluster, 'c', a);
  await remove(cluster, leaving, a);
  await eventually(() => run('auth enable'));
  for (const member of cluster.members) member.credentials = { user: ROOT_USER };
  return { a, b, c, lease };
}

/** Kills the member as soon as it next logs this message. */
async function killAt(member: Member, message: string): Promise<void> {
  member.process.lines.length = 0;
  await member.process.line(message);
  await member.kill();
}

async function restart(
  member: Member,
  signal: 'SIGTERM' | 'SIGKILL',
  load: GoLoad,
  program: string = member.program,
): Promise<void> {
  await member.stop(signal);
  await startAs(member, program);
  await load.writes();
}

async function expectVersion({ members }: Cluster, version: string): Promise<void> {
  for (const member of members) {
    await eventually(async () => {
      expect(await clusterVersion(member), `the cluster version at ${member.name}`).toBe(version);
    }, PATIENCE);
  }
}
