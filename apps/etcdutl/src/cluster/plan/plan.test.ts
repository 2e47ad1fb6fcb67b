/** Goal: a plan says what changes, orders the members, and refuses what would do harm. Method: examples on machines in memory. */
import { describe, expect, it } from 'vitest';
import { applied } from '../../testing/cluster-examples.js';
import { copyOf, factsOf } from '../../testing/cluster-machines.js';
import type { World } from '../../testing/cluster-world.js';
import { renew } from '../folder/issue.js';
import { set } from '../folder/set.js';
import { sync } from '../folder/sync.js';
import type { Peer } from '../model/machine-report.js';
import { planCluster } from './cluster-plan.js';
import type { Facts } from './facts.js';
import { planMember, wordPlan, type MemberPlan } from './member-plan.js';
import { quorumCost } from './quorum.js';

function planOf(world: World, facts: Partial<Facts> = {}): MemberPlan {
  const copy = copyOf(world, 'm1');
  return planMember(copy, { ...factsOf(world, copy), ...facts }, { setsAside: false }).summary;
}

/** Returns a function that puts the present folder back. */
function keepCopy(world: World): () => void {
  const files = new Map(world.state.files);
  return () => {
    world.state = { ...world.state, files };
  };
}

describe('another copy of the folder', () => {
  it('is refused although its counter is higher, until it begins a new ancestry', async () => {
    const world = await applied();
    const useCopy = keepCopy(world);
    await world.run((draft) => set(draft, { ETCD_AUDIT_LOG: '/var/log/audit' }));
    await world.run(world.apply());
    useCopy();
    expect(wordPlan(planOf(world)).refusals.join()).toContain('an older copy');
    for (const level of ['warn', 'info'])
      await world.run((draft) => set(draft, { ETCD_LOG_LEVEL: level }));
    await expect(world.run(world.apply())).rejects.toThrow('does not descend');
    expect(world.trail).toEqual([]);
    await world.run(sync);
    await world.run(world.apply({ isDryRun: true }));
    expect(world.printed).toContain('  - ETCD_AUDIT_LOG changes from /var/log/audit to unset');
    expect(world.trail).toEqual([]);
  });

  it.each([false, true])(
    'is refused if it lacks an edit (it was copied half written: %s)',
    async (isHalfWritten) => {
      const world = await applied();
      await world.run((draft) => set(draft, { ETCD_LOG_LEVEL: 'warn' }));
      if (isHalfWritten) world.state = world.trail[0] ?? world.state;
      const useCopy = keepCopy(world);
      world.edit('m1', 'ETCD_BACKUP_KEEP=9');
      await world.run(world.apply({ names: ['m1'] }));
      useCopy();
      await expect(world.run(world.apply({ isDryRun: true }))).rejects.toThrow(
        /older copy|does not descend/,
      );
    },
  );

  it('is judged by its counter only once if it has format 1', async () => {
    const world = await applied();
    const { files, machines } = world.state;
    const asReleased = (json: string): string =>
      JSON.stringify({
        ...(JSON.parse(json) as object),
        format: 1,
        ancestry: undefined,
        contents: undefined,
      });
    for (const [path, text] of files) if (path.endsWith('.json')) files.set(path, asReleased(text));
    for (const [url, machine] of machines)
      machines.set(url, { ...machine, text: machine.text.replace(/\{.*\}/, asReleased) });
    const useCopy = keepCopy(world);
    await world.run(world.apply());
    expect(world.description).toMatchObject({ format: 2, unknownUpToCa: 1 });
    useCopy();
    await world.run(renew);
    expect(wordPlan(planOf(world)).refusals.join()).toContain('does not descend');
  });
});

it('takes other programs for a change', async () => {
  const world = await applied();
  expect(planOf(world)).toMatchObject({ action: 'keep', changes: [] });
  expect(planOf(world, { programs: 'release 2' })).toMatchObject({
    action: 'restart',
    changes: ['the programs change from release 1 to release 2'],
  });
});

it('names a secret that changes, but not its value', async () => {
  const world = await applied();
  world.edit(
    'm1',
    'AWS_SECRET_ACCESS_KEY=hunter2\nETCD_DISCOVERY_PASSWORD=hunter2\nETCD_FOLLOW=https://me:hunter2@h',
  );
  const plan = planOf(world);
  expect(plan.changes).toHaveLength(3);
  expect(JSON.stringify(plan)).not.toContain('hunter2');
});

it('refuses a quota below the size of the store', async () => {
  const world = await applied();
  world.edit('m1', 'ETCD_QUOTA_BACKEND_BYTES=5000000');
  expect(planOf(world, { storeBytes: 4_000_000 }).refusals).toEqual([]);
  expect(wordPlan(planOf(world, { storeBytes: 6_000_000 })).refusals.join()).toContain(
    'would stop all writes',
  );
});

it('refuses unequal election timeouts, also if only another member is applied', async () => {
  const world = await applied();
  world.edit('m2', 'ETCD_ELECTION_TIMEOUT=5000');
  world.edit('m3', 'ETCD_ELECTION_TIMEOUT=1000');
  await expect(world.run(world.apply({ names: ['m1'] }))).rejects.toThrow(
    'm1 has 1000, m2 has 5000, m3 has 1000',
  );
});

const plan = (name: string, more: Partial<MemberPlan> = {}): MemberPlan => ({
  format: 1,
  name,
  action: 'restart',
  changes: [],
  warnings: [],
  refusals: [],
  isReady: true,
  isLeader: false,
  revokesOwn: false,
  dropsAllCas: false,
  ...more,
});

it('begins with a member that is down, then takes a revoked one, and ends with the leader', () => {
  const plans = [
    plan('leader', { isLeader: true }),
    plan('plain'),
    plan('revoked', { revokesOwn: true }),
    plan('down', { isReady: false }),
  ];
  const { members, expectsWaiting } = planCluster(plans, new Map());
  expect(members.map(({ name }) => name)).toEqual(['down', 'revoked', 'plain', 'leader']);
  expect(expectsWaiting).toBe(false);
});

it('accepts a cost to the quorum only if an earlier member of the plan removes it', () => {
  const costly = plan('a', { quorumCost: { message: ['too costly'], missing: ['b'], spare: 0 } });
  expect(planCluster([costly], new Map()).refusals).toEqual([
    { name: 'a', message: ['too costly'] },
  ]);
  expect(planCluster([costly, plan('b', { isReady: false })], new Map()).refusals).toEqual([]);
});

// The first voter is the member itself. A voter serves (+), is down (-), or would lose its link to the member (x).
it.each([
  ['++x', false, false],
  ['++x', true, true],
  ['+xx', false, true],
  ['+-x', false, true],
  ['+x', false, true],
  ['++++x', true, false],
  ['+++-x', true, true],
  ['---', true, false],
])('judges the voters %s (restart: %s) to lose their quorum: %s', (signs, restarts, isLost) => {
  const voters = signs.split('').map((sign, index): Peer => ({
    name: `m${index}`,
    isSelf: index === 0,
    problem: sign === '-' ? 'down' : undefined,
    problemAfter: sign === 'x' ? 'its certificate is revoked' : undefined,
  }));
  expect(quorumCost({ name: 'm0', folder: 'm0', restarts }, voters) !== undefined).toBe(isLost);
});
