/**
 * Tests `--force-new-cluster`. Goal: a member of a cluster that has lost its quorum continues alone, with its IDs and
 * every write acknowledged there. Method: three in-memory members, two of which are stopped.
 * Promise: founded
 */
import { silentLogger, type Logger } from '@kv/base';
import {
  clusterService,
  kvService,
  maintenanceService,
  MemberAddRequest,
  MemberUpdateRequest,
  PutRequest,
  StatusRequest,
} from '@kv/proto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MemoryCluster, MemoryMember } from './testing/index.js';
import { pairs, put, range } from './testing/requests.js';

let cluster: MemoryCluster;
let warnings: string[];
const logger: Logger = {
  ...silentLogger,
  log: (level, message) => {
    if (level === 'warn') warnings.push(message);
  },
};
beforeEach(async () => {
  warnings = [];
  cluster = await MemoryCluster.open(3, {}, 1, logger);
});
afterEach(async () => {
  await cluster.stop();
});

const status = (m: MemoryMember) => m.call(maintenanceService.status, StatusRequest.create());
const read = async (m: MemoryMember) =>
  pairs((await m.call(kvService.range, range('\0', '\0'))).kvs);

async function startAlone(survivor: MemoryMember): Promise<void> {
  survivor.reconfigure({ forceNewCluster: true });
  await survivor.start();
  await cluster.until(() => survivor.member.view().leaderId !== 0n, 'it leads itself');
  await cluster.clock.advance(200);
}

describe('the last member', () => {
  it('keeps data, revision and ids; the others are gone, and may not come back', async () => {
    const leader = await cluster.leader();
    for (let n = 0; n < 10; n++) await leader.call(kvService.put, put(`k${n}`, 'v'));
    await cluster.clock.advance(500);
    const [survivor, other] = cluster.others(leader);
    if (survivor === undefined || other === undefined) throw new Error('there are three');
    const before = await status(survivor);
    for (const member of cluster.members) await member.powerOff();
    await startAlone(survivor);
    const after = await status(survivor);
    expect(after.header).toMatchObject({
      clusterId: before.header?.clusterId,
      memberId: before.header?.memberId,
      revision: before.header?.revision,
    });
    expect(survivor.member.peerApi.members().map(({ id }) => id)).toEqual([after.leader]);
    expect(await read(survivor)).toHaveLength(10);
    await survivor.call(kvService.put, put('new', '1'));

    survivor.reconfigure({ forceNewCluster: false });
    await survivor.restart();
    await cluster.until(() => survivor.member.view().leaderId !== 0n, 'it leads itself');
    expect(await read(survivor)).toHaveLength(11);
    await other.start();
    await cluster.clock.advance(3000);
    expect(other.member.view().leaderId).toBe(0n);
  });

  it('drops a change of membership that was not committed, and what came after it', async () => {
    await cluster.clock.advance(6000);
    const leader = await cluster.leader();
    await leader.call(kvService.put, put('k', 'v'));
    cluster.network.isolate(MemoryCluster.idOf(leader));
    const begin = (key: string) =>
      leader.begin(kvService.put, PutRequest.encode(put(key, '1')).finish());
    begin('unknown');
    await cluster.clock.advance(50);
    const ID = MemoryCluster.idOf(leader);
    const update = MemberUpdateRequest.encode({ ID, peerURLs: ['http://new:1'] }).finish();
    leader.begin(clusterService.memberUpdate, update);
    await cluster.clock.advance(50);
    begin('lost');
    await cluster.clock.advance(100);
    for (const member of cluster.members) await member.powerOff();
    await startAlone(leader);
    expect(await read(leader)).toEqual(['k=v', 'unknown=1']);
  });

  it('comes to the same when power fails in between, again and again', async () => {
    const [survivor] = cluster.others(await cluster.leader());
    if (survivor === undefined) throw new Error('there are three');
    await survivor.call(kvService.put, put('k', 'v'));
    for (const member of cluster.members) await member.powerOff();
    survivor.reconfigure({ forceNewCluster: true });
    for (let n = 0; n < 4; n++) {
      await survivor.start();
      await cluster.clock.advance(n * 10);
      await survivor.powerOff();
    }
    await startAlone(survivor);
    expect(await read(survivor)).toEqual(['k=v']);
    expect(survivor.member.peerApi.members()).toHaveLength(1);
  });

  it('may be a learner: it votes from then on', async () => {
    await cluster.clock.advance(6000);
    const leader = await cluster.leader();
    const peerURLs = [MemoryCluster.peerUrl('d')];
    const request = MemberAddRequest.create({ peerURLs, isLearner: true });
    await leader.call(clusterService.memberAdd, request);
    const learner = cluster.joiner('d', ['a', 'b', 'c']);
    await learner.start();
    await leader.call(kvService.put, put('k', 'v'));
    await cluster.clock.advance(2000);
    for (const member of cluster.members) await member.powerOff();
    await startAlone(learner);
    expect(warnings).toContain('--force-new-cluster removes the other members');
    expect(learner.member.view().isLearner).toBe(false);
    expect(await read(learner)).toEqual(['k=v']);
  });

  it('refuses a directory without data', async () => {
    await expect(MemoryMember.open({ config: { forceNewCluster: true } })).rejects.toThrow(
      '--force-new-cluster needs the data of a member, but /data has none',
    );
  });
});

describe('a flag that is out of place', () => {
  const IGNORED = '--force-new-cluster is ignored, because the previous start had it too';
  const count = ({ member }: MemoryMember): number => member.peerApi.members().length;

  /** Starts the member, which may ask its peers first. Resolves with its error, if it has one. */
  async function attempt(member: MemoryMember): Promise<string | undefined> {
    const outcome = member.start().then(() => undefined, String);
    await cluster.clock.advance(10_000);
    return outcome;
  }

  it('removes no member at a later start, until a start has lacked it', async () => {
    const survivor = await cluster.leader();
    for (const member of cluster.members) await member.powerOff();
    await startAlone(survivor);
    const peerURLs = [MemoryCluster.peerUrl('d')];
    await survivor.call(clusterService.memberAdd, MemberAddRequest.create({ peerURLs }));
    await survivor.powerOff();
    for (const [forceNewCluster, members] of [
      [true, 2],
      [true, 2],
      [false, 2],
      [true, 1],
    ] as const) {
      survivor.reconfigure({ forceNewCluster });
      expect(await attempt(survivor)).toBeUndefined();
      expect([count(survivor), survivor.member.isForced]).toEqual([members, members === 1]);
      await survivor.powerOff();
    }
    expect(warnings.filter((warning) => warning === IGNORED)).toHaveLength(2);
  });

  it('is refused beside a quorum, and at every restart, unless the operator insists', async () => {
    const former = await cluster.leader();
    await former.powerOff();
    former.reconfigure({ forceNewCluster: true });
    expect(await attempt(former)).toContain('has a leader and a quorum');
    for (const member of cluster.others(former)) await member.powerOff();
    expect(await attempt(former)).toContain('had a leader at an earlier start');
    former.reconfigure({ strictReconfigCheck: false });
    expect(await attempt(former)).toBeUndefined();
    expect(count(former)).toBe(1);
  });

  it('leaves a refused member able to rejoin', async () => {
    const leader = await cluster.leader();
    const [follower = leader] = cluster.others(leader);
    await follower.powerOff();
    await leader.call(kvService.put, put('k', 'v'));
    follower.reconfigure({ forceNewCluster: true });
    expect(await attempt(follower)).toContain('has a leader and a quorum');
    follower.reconfigure({ forceNewCluster: false });
    expect(await attempt(follower)).toBeUndefined();
    expect(await read(follower)).toEqual(['k=v']);
  });
});
