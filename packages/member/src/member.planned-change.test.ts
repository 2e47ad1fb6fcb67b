/** A change of leader that an operator has asked for fails no request. */
import { kvService, maintenanceService, MoveLeaderRequest } from '@kv/proto';
import { afterEach, expect, it } from 'vitest';
import { MemoryCluster, type MemoryMember } from './testing/index.js';
import { put, range } from './testing/requests.js';

let cluster: MemoryCluster;
afterEach(() => cluster.stop());

const requestsOn = (member: MemoryMember) => [
  member.begin(kvService.put, kvService.put.request.encode(put('k', 'v'))),
  member.begin(kvService.range, kvService.range.request.encode(range('k'))),
];

/** Begins a transfer that cannot end before the network is healed, because the target lacks an entry. */
async function beginTransfer(size: number) {
  cluster = await MemoryCluster.open(size);
  const leader = await cluster.leader();
  const [target, ...rest] = cluster.others(leader);
  if (target === undefined) throw new Error('The cluster has no follower.');
  const targetID = MemoryCluster.idOf(target);
  cluster.network.isolate(targetID);
  await leader.call(kvService.put, put('other', 'v'));
  leader.begin(maintenanceService.moveLeader, MoveLeaderRequest.encode({ targetID }).finish());
  await cluster.clock.advance(10);
  const calls = [leader, ...rest].flatMap(requestsOn);
  await cluster.clock.advance(10);
  return { leader, target, calls };
}

async function expectEachAppliedOnce(calls: ReturnType<typeof requestsOn>, on: MemoryMember) {
  await cluster.until(() => calls.every(({ end }) => end !== undefined), 'all requests end');
  expect(calls.map(({ end }) => end?.type)).toEqual(calls.map(() => 'ok'));
  const { kvs } = await on.call(kvService.range, range('k'));
  expect(kvs[0]?.version).toBe(BigInt(calls.length / 2));
}

it.each([3, 5])('the successor applies the writes that %i members have held', async (size) => {
  const { target, calls } = await beginTransfer(size);
  cluster.network.heal();
  calls.push(...requestsOn(target));
  await expectEachAppliedOnce(calls, target);
  expect(await cluster.leader()).toBe(target);
});

it('the leader applies them itself if it abandons the transfer', async () => {
  const { leader, calls } = await beginTransfer(3);
  await expectEachAppliedOnce(calls, leader);
  expect(leader.member.raftStatus().role).toBe('leader');
});
