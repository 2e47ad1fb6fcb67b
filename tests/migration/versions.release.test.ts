/**
 * Goal: whichever release of etcd has written a history, the members are equal after the takeover, or their difference is reported before
 * the last etcd member goes. Method: a seed chooses the requests, some of which releases judge differently, and one of five ways to take
 * the cluster over. Then a member is added, and all are compared in keys, leases, users, roles and logins.
 *
 * `KV_MIGRATE_FROM=3.4,3.5.5,3.7.5` lists the releases of etcd, and `KV_RELEASE` takes the daemon from another build.
 * Promise: migratable
 */
import { isDeepStrictEqual } from 'node:util';
import { Cluster, DAEMON, etcdPath, eventually, need, needs, type Member } from '@kv/harness';
import { newSeeds } from '@kv/harness/campaign';
import { describe, expect, it } from 'vitest';
import { daemonPath } from '../fixed-faults/programs.js';
import { CANNOT_LOG_IN, History, type MemberState } from './history.js';
import { clusterVersion, doctor, hasDiverged, startAs, startEtcd } from './steps.js';

const OURS = process.env['KV_RELEASE'] === undefined ? DAEMON : daemonPath;
const FLAGS = ['--strict-reconfig-check=false', '--bcrypt-cost=4'];

interface Run {
  readonly cluster: Cluster;
  readonly history: History;
  readonly release: string;
}

async function writeHistory({ history }: Run, members: readonly Member[]): Promise<void> {
  for (let round = 0; round < 3; round++) {
    await history.write(members, 8);
    await history.writeDubious(history.pick(members));
  }
}

/** Waits until these members serve, so that no write falls into an election. */
async function settle(members: readonly Member[]): Promise<void> {
  for (const { client } of members) await eventually(() => client.revision());
}

function statesOf({ cluster, history }: Run): Promise<readonly MemberState[]> {
  return Promise.all(cluster.members.map((member) => eventually(() => history.stateOf(member))));
}

/** Resolves to the refusal, or to undefined once the member serves. */
async function tryTakeover(member: Member, ...flags: string[]): Promise<string | undefined> {
  member.program = OURS;
  member.launch(...flags);
  return member.ready().then(
    () => undefined,
    () => member.process.refusal(),
  );
}

/** Adds a member, and compares all. `before` is the state that etcd had, if nothing was written since. */
async function expectEqual(run: Run, before?: MemberState): Promise<void> {
  const { cluster, history } = run;
  await cluster.add({ program: OURS, credentials: cluster.member(0).credentials });
  const states = await statesOf(run);
  for (const state of states) {
    expect(state).toEqual(before ?? states[0]);
    expect(state.users.join()).not.toContain(CANNOT_LOG_IN);
    expect(missingKeys(history, state)).toEqual([]);
  }
  for (const { processes } of cluster.members) {
    expect(
      processes.flatMap(({ lines }) => lines).filter((line) => 'differs-from' in line),
    ).toEqual([]);
  }
}

function missingKeys({ acknowledged }: History, ...states: readonly MemberState[]): string[] {
  const rows = states.flatMap(({ keys }) => keys);
  return acknowledged.filter((key) => !rows.some((row) => row.startsWith(`${key} `)));
}

/** The only member is stopped, or killed before it has stored its last writes. */
async function alone(run: Run): Promise<void> {
  const { cluster, history, release } = run;
  const member = cluster.member(0);
  await writeHistory(run, [member]);
  let [before] = history.random(2) === 0 ? await statesOf(run) : [];
  await member.stop(before === undefined ? 'SIGKILL' : 'SIGTERM');
  const refusal = await tryTakeover(member);
  if (refusal !== undefined) {
    expect(before).toBeUndefined();
    expect(refusal).toContain('stop it with SIGTERM');
    await startEtcd(member, release);
    [before] = await statesOf(run);
    await member.stop();
    await startAs(member, OURS);
  }
  await expectEqual(run, before);
}

/** All members are stopped first. One of them lags, and the first quorum of this store needs it. */
async function together(run: Run): Promise<void> {
  const { cluster } = run;
  const [a, b, lagging] = cluster.three;
  await lagging.stop();
  await settle([a, b]);
  await writeHistory(run, [a, b]);
  const before = await run.history.stateOf(a);
  await settle([b]);
  await Promise.all([a.stop(), b.stop()]);
  await Promise.all([startAs(a, OURS), startAs(lagging, OURS)]);
  await startAs(b, OURS);
  await expectEqual(run, before);
}

/** One member after the other is taken over, with writes in between. `risk` says what may make the members differ. */
async function rolling(run: Run, risk: 'none' | 'dubious writes' | 'lag'): Promise<void> {
  const { cluster, history } = run;
  const [first, ...rest] = cluster.three;
  if (risk !== 'lag') await writeHistory(run, cluster.members);
  await settle([first]);
  await first.stop();
  await settle(rest);
  if (risk === 'lag') await writeHistory(run, rest);
  await startAs(first, OURS);
  const warning = first.process.lines.find(({ check }) => check === 'permissions')?.['cause'];
  for (const member of rest) {
    await cluster.lead(history.pick(cluster.members));
    await settle(cluster.members);
    await history.write(cluster.members, 15);
    if (risk === 'dubious writes' && history.random(3) > 0) {
      await history.writeDubious(history.pick(cluster.members));
      await history.write(cluster.members, history.random(2) * 5);
    }
    const states = await statesOf(run);
    await member.stop();
    const refusal = await tryTakeover(member);
    if (states.every((state) => isDeepStrictEqual(state, states[0]))) {
      expect(refusal).toBeUndefined();
      continue;
    }
    expect(risk, 'requests that all releases apply alike make no difference').not.toBe('none');
    expect(refusal ?? 'no refusal').toContain('different data');
    expect(warning, 'the risk was named before').toMatch(/"app".*"log"/);
    await expectReported(run, member, states);
    return;
  }
  await expectEqual(run);
}

/** The operator starts etcd again, asks `doctor`, and then overrides the refusal. No member may exit, and no write may be lost. */
async function expectReported(
  run: Run,
  refused: Member,
  states: readonly MemberState[],
): Promise<void> {
  const { cluster, history, release } = run;
  await startEtcd(refused, release);
  await eventually(async () => {
    const { findings } = await doctor(cluster.member(0), '--sample-interval=100ms');
    expect(findings.map(({ id }) => id)).toContain('members-diverged');
    expect(findings.flatMap(({ evidence }) => evidence).join()).toMatch(/"app".*"log"/);
  });
  // etcd's peer port shows its keys, but not its users.
  if (new Set(states.map(({ revision, keys }) => revision + keys.join())).size > 1) {
    await eventually(async () => {
      expect(await hasDiverged(cluster.member(0))).toBe(true);
    });
  }
  const last = cluster.member(2);
  for (const member of cluster.members.filter(({ program }) => program !== OURS)) {
    await member.stop();
    expect(await tryTakeover(member, '--accept-data-difference')).toBeUndefined();
  }
  // The odd member is the first or the last. It logs that it differs from the voters at the point where damage would make it exit.
  const odd = refused === last ? last : cluster.member(0);
  await eventually(async () => {
    expect(await hasDiverged(odd)).toBe(true);
  });
  const countOf = (part: (state: MemberState) => string): number => new Set(states.map(part)).size;
  if (countOf(({ keys }) => keys.join()) > 1 && countOf((state) => state.compactRevision) === 1) {
    await odd.process.find('a difference', (line) => line['differs-from'] === 'other voters');
  }
  expect(missingKeys(history, ...(await statesOf(run)))).toEqual([]);
}

const WAYS: readonly (readonly [name: string, (run: Run) => Promise<void>])[] = [
  ['alone', alone],
  ['all together, one lagging', together],
  ['one by one', (run) => rolling(run, 'none')],
  ['one by one, with dubious writes', (run) => rolling(run, 'dubious writes')],
  ['one by one, the first lagging', (run) => rolling(run, 'lag')],
];

const asked = process.env['KV_MIGRATE_FROM']?.split(',');

for (const release of asked ?? ['3.5.17']) {
  const missing = need.etcd(release);
  if (asked !== undefined && missing !== undefined) {
    throw new Error(`KV_MIGRATE_FROM is set, but ${missing}`);
  }
  // etcd 3.4 cannot run beside this store.
  const ways = release === '3.4' ? WAYS.slice(0, 2) : WAYS;
  describe(`etcd ${release}`, { ...needs(missing), timeout: 300_000 }, () => {
    for (const seed of newSeeds(WAYS.length)) {
      const [name, way] = ways[seed % ways.length] ?? [];
      it(`is taken over ${name ?? ''} (seed ${seed})`, async () => {
        await using cluster = await Cluster.create({
          members: way === alone ? 1 : 3,
          program: etcdPath('etcd', release),
          args: FLAGS,
        });
        using history = new History(seed);
        await Promise.all(cluster.members.map((member) => startEtcd(member, release)));
        await eventually(async () => {
          expect(await clusterVersion(cluster.member(0))).toBe(`${release.slice(0, 3)}.0`);
        });
        await history.begin(cluster.members);
        await settle(cluster.members);
        await way?.({ cluster, history, release });
      });
    }
  });
}
