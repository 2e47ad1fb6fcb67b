/**
 * Tests member removal combined with power failures. Goal: a member never forgets a membership change that it has
 * applied. Its former peers may be gone by then, and without them the old configuration cannot elect a leader. Method:
 * complete in-memory members on one clock.
 */
import { clusterService, kvService, MemberRemoveRequest } from '@kv/proto';
import { afterEach, describe, expect, it } from 'vitest';
import { MemoryCluster, type MemoryMember } from './testing/index.js';
import { pairs, put, range } from './testing/requests.js';

let cluster: MemoryCluster;
afterEach(async () => {
  await cluster.stop();
});

const membersKnownTo = ({ member }: MemoryMember): number => member.peerApi.members().length;

describe('the one that is left when one of two was removed', () => {
  it.each(['leader', 'follower'] as const)(
    'goes on alone after a power cut right after it has applied that, when the %s was removed',
    async (removed) => {
      cluster = await MemoryCluster.open(2, { strictReconfigCheck: false });
      const leader = await cluster.leader();
      const [follower] = cluster.others(leader);
      if (follower === undefined) throw new Error('there are two');
      await leader.call(kvService.put, put('k', 'v'));
      const [leaving, staying] = removed === 'leader' ? [leader, follower] : [follower, leader];
      const request = MemberRemoveRequest.create({ ID: MemoryCluster.idOf(leaving) });
      leader.begin(clusterService.memberRemove, MemberRemoveRequest.encode(request).finish());
      for (let n = 0; membersKnownTo(staying) === 2; n++) {
        if (n > 1000) throw new Error('the removal is never applied');
        await cluster.clock.advance(1);
      }
      // The power cut loses everything that was not synced, in both the WAL and the store.
      await staying.powerOff({ disk: 'none', commitsKept: 0 });
      await leaving.powerOff();
      await staying.start();
      await cluster.clock.advance(5000);
      expect(staying.member.view().leaderId).toBe(MemoryCluster.idOf(staying));
      const { kvs } = await staying.call(kvService.range, range('k'));
      expect(pairs(kvs)).toEqual(['k=v']);
    },
  );
});

describe('a leader is removed while others write', () => {
  it.each([
    ['by its own answer', 'leader'],
    ['by the answer of a follower', 'follower'],
  ] as const)(
    'they have another leader within three heartbeat intervals, %s, and what they ask for then is done',
    async (_, through) => {
      cluster = await MemoryCluster.open(3);
      const leader = await cluster.leader();
      const staying = cluster.others(leader);
      const [first, second] = staying;
      if (first === undefined || second === undefined) throw new Error('there are three');
      // `--strict-reconfig-check` allows a membership change only after the members have been connected for some time.
      await cluster.clock.advance(6000);
      const request = MemberRemoveRequest.create({ ID: MemoryCluster.idOf(leader) });
      const asked = through === 'leader' ? leader : second;
      asked.begin(clusterService.memberRemove, MemberRemoveRequest.encode(request).finish());
      for (let n = 0; staying.some((member) => membersKnownTo(member) === 3); n++) {
        if (n > 1000) throw new Error('the removal is never applied');
        await cluster.clock.advance(1);
      }
      const removedMs = cluster.clock.monotonicMs();
      const puts = staying.map((member) =>
        member.begin(kvService.put, kvService.put.request.encode(put('k', 'v'))),
      );
      while (puts.some(({ end }) => end === undefined)) await cluster.clock.advance(10);
      expect(puts.map(({ end }) => end?.type)).toEqual(['ok', 'ok']);
      expect(cluster.clock.monotonicMs() - removedMs).toBeLessThan(300);
      expect(staying).toContain(await cluster.leader(staying));
    },
  );
});
