/**
 * Goal: a cluster with few requests sends only the messages that Raft needs, and a commit window gathers the writes of several clients but
 * never delays a lone one. Method: count the messages of clusters in memory.
 */
import { kvService, RangeRequest } from '@kv/proto';
import type { Message } from '@kv/raft';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { at, openWatched } from '../test/watched-cluster.js';
import type { MemberConfig } from './ports/member-config.js';
import { ReplicaLoop } from './replication/loop.js';
import { INTEGRITY_PATH } from './tasks/integrity/report.js';
import { put, type MemoryMember } from './testing/index.js';

async function open(config: Partial<MemberConfig> = {}) {
  const watched = await openWatched(3, config);
  await watched.cluster.clock.advance(10_000);
  const received = vi.spyOn(ReplicaLoop.prototype, 'receive');
  onTestFinished(() => {
    received.mockRestore();
  });
  const messages = (): Message[] => received.mock.calls.map(([message]) => message);
  const count = (type: Message['type']): number =>
    messages().filter((message) => message.type === type).length;
  return { ...watched, clock: watched.cluster.clock, received, messages, count };
}

const beginPut = (via: MemoryMember, key: string) =>
  via.begin(kvService.put, kvService.put.request.encode(put(key, 'value')));

const isApplied = (call: ReturnType<typeof beginPut>): boolean => call.response !== undefined;

describe('a quiet cluster', () => {
  it('sends each follower the entry and the commit index, and gets one response', async () => {
    const { leader, followers, clock, count } = await open();
    for (let n = 0; n < 10; n++) {
      beginPut(leader, `k${n}`);
      await clock.advance(170);
    }
    expect([count('MsgApp'), count('MsgAppResp')]).toEqual([40, 20]);
    const all = RangeRequest.create({
      key: Buffer.from('k'),
      rangeEnd: Buffer.from('l'),
      serializable: true,
    });
    for (const follower of followers)
      expect((await follower.call(kvService.range, all)).count).toBe(10n);
  });

  it.each([
    { electionTimeoutMs: 1000, most: 44 },
    { electionTimeoutMs: 500, most: 84 },
  ])(
    'lets the heartbeats of reads replace periodic ones only with a long election timeout: %j',
    async ({ electionTimeoutMs, most }) => {
      const { leader, clock, count } = await open({ electionTimeoutMs });
      const request = kvService.range.request.encode(
        RangeRequest.create({ key: Buffer.from('k') }),
      );
      for (let n = 0; n < 20; n++) {
        leader.begin(kvService.range, request);
        await clock.advance(70);
      }
      expect(count('MsgHeartbeat')).toBeLessThanOrEqual(most);
      expect(count('MsgHeartbeat')).toBeGreaterThanOrEqual(most === 44 ? 40 : 68);
      const before = count('MsgHeartbeat');
      await clock.advance(1000);
      expect(count('MsgHeartbeat') - before).toBeGreaterThanOrEqual(18);
    },
  );

  it('compares the stores every ten seconds while writes trickle in, and at once when they end', async () => {
    const { cluster, leader, clock } = await open();
    const asked = vi.spyOn(cluster.network, 'answers');
    const rounds = (): number => asked.mock.calls.length / 6;
    for (let n = 0; n < 120; n++) {
      beginPut(leader, 'k');
      await clock.advance(250);
    }
    expect(new Set(asked.mock.calls.map(([, { path }]) => path))).toEqual(
      new Set([INTEGRITY_PATH]),
    );
    expect(rounds()).toBe(3);
    beginPut(leader, 'k');
    await clock.advance(4500);
    expect(rounds()).toBe(4);
  });
});

describe('a commit window', () => {
  const config = { commitWindowMs: 20 };

  it('gathers the writes of all members', async () => {
    const { cluster, clock, messages } = await open(config);
    const calls = cluster.members.map((member) => beginPut(member, 'first'));
    for (let n = 0; n < 100; n++) {
      calls.push(beginPut(at(cluster.members, n % 3), `k${n}`));
      await clock.advance(2);
    }
    await clock.advance(50);
    expect(calls.filter(isApplied)).toHaveLength(103);
    const commits = messages().flatMap((message) =>
      message.type === 'MsgApp' ? [message.commit] : [],
    );
    expect(new Set(commits).size).toBeLessThanOrEqual(25);
  });

  it.each(['leader', 'follower'])('does not delay a lone client of the %s', async (role) => {
    const timeOf = async (changed: Partial<MemberConfig>): Promise<number> => {
      const { leader, followers, clock } = await open(changed);
      const via = role === 'leader' ? leader : at(followers, 0);
      const startedMs = clock.monotonicMs();
      for (let n = 0; n < 20; n++) {
        const call = beginPut(via, 'k');
        for (let ms = 0; ms < 100 && !isApplied(call); ms++) await clock.advance(1);
        expect(isApplied(call)).toBe(true);
      }
      return clock.monotonicMs() - startedMs;
    };
    expect(await timeOf(config)).toBe(await timeOf({}));
  });

  it('does not hold back a full batch', async () => {
    const { leader, clock } = await open(config);
    for (let round = 0; round < 3; round++) {
      const calls = Array.from({ length: 32 }, (_, n) => beginPut(leader, `k${n}`));
      await clock.advance(5);
      expect(calls.filter(isApplied)).toHaveLength(32);
    }
  });
});
