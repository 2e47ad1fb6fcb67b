/**
 * A member whose store is damaged where no client reads. Goal: it exits when it copies the store, and no other member receives the damage.
 * Method: a cluster in memory with a short log; one bit of a value of the leader is flipped.
 * Promise: verified
 */
import { damageStore } from '@kv/mvcc/testing';
import { kvService, maintenanceService, SnapshotRequest } from '@kv/proto';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { MemoryCluster, seededRandom, type MemoryMember } from './testing/index.js';
import { pairs, put, range } from './testing/requests.js';

let cluster: MemoryCluster;
let leader: MemoryMember;
let away: MemoryMember;
let healthy: MemoryMember;
let failures: Map<MemoryMember, Error>;

function watchForFailure(member: MemoryMember): void {
  void member.member.failed.then((error) => failures.set(member, error));
}

beforeEach(async () => {
  cluster = await MemoryCluster.open(3, { snapshotCatchupEntries: 20, snapshotCount: 50 });
  leader = await cluster.leader();
  const [first, second] = cluster.others(leader);
  if (first === undefined || second === undefined) throw new Error('there are three');
  [away, healthy] = [first, second];
  await away.powerOff();
  for (let n = 0; n < 300; n++) await leader.call(kvService.put, put(`k${n}`, String(n)));
  // Wait for a checkpoint, which ends the store's open transaction, before damaging the store.
  await cluster.clock.advance(3000);
  damageStore(leader.backend, 'a bit of a value', seededRandom(1));
  failures = new Map();
  watchForFailure(leader);
  watchForFailure(healthy);
});
afterEach(async () => {
  await cluster.stop();
});

const read = async (member: MemoryMember) =>
  pairs((await member.call(kvService.range, range('\0', '\0', { serializable: true }))).kvs);

function expectOnlyLeaderFailed(): void {
  expect([...failures.keys()].map(({ config }) => config.name)).toEqual([leader.config.name]);
  expect(failures.get(leader)).toMatchObject({ code: 'corrupt' });
}

it('a damaged leader exits instead of sending a snapshot, and the next leader rebuilds the follower', async () => {
  await away.start();
  watchForFailure(away);
  await cluster.clock.advance(10_000);
  expectOnlyLeaderFailed();
  await away.call(kvService.put, put('after', 'the quorum is there'));
  await cluster.clock.advance(100);
  expect(await read(away)).toHaveLength(301);
  expect(await read(away)).toEqual(await read(healthy));
});

it('a follower refuses the snapshot of a damaged leader that verifies nothing, as older releases do', async () => {
  const { backend } = leader;
  const exportImage = backend.exportImage.bind(backend);
  const sent = vi.spyOn(backend, 'exportImage').mockImplementation((rows) => exportImage(rows));
  await away.start();
  watchForFailure(away);
  await cluster.clock.advance(1000);
  expect(sent).toHaveBeenCalled();
  expect([failures.size, await read(away)]).toEqual([0, []]);
  await leader.powerOff();
  await cluster.clock.advance(10_000);
  expect(await read(away)).toEqual(await read(healthy));
});

it('a member exits when a continuous backup finds the damage', async () => {
  const copying = leader.member.backupSource().exportImage(new AbortController().signal);
  await expect(copying).rejects.toMatchObject({ code: 'corrupt' });
  await cluster.clock.settle();
  expectOnlyLeaderFailed();
});

it('a member exits when a snapshot for a client finds the damage', async () => {
  await leader.stream(maintenanceService.snapshot).send(SnapshotRequest.create());
  await cluster.clock.advance(100);
  expectOnlyLeaderFailed();
});
