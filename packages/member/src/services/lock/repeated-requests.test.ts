/**
 * Tests a client that gives up a Lock or Campaign request on one member and repeats it on another, with the same lease. The first member
 * is cut off, so its cleanup is applied only after the client has got the lock.
 * Promise: exclusive
 */
import {
  electionService,
  kvService,
  LeaseGrantRequest,
  leaseService,
  lockService,
} from '@kv/proto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { MemoryCluster, type FakeUnaryCall, type MemoryMember } from '../../testing/index.js';
import { bytes, deletion, range, text } from '../../testing/requests.js';

/** Long enough for a member that was cut off to catch up and to retry its deletions. */
const HEAL_MS = 20_000;

let cluster: MemoryCluster;
let leader: MemoryMember;
let follower: MemoryMember;

beforeEach(async () => {
  cluster = await MemoryCluster.open(3);
  leader = await cluster.leader();
  [follower = leader] = cluster.others(leader);
  for (const ID of [1n, 2n, 3n]) {
    await leader.call(leaseService.leaseGrant, LeaseGrantRequest.create({ ID, TTL: 600n }));
  }
});
afterEach(() => cluster.stop());

const name = bytes('x');
const REQUESTS = {
  Lock: (member: MemoryMember, lease: bigint): FakeUnaryCall =>
    member.begin(lockService.lock, lockService.lock.request.encode({ name, lease })),
  Campaign: (member: MemoryMember, lease: bigint): FakeUnaryCall =>
    member.begin(
      electionService.campaign,
      electionService.campaign.request.encode({ name, lease, value: bytes('v') }),
    ),
};

const holds = ({ response }: FakeUnaryCall): boolean => response !== undefined;
const queue = async (): Promise<readonly string[]> =>
  (await leader.call(kvService.range, range('x/', 'x0'))).kvs.map(({ key }) => text(key));

async function release(key: string): Promise<void> {
  await leader.call(kvService.deleteRange, deletion(key));
  await cluster.clock.advance(200);
}

async function giveUpWhileCutOff(call: FakeUnaryCall): Promise<void> {
  cluster.network.isolate(MemoryCluster.idOf(follower));
  call.cancel();
  await cluster.clock.advance(200);
}

async function heal(): Promise<void> {
  cluster.network.heal();
  await cluster.clock.advance(HEAL_MS);
}

describe.each(Object.entries(REQUESTS))('a %s request', (_name, begin) => {
  async function ask(member: MemoryMember, lease: bigint): Promise<FakeUnaryCall> {
    const call = begin(member, lease);
    await cluster.clock.advance(200);
    return call;
  }

  it.each(['before', 'after'])(
    'keeps the lock if it is repeated on another member %s the lock is free',
    async (when) => {
      await ask(leader, 1n);
      await giveUpWhileCutOff(await ask(follower, 2n));
      if (when === 'after') await release('x/1');
      const repeated = await ask(leader, 2n);
      if (when === 'before') await release('x/1');
      const rival = await ask(leader, 3n);
      await heal();
      expect([holds(repeated), holds(rival)]).toEqual([true, false]);
      expect(await queue()).toEqual(['x/2', 'x/3']);
    },
  );

  it('keeps the lock if the abandoned request joined the queue after it', async () => {
    await ask(leader, 1n);
    const repeated = await ask(leader, 2n);
    await giveUpWhileCutOff(await ask(follower, 2n));
    await release('x/1');
    const rival = await ask(leader, 3n);
    await heal();
    expect([holds(repeated), holds(rival)]).toEqual([true, false]);
  });

  it('keeps a lock that it holds if a late copy on another member is cancelled', async () => {
    await ask(leader, 2n);
    begin(follower, 2n).cancel();
    await heal();
    expect(await queue()).toEqual(['x/2']);
  });

  it('leaves the queue after the partition if it is not repeated', async () => {
    await ask(leader, 1n);
    await giveUpWhileCutOff(await ask(follower, 2n));
    await heal();
    expect(await queue()).toEqual(['x/1']);
  });

  it('leaves the queue if it is given up on both members', async () => {
    await ask(leader, 1n);
    await giveUpWhileCutOff(await ask(follower, 2n));
    (await ask(leader, 2n)).cancel();
    await heal();
    expect(await queue()).toEqual(['x/1']);
  });
});
