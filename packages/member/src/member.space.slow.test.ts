/**
 * Tests how complete in-memory members look after their space. Goal: overwrites are never refused and a member's own
 * NOSPACE clears itself, while an operator's alarm and the protected history stay.
 */
import { noMetrics, type LogFields, type Logger } from '@kv/base';
import { newSeeds } from '@kv/harness/campaign';
import { AlarmRequest_AlarmAction, AlarmType, kvService, maintenanceService } from '@kv/proto';
import * as fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import type { MemberConfig } from './ports/member-config.js';
import { MemoryCluster, MemoryMember } from './testing/index.js';
import { deletion, put, range } from './testing/requests.js';

const QUOTA = 1_000_000;
const AGE_MS = 2000;
const SMALL = {
  quotaBackendBytes: QUOTA,
  autopilotProtectedHistoryMs: AGE_MS,
};
const VALUE = 'v'.repeat(20_000);
const { ACTIVATE, DEACTIVATE, GET } = AlarmRequest_AlarmAction;

let stop: () => Promise<void> = () => Promise.resolve();
let lines: { readonly message: string; readonly fields: LogFields | undefined }[] = [];
const logger: Logger = {
  enabled: () => true,
  log: (_, message, fields) => void lines.push({ message, fields }),
};
afterEach(async () => {
  await stop();
  lines = [];
});

async function openCluster(config: Partial<MemberConfig> = SMALL, seed = 1) {
  const cluster = await MemoryCluster.open(3, config, seed, logger);
  stop = () => cluster.stop();
  return cluster;
}

async function alarm(member: MemoryMember, action: AlarmRequest_AlarmAction, memberID = 0n) {
  const request = { action, memberID, alarm: AlarmType.NOSPACE };
  const { alarms } = await member.call(maintenanceService.alarm, request);
  return alarms.map((each) => each.memberID);
}

/** Puts new keys until one is refused. */
async function fill(member: MemoryMember): Promise<void> {
  const putAll = async (): Promise<void> => {
    for (let n = 0; n < 100; n++) await member.call(kvService.put, put(`k/${n}`, VALUE));
  };
  await expect(putAll()).rejects.toThrow('database space exceeded');
  await member.clock.settle();
}

const empty = (member: MemoryMember): Promise<unknown> =>
  member.call(kvService.deleteRange, deletion('k/', 'k0'));

describe('overwrites of ten times the quota', () => {
  /** The live data take 20 % of the quota, and the protected history 40 %. */
  async function overwrite(cluster: MemoryCluster): Promise<void> {
    const revisions: bigint[] = [];
    for (let n = 0; n * VALUE.length < 10 * QUOTA; n++) {
      const member = cluster.members[n % 3] ?? (await cluster.leader());
      const { header } = await member.call(kvService.put, put(`k/${n % 10}`, VALUE));
      revisions.push(header?.revision ?? 0n);
      await cluster.clock.advance(100);
      const revision = revisions.at(-AGE_MS / 100) ?? 1n;
      await member.call(kvService.range, range('k/0', '', { revision }));
    }
  }

  it.each([false, true])(
    'are never refused, and the protected history stays readable, autopilot: %s',
    async (autopilot) => {
      await overwrite(await openCluster({ ...SMALL, autopilot }));
      expect(lines.filter(({ message }) => message.includes('raising alarm'))).toEqual([]);
    },
  );

  it('are refused with --keep-history, and nothing is compacted or cleared', async () => {
    const cluster = await openCluster({ ...SMALL, keepHistory: true });
    await expect(overwrite(cluster)).rejects.toThrow('database space exceeded');
    await cluster.clock.advance(5 * AGE_MS);
    const leader = await cluster.leader();
    await leader.call(kvService.range, range('k/0', '', { revision: 1n }));
    expect(await alarm(leader, GET)).not.toEqual([]);
  });
});

it('without autopilot, all history stays until the store has nine tenths of its quota', async () => {
  const member = await MemoryMember.open({ config: SMALL });
  stop = () => member.stop();
  const overwrite = async (count: number): Promise<void> => {
    for (let n = 0; n < count; n++) await member.call(kvService.put, put('k', VALUE));
    await member.clock.advance(3 * AGE_MS);
  };
  const readFirst = () => member.call(kvService.range, range('k', '', { revision: 2n }));
  await overwrite(42);
  expect((await readFirst()).kvs).toHaveLength(1);
  await overwrite(5);
  await expect(readFirst()).rejects.toThrow('compacted');
  // Only the oldest history has gone.
  await member.call(kvService.range, range('k', '', { revision: 10n }));
});

describe('a NOSPACE that a member raised', () => {
  it('names the member, and clears once every member has reported room', async () => {
    const cluster = await openCluster();
    const leader = await cluster.leader();
    const [follower = leader] = cluster.others(leader);
    await fill(leader);
    await cluster.clock.advance(3 * AGE_MS);
    expect(await alarm(follower, GET)).toContain(MemoryCluster.idOf(leader));
    expect(follower.member.view().alarms[0]?.memberId).toBe(MemoryCluster.idOf(leader));

    await follower.stop();
    await empty(leader);
    await cluster.clock.advance(3 * AGE_MS);
    expect(await alarm(leader, GET)).not.toEqual([]);
    await follower.start();
    await cluster.until(() => leader.member.view().alarms.length === 0, 'the alarm clears');
    await leader.call(kvService.put, put('k/0', VALUE));
  });

  it('can be disarmed under the id that is listed', async () => {
    const member = await MemoryMember.open({ config: SMALL });
    stop = () => member.stop();
    await fill(member);
    const id = MemoryCluster.idOf(member);
    expect(await alarm(member, GET)).toEqual([id]);
    expect(await alarm(member, DEACTIVATE, id)).toEqual([id]);
    expect(await alarm(member, GET)).toEqual([]);
  });

  it('for lack of memory clears only below a lower mark', async () => {
    const use = { of: 'heap' as const, usedBytes: 81, limitBytes: 100 };
    const member = await MemoryMember.open({ config: SMALL, memory: () => use });
    stop = () => member.stop();
    await member.clock.advance(200);
    await expect(member.call(kvService.put, put('k', 'v'))).rejects.toThrow('memory');
    use.usedBytes = 75;
    await member.clock.advance(3000);
    expect(await alarm(member, GET)).toHaveLength(1);
    use.usedBytes = 70;
    await member.clock.advance(1500);
    await member.call(kvService.put, put('k', 'v'));
  });
});

it.each(newSeeds(1, 3))(
  'exactly the alarms of operators outlast crashes, new leaders and snapshots: seed %i',
  async (seed) => {
    const config = { ...SMALL, snapshotCount: 20, snapshotCatchupEntries: 5 };
    const cluster = await openCluster(config, seed);
    const raised = new Set<bigint>();
    const steps = await fc.sample(fc.tuple(fc.nat(6), fc.nat(2)), { seed, numRuns: 16 });
    for (const [kind, at] of [[0, 0], ...steps] as const) {
      const leader = await cluster.leader();
      const member = cluster.members[at] ?? leader;
      const id = MemoryCluster.idOf(member);
      if (kind === 0) await fill(member);
      else if (kind === 1) await empty(member);
      else if (kind === 2) {
        await alarm(leader, ACTIVATE, id);
        raised.add(id);
      } else if (kind === 3) {
        await alarm(leader, DEACTIVATE, id);
        raised.delete(id);
      } else if (kind === 4) await leader.crash();
      else if (kind === 5) {
        await member.powerOff();
        const successor = await cluster.leader();
        // These entries make the member miss more of the log than is kept.
        for (let n = 0; n < 40; n++) await alarm(successor, GET);
        await member.start();
      }
      await cluster.clock.advance(1500);
      expect(await alarm(await cluster.leader(), GET)).toEqual(expect.arrayContaining([...raised]));
    }
    await empty(await cluster.leader());
    await cluster.clock.advance(4 * AGE_MS);
    for (const { member } of cluster.members) {
      expect(new Set(member.view().alarms.map(({ memberId }) => memberId))).toEqual(raised);
    }
  },
);

it.each([false, true])('with autopilot %s, the member warns early of growth', async (autopilot) => {
  const gauges = new Map<string, () => number>();
  const member = await MemoryMember.open({
    config: { ...SMALL, autopilot },
    logger,
    metrics: { ...noMetrics, gaugeOf: (name, _, read) => void gauges.set(name, read) },
  });
  stop = () => member.stop();
  const metrics = (): unknown[] =>
    ['warning', 'forecast_seconds'].map((name) => gauges.get(`kv_server_quota_${name}`)?.());
  await member.call(kvService.put, put('/old/large/1', 'v'.repeat(200_000)));
  await member.clock.advance(10_000);
  expect(metrics()).toEqual([0, -1]);
  for (let n = 0; n < 80; n++) {
    await member.call(kvService.put, put(`/app/\x1b[2J/${n}`, 'v'.repeat(1000)));
    await member.call(kvService.put, put('/app/small/1', ''));
    await member.clock.advance(1000);
  }
  const warnings = lines.filter(({ message }) => message === 'the store is approaching its quota');
  expect(warnings).toHaveLength(1);
  expect(warnings[0]?.fields).toMatchObject({
    'full-in': expect.stringMatching(/^1\dm/) as unknown,
    'growing-prefixes': [
      expect.stringMatching(/^\/app\/\\x1b\[2J\/ \+\d\d kB \(0 B history\)$/),
      expect.stringMatching(/^\/app\/small\/ /),
    ],
  });
  expect(metrics()).toEqual([1, expect.closeTo(680, -2.5)]);
});
