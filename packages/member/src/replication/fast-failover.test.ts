/**
 * Checks which members forget a leader whose process is gone, and when each of them campaigns. The tests use a fake
 * Raft node that only counts calls, and a fake clock.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import type { LogFields } from '@kv/base';
import { toTerm } from '@kv/raft';
import type { MemberId } from '../ports/ids.js';
import { FakeClock } from '../testing/index.js';
import { LOST_LEADER, FastFailover, REMOVED_LEADER, type ForgettingNode } from './fast-failover.js';

const HEARTBEAT_MS = 100;
const [A, B, C, D] = [1n, 2n, 3n, 4n] as readonly bigint[] as readonly [
  MemberId,
  MemberId,
  MemberId,
  MemberId,
];

type Changing<T> = { -readonly [K in keyof T]: T[K] };

let clock: FakeClock;
let lines: LogFields[];
let campaigns: number;
let forgotten: number;

beforeEach(() => {
  clock = new FakeClock();
  lines = [];
  campaigns = 0;
  forgotten = 0;
});

function follower(id: MemberId, leader: MemberId): Changing<ForgettingNode> {
  const config = {
    voters: [C, A, B],
    votersOutgoing: [],
    learners: [D],
    learnersNext: [],
    autoLeave: false,
  };
  const node: Changing<ForgettingNode> = {
    id,
    leader,
    term: toTerm(5),
    role: 'follower',
    status: () => ({ config }) as unknown as ReturnType<ForgettingNode['status']>,
    forgetLeader: () => {
      forgotten += 1;
      node.leader = 0n as MemberId;
    },
    campaign: () => {
      campaigns += 1;
    },
  };
  return node;
}

function fastFailover(node: ForgettingNode, preVote = true): FastFailover {
  const lost: FastFailover = new FastFailover({
    preVote,
    heartbeatIntervalMs: HEARTBEAT_MS,
    clock,
    logger: {
      enabled: () => true,
      log: (level, message, fields = {}) => {
        lines.push({ level, message, ...fields });
      },
    },
    wake: () => {
      clock.soon(() => {
        lost.run(node);
      });
    },
  });
  return lost;
}

/**
 * Returns how many milliseconds after the leader refuses connections the node campaigns, or undefined if it never does.
 */
async function campaignMs(node: ForgettingNode, refused: MemberId): Promise<number | undefined> {
  fastFailover(node).peerRefused(refused);
  await clock.settle();
  for (let ms = 0; ms <= 1000; ms += 10) {
    if (campaigns > 0) return ms;
    await clock.advance(10);
  }
  return undefined;
}

describe('a follower whose leader refuses', () => {
  it.each([
    ['the first of the others', A, B, 0],
    ['the first, though the leader comes before it', B, A, 0],
    ['the second', B, C, HEARTBEAT_MS],
    ['the second, the leader left out', C, B, HEARTBEAT_MS],
  ])('%s campaigns in its turn', async (_, id, leader, ms) => {
    const node = follower(id, leader);
    expect(await campaignMs(node, leader)).toBe(ms);
    expect(campaigns).toBe(1);
    // The member campaigns once more, for peers that had not noticed the loss yet. After that it relies on the election
    // timeout.
    await clock.advance(HEARTBEAT_MS / 2);
    expect(campaigns).toBe(2);
    await clock.advance(5000);
    expect([forgotten, campaigns]).toEqual([1, 2]);
    expect(lines).toMatchObject([
      {
        level: 'info',
        message: LOST_LEADER,
        term: 5,
        'local-member-id': id,
        'lost-leader-id': leader,
        'campaigns-after': `${ms}ms`,
      },
    ]);
  });

  it('a voter of the outgoing half of a change has a place, too', async () => {
    const node = follower(C, A);
    const config = { voters: [A, C], votersOutgoing: [A, B, C] };
    node.status = () => ({ config }) as unknown as ReturnType<ForgettingNode['status']>;
    expect(await campaignMs(node, A)).toBe(HEARTBEAT_MS);
  });

  it('a learner forgets, and does not campaign', async () => {
    expect(await campaignMs(follower(D, A), A)).toBeUndefined();
    expect(forgotten).toBe(1);
  });

  it('without pre-votes nothing changes', async () => {
    const node = follower(A, B);
    fastFailover(node, false).peerRefused(B);
    await clock.advance(1000);
    expect([forgotten, campaigns, lines]).toEqual([0, 0, []]);
  });

  it.each([
    ['another member refuses', { leader: B }],
    ['it knows of no leader', { leader: 0n as MemberId }],
    ['it leads itself', { leader: A, role: 'leader' as const }],
  ])('nothing changes when %s', async (_, state) => {
    const node = Object.assign(follower(A, C), state);
    expect(await campaignMs(node, C)).toBeUndefined();
    expect([forgotten, lines]).toEqual([0, []]);
  });
});

describe('a follower whose leader was removed', () => {
  it('forgets it and campaigns in its turn, as for one that is gone', async () => {
    const node = follower(C, B);
    fastFailover(node).peerRemoved(B);
    await clock.advance(HEARTBEAT_MS / 2);
    expect([forgotten, campaigns]).toEqual([1, 0]);
    await clock.advance(HEARTBEAT_MS / 2);
    expect(campaigns).toBe(1);
    expect(lines).toMatchObject([{ message: REMOVED_LEADER, 'lost-leader-id': B }]);
  });

  it('does nothing when another member was removed', async () => {
    const node = follower(C, A);
    fastFailover(node).peerRemoved(B);
    await clock.advance(1000);
    expect([forgotten, campaigns]).toEqual([0, 0]);
  });
});

it('a follower whose leader is silent keeps campaigning for most of an election timeout', async () => {
  fastFailover(follower(A, B)).peerSilent(B);
  await clock.advance(5 * HEARTBEAT_MS);
  expect(campaigns).toBe(4);
  await clock.advance(5000);
  expect([forgotten, campaigns]).toEqual([1, 6]);
});

describe('while it waits for its turn', () => {
  it('members that postpone their campaigns together do not resume them together', async () => {
    const both = [A, B].map((id) => fastFailover(follower(id, C)));
    for (const lost of both) lost.peerRefused(C);
    await clock.settle();
    campaigns = 0;
    for (const lost of both) lost.peerCampaigns();
    await clock.advance(HEARTBEAT_MS - 10);
    expect(campaigns).toBe(1);
  });

  it.each([
    ['the leader is heard again', { leader: A }],
    ['another one leads', { leader: B, term: toTerm(6) }],
    ['it has voted', { term: toTerm(6) }],
    ['it is a candidate', { role: 'candidate' as const, term: toTerm(6) }],
  ])('%s: it does nothing', async (_, change) => {
    const node = follower(C, A);
    fastFailover(node).peerRefused(A);
    await clock.advance(HEARTBEAT_MS / 2);
    expect(forgotten).toBe(1);
    Object.assign(node, change);
    await clock.advance(1000);
    expect(campaigns).toBe(0);
  });

  it('another one stands: it waits for a heartbeat interval more, so that they do not split the vote', async () => {
    const lost = fastFailover(follower(C, A));
    lost.peerRefused(A);
    await clock.advance(HEARTBEAT_MS - 10);
    lost.peerCampaigns();
    await clock.advance(HEARTBEAT_MS - 10);
    expect(campaigns).toBe(0);
    await clock.advance(10);
    expect(campaigns).toBe(1);
  });

  it('it has stood, and another one leads: it does not stand again', async () => {
    const node = follower(A, B);
    fastFailover(node).peerRefused(B);
    await clock.settle();
    expect(campaigns).toBe(1);
    Object.assign(node, { leader: C, term: toTerm(6) });
    await clock.advance(1000);
    expect(campaigns).toBe(1);
  });

  it('the next leader is lost, too: it waits anew', async () => {
    const node = follower(C, A);
    const lost = fastFailover(node);
    lost.peerRefused(A);
    await clock.advance(HEARTBEAT_MS - 10);
    node.leader = B;
    node.term = toTerm(6);
    lost.peerRefused(B);
    await clock.advance(HEARTBEAT_MS - 10);
    expect([forgotten, campaigns]).toEqual([2, 0]);
    await clock.advance(20);
    expect(campaigns).toBe(1);
  });

  it('it closes: it does nothing', async () => {
    const lost = fastFailover(follower(C, A));
    lost.peerRefused(A);
    await clock.settle();
    lost.close();
    await clock.advance(1000);
    expect(campaigns).toBe(0);
  });
});
