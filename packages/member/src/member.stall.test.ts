/**
 * Tests members that are stalled, as under a CPU limit. Goal: a leader sends its heartbeats as soon as it runs again. Method: the monotonic
 * time jumps while no timer fires, as when the event loop resumes in the middle of an iteration.
 */
import { kvService } from '@kv/proto';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { HeartbeatWatch } from './replication/heartbeat-watch.js';
import { MemoryCluster, type MemoryMember } from './testing/index.js';
import { put } from './testing/requests.js';
import { MachineClock } from './testing/time/machine-clock.js';
import { ProcessClock } from './testing/time/process-clock.js';

let cluster: MemoryCluster;
let leader: MemoryMember;
let follower: MemoryMember;

beforeEach(async () => {
  cluster = await MemoryCluster.open(3);
  leader = await cluster.leader();
  [follower = leader] = cluster.others(leader);
  await cluster.clock.advance(1000);
  Object.assign(ProcessClock.prototype, { idleMs: () => 0 });
});

afterEach(async () => {
  Reflect.deleteProperty(ProcessClock.prototype, 'idleMs');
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
