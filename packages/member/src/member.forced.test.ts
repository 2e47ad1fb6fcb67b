/**
 * Tests `--force-new-cluster`. Goal: a member of a cluster that has lost its quorum continues alone, with its IDs and
 * every write acknowledged there. Method: three in-memory members, two of which are stopped.
 * Promise: founded
 */
import { silentLogger, type Logger } from '@kv/base';
import {
  clusterService,
  HashKVRequest,
  kvService,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  leaseService,
  maintenanceService,
  MemberAddRequest,
  MemberUpdateRequest,
  PutRequest,
  StatusRequest,
} from '@kv/proto';
import type { CrashPolicy } from '@kv/wal/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MemoryCluster, MemoryMember } from './testing/index.js';
import { pairs, put, range } from './testing/requests.js';

const BUMP = 1_000_000_000n;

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
  it('keeps data and ids; the others are gone, and may not come back', async () => {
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
      revision: (before.header?.revision ?? 0n) + BUMP,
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

describe('the skip of revisions', () => {
  const revisionOf = async (m: MemoryMember) => (await status(m)).header?.revision;

  /** Returns a stopped member whose store lacks the last entries of its WAL. It had reached revision 4. */
  async function survivorOf(three: MemoryCluster): Promise<MemoryMember> {
    const leader = await three.leader();
    await leader.call(leaseService.leaseGrant, LeaseGrantRequest.create({ ID: 7n, TTL: 600n }));
    await leader.call(kvService.put, { ...put('leased', '1'), lease: 7n });
    await three.clock.advance(3000);
    for (const key of ['a', 'b']) await leader.call(kvService.put, put(key, '1'));
    for (const member of three.members) await member.powerOff();
    return leader;
  }

  it('follows the kept entries, hides the history, and leaves the leases their keys', async () => {
    const survivor = await survivorOf(cluster);
    await startAlone(survivor);
    const { kvs } = await survivor.call(kvService.range, range('\0', '\0'));
    expect(kvs.map(({ modRevision }) => modRevision)).toEqual([3n, 4n, 2n]);
    expect(await revisionOf(survivor)).toBe(4n + BUMP);
    const earlier = survivor.call(kvService.range, range('a', '', { revision: 4n }));
    await expect(earlier).rejects.toThrow('compacted');
    await survivor.call(leaseService.leaseRevoke, LeaseRevokeRequest.create({ ID: 7n }));
    expect(await read(survivor)).toEqual(['a=1', 'b=1']);
  });

  it.each([
    [0, 4n],
    [50, 54n],
  ])('can be set to %i', async (forceNewClusterBumpRevision, revision) => {
    const survivor = await survivorOf(cluster);
    survivor.reconfigure({ forceNewClusterBumpRevision });
    await startAlone(survivor);
    expect(await revisionOf(survivor)).toBe(revision);
    expect(survivor.member.context().state.store.compactRevision > 0).toBe(revision > 4n);
    // A later start without the setting must not make up for it.
    await survivor.powerOff();
    survivor.reconfigure({ forceNewCluster: false, forceNewClusterBumpRevision: undefined });
    await survivor.start();
    expect(await revisionOf(survivor)).toBe(revision);
  });

  it('passes the highest revision that is known', async () => {
    await cluster.stop();
    const highestRevision = () => Promise.resolve(1_000_000_020);
    cluster = await MemoryCluster.open(3, {}, 1, logger, { highestRevision });
    const survivor = await survivorOf(cluster);
    await startAlone(survivor);
    expect(await revisionOf(survivor)).toBe(4n + 2n * BUMP);
  });

  it.each([false, true])(
    'is left out for the only voter, with a learner: %s',
    async (isLearner) => {
      await cluster.stop();
      cluster = await MemoryCluster.open(1);
      const only = await cluster.leader();
      await only.call(kvService.put, put('k', 'v'));
      const request = MemberAddRequest.create({
        peerURLs: [MemoryCluster.peerUrl('d')],
        isLearner,
      });
      if (isLearner) await only.call(clusterService.memberAdd, request);
      await only.powerOff();
      await startAlone(only);
      expect(only.member.peerApi.members()).toHaveLength(1);
      expect(await revisionOf(only)).toBe(2n);
      await only.call(kvService.range, range('k', '', { revision: 1n }));
    },
  );

  it.each(['nothing', 'a restart', 'the loss of the snapshot file'])(
    'reaches a later member, after %s',
    async (event) => {
      const survivor = await survivorOf(cluster);
      await startAlone(survivor);
      await survivor.call(kvService.put, put('c', '1'));
      if (event !== 'nothing') {
        await survivor.stop();
        const folder = `${survivor.config.dataDir}/member/snap`;
        const files = survivor.disk.list(folder).filter((name) => name.endsWith('.snap'));
        expect(files).toHaveLength(1);
        if (event !== 'a restart') survivor.disk.remove(`${folder}/${files.join()}`);
        await startAlone(survivor);
      }
      const peerURLs = [MemoryCluster.peerUrl('d')];
      await survivor.call(clusterService.memberAdd, MemberAddRequest.create({ peerURLs }));
      const later = cluster.joiner('d', [survivor.config.name]);
      await later.start();
      await cluster.clock.advance(5000);
      expect(await revisionOf(later)).toBe(5n + BUMP);
      const hashOf = async (m: MemoryMember) =>
        (await m.call(maintenanceService.hashKV, HashKVRequest.create())).hash;
      expect(await hashOf(later)).toBe(await hashOf(survivor));
    },
  );

  /** Returns false if the forced start needed fewer disk writes than `at`. */
  async function crashOnce(at: number, disk: CrashPolicy, keepsFlag: boolean): Promise<boolean> {
    await cluster.stop();
    cluster = await MemoryCluster.open(3);
    const survivor = await survivorOf(cluster);
    const crashAt = survivor.disk.operations + at;
    survivor.disk.crashAt(crashAt);
    survivor.reconfigure({ forceNewCluster: true });
    await survivor.start().catch(() => undefined);
    await cluster.clock.advance(100);
    const hasCrashed = survivor.disk.operations >= crashAt;
    await survivor.powerOff({ disk, commitsKept: at % (survivor.backend.unsyncedCommits + 1) });
    survivor.reconfigure({ forceNewCluster: keepsFlag });
    await survivor.start();
    await cluster.clock.advance(200);
    // Without the flag, the forced start has either happened entirely or not at all.
    const isAlone = survivor.member.peerApi.members().length === 1;
    expect([at, survivor.member.context().state.store.revision > 4]).toEqual([at, isAlone]);
    await survivor.powerOff();
    survivor.reconfigure({ forceNewClusterAgain: true });
    await startAlone(survivor);
    expect([at, await revisionOf(survivor)]).toEqual([at, 4n + BUMP]);
    expect(await read(survivor)).toEqual(['a=1', 'b=1', 'leased=1']);
    // The WAL itself begins after the skip, so no other program can replay across it either.
    await survivor.crash();
    expect(survivor.member.context().storage.recovered.snapshot.index).toBeGreaterThan(0);
    return hasCrashed;
  }

  it.each([
    ['none', true],
    ['all', false],
    ['prefix', true],
    ['sectors', false],
  ] as const)(
    'happens once if power fails at any disk write, keeping %s of the rest, and the flag: %s',
    async (disk, keepsFlag) => {
      let at = 0;
      while (await crashOnce(at, disk, keepsFlag)) at++;
      expect(at).toBeGreaterThan(10);
    },
  );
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

  it('acts at a second start in a row only with its own setting', async () => {
    const survivor = await cluster.leader();
    for (const member of cluster.members) await member.powerOff();
    await startAlone(survivor);
    const peerURLs = [MemoryCluster.peerUrl('d')];
    await survivor.call(clusterService.memberAdd, MemberAddRequest.create({ peerURLs }));
    for (const [change, members] of [
      [{ strictReconfigCheck: false }, 2],
      [{ strictReconfigCheck: true, forceNewClusterAgain: true }, 1],
    ] as const) {
      await survivor.powerOff();
      survivor.reconfigure(change);
      expect(await attempt(survivor)).toBeUndefined();
      expect(count(survivor)).toBe(members);
    }
    expect((await status(survivor)).header?.revision).toBe(1n + 2n * BUMP);
  });

  it('is refused beside a quorum, and at every restart, unless the operator insists', async () => {
    const former = await cluster.leader();
    await former.powerOff();
    former.reconfigure({ forceNewCluster: true, forceNewClusterAgain: true });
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
