/**
 * Goal: members whose disks stall keep serving what needs no disk, and the leadership moves only if that helps.
 * Method: the WAL's syncs, or the store's backpressure, of in-memory members end only when the test says so.
 */
import {
  clusterService,
  kvService,
  leaseService,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseTimeToLiveRequest,
  MemberAddRequest,
  RangeRequest,
} from '@kv/proto';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { WAITING_WRITES_MAX } from './replication/log-writer.js';
import { MemoryCluster, type MemoryMember } from './testing/index.js';
import { put } from './testing/requests.js';

const ID = 7n;

let cluster: MemoryCluster;
let leader: MemoryMember;
let follower: MemoryMember;
let other: MemoryMember;
let term: number;
const stalls = new Map<MemoryMember, () => void>();

beforeEach(async () => {
  cluster = await MemoryCluster.open(3);
  leader = await cluster.leader();
  [follower = leader, other = leader] = cluster.others(leader);
  await cluster.clock.advance(1000);
  // After these quick syncs, a single member would sync on the main thread.
  for (let n = 0; n < 10; n++) await leader.call(kvService.put, put('k', 'v'));
  await leader.call(leaseService.leaseGrant, LeaseGrantRequest.create({ ID, TTL: 5n }));
  await cluster.clock.advance(100);
  term = leader.member.raftStatus().term;
});

afterEach(async () => {
  heal();
  await cluster.stop();
});

function stall(part: 'WAL' | 'store', ...members: readonly MemoryMember[]): void {
  for (const member of members) {
    let hanging: Promise<void> | undefined = new Promise((resolve) => {
      stalls.set(member, () => {
        hanging = undefined;
        resolve();
      });
    });
    if (part === 'WAL') member.disk.delaySyncs(() => hanging ?? Promise.resolve());
    else Object.assign(member.backend, { gate: () => hanging });
  }
}

function heal(members = cluster.members): void {
  for (const member of members) stalls.get(member)?.();
}

async function write(member: MemoryMember) {
  const call = member.begin(kvService.put, kvService.put.request.encode(put('k', 'new')));
  await cluster.clock.settle();
  return call;
}

async function renew(member: MemoryMember) {
  const stream = member.stream(leaseService.leaseKeepAlive);
  await stream.send(LeaseKeepAliveRequest.create({ ID }));
  return async () => (await stream.received()).map(({ TTL }) => TTL);
}

const read = (member: MemoryMember) =>
  member.call(kvService.range, RangeRequest.create({ key: Buffer.from('k') }));
const elections = (): number =>
  Math.max(...cluster.members.map(({ member }) => member.raftStatus().term)) - term;
const leads = ({ member }: MemoryMember): boolean => member.raftStatus().role === 'leader';
const timeToLive = async (id: bigint) =>
  (await leader.call(leaseService.leaseTimeToLive, LeaseTimeToLiveRequest.create({ ID: id }))).TTL;

/** Stalls all WALs just after the followers have synced an entry, which the leader then cannot apply. */
async function stallLeaderFirst(): Promise<void> {
  stall('WAL', leader);
  await write(leader);
  stall('WAL', follower, other);
}

describe.each(['WAL', 'store'] as const)('a leader whose %s stalls', (part) => {
  it('hands over after an election timeout, and passes a waiting renewal on', async () => {
    stall(part, leader);
    await write(leader);
    const renewed = await renew(leader);
    await cluster.clock.advance(900);
    await read(follower);
    expect([elections(), await renewed()]).toEqual([0, []]);
    await cluster.clock.advance(300);
    expect([elections(), leads(leader), await renewed()]).toEqual([1, false, [5n]]);
    await cluster.clock.advance(5000);
    expect([elections(), (await write(follower)).end?.type]).toEqual([1, 'ok']);
  });

  it('stays while no quorum can write, and hands over when one can', async () => {
    stall(part, leader, follower);
    await write(leader);
    await cluster.clock.advance(4000);
    expect([elections(), leads(leader)]).toEqual([0, true]);
    heal([follower]);
    await cluster.clock.advance(500);
    expect([elections(), (await write(follower)).end?.type]).toEqual([1, 'ok']);
  });
});

it('a stalled leader hands over although it reaches only one of two healthy followers', async () => {
  cluster.network.cut(MemoryCluster.idOf(leader), MemoryCluster.idOf(other));
  stall('WAL', leader);
  await write(leader);
  await cluster.clock.advance(1500);
  expect((await write(other)).end?.type).toBe('ok');
});

it('while all disks stall, all members serve reads and renewals, and no election follows', async () => {
  stall('WAL', ...cluster.members);
  const call = await write(leader);
  for (let second = 0; second < 8; second++) {
    await cluster.clock.advance(1000);
    for (const member of cluster.members) {
      expect(String((await read(member)).kvs.map(({ value }) => Buffer.from(value)))).toBe('v');
      expect(await (await renew(member))()).toEqual([5n]);
    }
  }
  expect(call.end?.type).toBe('failed');
  heal([follower, other]);
  await cluster.clock.advance(200);
  heal();
  await cluster.clock.advance(2000);
  expect([elections(), (await write(follower)).end?.type]).toEqual([0, 'ok']);
});

it('a stalled follower holds a bounded number of writes, and goes on confirming reads', async () => {
  cluster.network.isolate(MemoryCluster.idOf(other));
  stall('WAL', follower);
  const appends = vi.spyOn(follower.member.context().storage.wal, 'append');
  const call = await write(leader);
  for (let n = 0; n < 1.2 * WAITING_WRITES_MAX; n++) await read(leader);
  expect(appends.mock.calls.length).toBe(WAITING_WRITES_MAX + 2);
  heal();
  await cluster.clock.advance(200);
  expect(call.end?.type).toBe('ok');
});

it('a leader sends heartbeats while a membership change waits for the sync of its commit', async () => {
  await cluster.clock.advance(6000);
  const syncs: (() => void)[] = [];
  leader.disk.delaySyncs(() => new Promise((resolve) => syncs.push(resolve)));
  const request = MemberAddRequest.create({
    peerURLs: [MemoryCluster.peerUrl('d')],
    isLearner: true,
  });
  const call = leader.begin(
    clusterService.memberAdd,
    clusterService.memberAdd.request.encode(request),
  );
  await cluster.clock.advance(100);
  stall('WAL', ...cluster.members);
  for (const finish of syncs) finish();
  await cluster.clock.advance(4000);
  expect([call.end, follower.member.view().leaderId]).toEqual([
    undefined,
    MemoryCluster.idOf(leader),
  ]);
  heal();
  await cluster.clock.advance(100);
  expect([call.end?.type, elections()]).toEqual(['ok', 0]);
});

it('a lease outlives a stall in which the leader cannot confirm its renewal', async () => {
  await stallLeaderFirst();
  const renewed = await renew(leader);
  await cluster.clock.advance(6500);
  expect([elections(), await renewed()]).toEqual([0, []]);
  heal();
  await cluster.clock.advance(1000);
  expect([elections(), await renewed()]).toEqual([0, [5n]]);
});

it('in a long stall, the reads that wait for an entry time out, and leases keep their time', async () => {
  await stallLeaderFirst();
  const request = kvService.range.request.encode(RangeRequest.create({ key: Buffer.from('k') }));
  const call = leader.begin(kvService.range, request);
  await cluster.clock.advance(6500);
  expect(call.end).toBeUndefined();
  await cluster.clock.advance(1000);
  expect(call.end?.type).toBe('failed');
  heal();
  await cluster.clock.advance(600);
  expect(await timeToLive(ID)).toBe(3n);
});

it('an abandoned lease expires although the stalls keep returning', async () => {
  await leader.call(leaseService.leaseGrant, LeaseGrantRequest.create({ ID: 8n, TTL: 5n }));
  const left: bigint[] = [];
  for (let round = 0; round < 10; round++) {
    await stallLeaderFirst();
    await renew(leader);
    await cluster.clock.advance(3000);
    heal();
    await cluster.clock.advance(100);
    left.push(await timeToLive(8n));
  }
  expect([elections(), left[2], left.at(-1), await timeToLive(ID)]).toEqual([0, 3n, -1n, 4n]);
});
