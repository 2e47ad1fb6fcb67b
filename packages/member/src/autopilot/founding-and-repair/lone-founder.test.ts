/** Goal: exactly the members that have founded an empty cluster, and never had a peer, are guarded. Method: members in memory. */
import { clusterService, kvService, MemberAddRequest, MemberRemoveRequest } from '@kv/proto';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { MemoryCluster, type MemoryMember } from '../../testing/index.js';
import { put } from '../../testing/requests.js';
import { Member } from '../../member.js';

let cluster: MemoryCluster;
let founder: MemoryMember;
beforeEach(async () => {
  cluster = await MemoryCluster.open(1);
  founder = await cluster.leader();
  await founder.call(kvService.put, put('k', 'v'));
});
afterEach(() => cluster.stop());

/** Opens the disk after a power failure. The member does not start, so it has applied nothing that its store had lost. */
async function isGuarded(): Promise<boolean> {
  await founder.powerOff();
  const ports = { fileSystem: founder.disk, openBackend: () => founder.backend };
  await using member = await Member.load(founder.config, ports);
  return member.needsFoundingGuard();
}

async function addLearner(): Promise<bigint | undefined> {
  const request = MemberAddRequest.create({ peerURLs: ['http://d:2380'], isLearner: true });
  return (await founder.call(clusterService.memberAdd, request)).member?.ID;
}

it.each([0, 5000])('guards a lone founder at a later start, after %i ms', async (ms) => {
  await cluster.clock.advance(ms);
  expect(await isGuarded()).toBe(true);
});

it('does not guard one whose WAL alone knows of a second member', async () => {
  await cluster.clock.advance(5000);
  await addLearner();
  expect(await isGuarded()).toBe(false);
});

it('does not guard one whose cluster has shrunk again', async () => {
  const ID = (await addLearner()) ?? 0n;
  await founder.call(clusterService.memberRemove, MemberRemoveRequest.create({ ID }));
  await cluster.clock.advance(5000);
  expect(await isGuarded()).toBe(false);
});

it('does not guard a forced store, whose former peers may be unknown to it', async () => {
  founder.reconfigure({ forceNewCluster: true });
  await founder.restart();
  founder.reconfigure({ forceNewCluster: false });
  expect(await isGuarded()).toBe(false);
});
