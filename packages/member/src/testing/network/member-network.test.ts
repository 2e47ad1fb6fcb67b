/**
 * Goal: the in-memory network delivers and loses messages as a real one would. Method: two endpoints record what they
 * receive, while the test runs the simulated events.
 */
import type { Message } from '@kv/raft';
import { beforeEach, expect, test } from 'vitest';
import type { ClusterId, MemberId } from '../../ports/ids.js';
import type { PeerReceiver, PeerRequest, PeerTransport } from '../../ports/peer-transport.js';
import { Actor } from '../time/actor.js';
import { EventQueue } from '../time/event-queue.js';
import { MachineClock } from '../time/machine-clock.js';
import { realTurn } from '../time/real-turn.js';
import { MemberNetwork } from './member-network.js';
import type { NetworkPolicy } from './policy.js';
import type { Host } from './site.js';

const A = 1n as MemberId;
const B = 2n as MemberId;
const request: PeerRequest = { method: 'GET', path: '/members', body: Buffer.of(), timeoutMs: 100 };

let events: EventQueue;
let lines: string[];
let cut: boolean;
beforeEach(() => {
  events = new EventQueue();
  lines = [];
  cut = false;
});

/** Runs all events of the next `ms` milliseconds, and lets promises settle between them. */
async function pass(ms = 0): Promise<void> {
  const endMs = events.nowMs + ms;
  for (let quiet = 0; quiet < 3; quiet++) {
    if (events.runTurns() > 0) quiet = 0;
    else if ((events.next?.dueMs ?? Infinity) <= endMs && events.runNext()) quiet = 0;
    await realTurn();
  }
  events.passTo(endMs);
}

function receiverOf(name: string): PeerReceiver {
  return {
    receive: ({ type, term }) => lines.push(`${events.nowMs} ${name} gets ${type} ${term}`),
    unreachable: (id) => lines.push(`${events.nowMs} ${name} misses ${id}`),
    peerRefused: (id) => lines.push(`${events.nowMs} ${name} is refused by ${id}`),
    receiveSnapshot: () => Promise.resolve(),
    receiveCopies: () => undefined,
    admits: () => true,
    announcedPriority: () => undefined,
    isRemoved: () => false,
    removed: () => undefined,
  };
}

interface End {
  readonly actor: Actor;
  readonly transport: PeerTransport;
}

function twoMembers(policy: Partial<NetworkPolicy<Host>> = {}): readonly [End, End] {
  const network = new MemberNetwork<Host>(events, {
    passes: () => !cut,
    answer: () => Promise.resolve({ status: 200, body: Buffer.from('answer') }),
    ...policy,
  });
  const end = (name: string, memberId: MemberId): End => {
    const actor = new Actor(name);
    const clock = new MachineClock(events);
    const transport = network.transport({ actor, clock, member: undefined });
    const local = { memberId, clusterId: 9n as ClusterId, peerUrls: [], features: [name] };
    transport.start(local, receiverOf(name));
    return { actor, transport };
  };
  return [end('a', A), end('b', B)];
}

const heartbeat = (term: number): Message =>
  ({
    type: 'MsgHeartbeat',
    from: A,
    to: B,
    term,
    commit: 0,
    context: new Uint8Array(0),
  }) as Message;

test('members that connect know what each other knows', () => {
  const [a, b] = twoMembers();
  expect(a.transport.featuresOf(B)).toEqual(['b']);
  expect(b.transport.featuresOf(A)).toEqual(['a']);
});

test('a message arrives in a later turn, and is missed where the link is cut', async () => {
  const [a] = twoMembers();
  a.transport.send([heartbeat(1), heartbeat(2)]);
  expect(lines).toEqual([]);
  await pass();
  expect(lines.splice(0)).toEqual(['0 b gets MsgHeartbeat 1', '0 b gets MsgHeartbeat 2']);
  cut = true;
  a.transport.send([heartbeat(3)]);
  await pass();
  expect(lines).toEqual(['0 a misses 2']);
});

test('the policy says when the copies of a message arrive', async () => {
  const [a] = twoMembers({ arrivals: (_from, _to, { term }) => (term === 1 ? [] : [30, 10]) });
  a.transport.send([heartbeat(1), heartbeat(2)]);
  await pass(50);
  expect(lines).toEqual(['10 b gets MsgHeartbeat 2', '30 b gets MsgHeartbeat 2']);
});

test('a paused process is sent no more than its buffers hold, and gets that when it goes on', async () => {
  const [a, b] = twoMembers();
  b.actor.pause();
  a.transport.send(Array.from({ length: 1030 }, (_, n) => heartbeat(n)));
  await pass();
  expect(lines.splice(0)).toEqual(Array.from({ length: 6 }, () => '0 a misses 2'));
  b.actor.resume();
  await pass();
  expect(lines).toHaveLength(1024);
});

test('a question is answered, or fails when its time is over or the other is not reached', async () => {
  const [a, b] = twoMembers();
  const answer = a.transport.call(B, request);
  await pass();
  expect(String((await answer).body)).toBe('answer');
  b.actor.pause();
  const late = expect(a.transport.call(B, request)).rejects.toThrow('longer than 100 ms');
  await pass(100);
  await late;
  cut = true;
  const missed = expect(a.transport.call(B, request)).rejects.toThrow('is not reached');
  await pass();
  await missed;
  expect(a.transport.connectedSinceMs(B)).toBeUndefined();
});
