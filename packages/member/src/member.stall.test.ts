/**
 * Tests members that are stalled, as under a CPU limit. Goal: a leader sends its heartbeats as soon as it runs again. Method: the monotonic
 * time jumps while no timer fires, as when the event loop resumes in the middle of an iteration.
 */
import { MvccStore } from '@kv/mvcc';
import { kvService } from '@kv/proto';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { HeartbeatWatch } from './replication/heartbeat-watch.js';
import { MemoryCluster, type MemoryMember } from './testing/index.js';
import { put, range } from './testing/requests.js';
import { eventsOf } from './testing/time/fake-clock.js';
import { MachineClock } from './testing/time/machine-clock.js';

let cluster: MemoryCluster;
let leader: MemoryMember;
let follower: MemoryMember;

beforeEach(async () => {
  cluster = await MemoryCluster.open(3);
  leader = await cluster.leader();
  [follower = leader] = cluster.others(leader);
  await cluster.clock.advance(1000);
});

afterEach(async () => {
  await cluster.stop();
  vi.restoreAllMocks();
});

/** Stalls all members, sends a put to one of them, and returns the types of the Raft messages that follow before any timer fires. */
async function putAfterStall(member: MemoryMember, stallMs: number): Promise<string[]> {
  const clock = vi.spyOn(MachineClock.prototype, 'monotonicMs');
  const resumedMs = Number(clock.mock.results.at(-1)?.value ?? cluster.clock.monotonicMs());
  clock.mockReturnValue(resumedMs + stallMs);
  const sending = vi.spyOn(HeartbeatWatch.prototype, 'sending').mockClear();
  member.begin(kvService.put, kvService.put.request.encode(put('k', 'v')));
  await cluster.clock.settle();
  return sending.mock.calls.flatMap(([messages]) => messages.map(({ type }) => type));
}

const heartbeatsIn = (types: readonly string[]): number =>
  types.filter((type) => type === 'MsgHeartbeat').length;

it('a leader sends one round of heartbeats at the first request or message after a stall', async () => {
  expect(heartbeatsIn(await putAfterStall(leader, 100))).toBe(0);
  expect(heartbeatsIn(await putAfterStall(leader, 900))).toBe(2);
  expect(heartbeatsIn(await putAfterStall(leader, 0))).toBe(0);
  expect(heartbeatsIn(await putAfterStall(follower, 900))).toBe(2);
});

it('a follower counts no tick for a stall', async () => {
  cluster.network.isolate(MemoryCluster.idOf(follower));
  for (let n = 0; n < 25; n++) {
    expect(await putAfterStall(follower, 900)).not.toContain('MsgPreVote');
  }
});

it("a restarted member leaves the CPU to the store's writer thread until that has started", async () => {
  await leader.call(kvService.put, put('k', 'v'));
  await cluster.clock.advance(100);
  await follower.powerOff({ disk: 'all' });
  const start = Promise.withResolvers<undefined>();
  vi.spyOn(MvccStore.prototype, 'writeInThread').mockReturnValue(start.promise);
  const gate = vi.spyOn(MvccStore.prototype, 'gate').mockReturnValue(start.promise);
  await follower.start();

  const read = follower.begin(kvService.range, kvService.range.request.encode(range('k')));
  await cluster.clock.turns(20);
  expect(eventsOf(cluster.clock).hasTurns).toBe(false);

  gate.mockRestore();
  start.resolve(undefined);
  await cluster.clock.advance(1000);
  expect(read.response).toBeDefined();
});
