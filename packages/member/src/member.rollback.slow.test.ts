/**
 * Goal: a member whose disk was rolled back stops when it meets a peer that has seen more of it, and an ordinary restart needs only a
 * majority. Method: clusters in memory, in which a member's files and store are replaced with earlier copies.
 * Promise: checked
 */
import { silentLogger, utf8 } from '@kv/base';
import { kvService } from '@kv/proto';
import { toIndex, toTerm } from '@kv/raft';
import { StableLog } from '@kv/wal';
import { describe, expect, it, vi } from 'vitest';
import { at, copyOf, openWatched } from '../test/watched-cluster.js';
import { exceeds, durableStateOf, vouchedBy } from './replication/rollback/durable-state.js';
import { PeerStates, type PeerStatesParts } from './replication/rollback/peer-states.js';
import { RollbackGuard } from './replication/rollback/rollback-guard.js';
import { MemoryCluster, MemoryMember, put, range } from './testing/index.js';

const PEER_STATES = '/data/member/peer-states';

const rolledBack = ({ config }: MemoryMember): readonly string[] => [`${config.name} rolled-back`];

it('stops a follower at its first contact with the leader, and keeps it from starting again without one', async () => {
  const watched = await openWatched(3);
  const { cluster, leader, exits } = watched;
  const old = at(watched.followers, 0);
  const putBack = copyOf(old);
  await watched.write(leader, 1);
  await old.powerOff();
  putBack();
  await watched.start(old);
  await cluster.clock.advance(100);
  expect(exits.get(old)?.message).toMatch(
    /rolled back or emptied: member \w+ has seen this member at term/,
  );
  expect(watched.findings()).toEqual(rolledBack(old));
  expect(
    watched.lines.filter(({ message }) => message.startsWith('a peer has a data')),
  ).toHaveLength(2);
  await leader.call(kvService.put, put('after', 'x'));
  await cluster.stop();
  await expect(old.start()).rejects.toThrow(/finding\.json records that/);
});

it('keeps a rolled-back leader from electing a member that lacks an acknowledged write', async () => {
  const watched = await openWatched(3);
  const { cluster, leader, exits } = watched;
  const [witness, behind] = [at(watched.followers, 0), at(watched.followers, 1)];
  await behind.stop();
  const putBack = copyOf(leader);
  await leader.call(kvService.put, put('acknowledged', 'x'));
  await cluster.clock.advance(100);
  await leader.powerOff();
  // The witness knows the leader from its heartbeats alone, and must remember that across its own restart.
  await witness.restart();
  putBack();
  await watched.start(leader);
  await watched.start(behind);
  await cluster.until(() => exits.has(leader), 'an exit');
  expect(await cluster.leader()).toBe(witness);
  expect((await behind.call(kvService.range, range('acknowledged'))).count).toBe(1n);
});

it('lets a member start with a majority, and still recognizes it after it has caught up through a peer that knew nothing', async () => {
  const watched = await openWatched(3);
  const { cluster, leader, exits } = watched;
  const [old, other] = [at(watched.followers, 0), at(watched.followers, 1)];
  const putBack = copyOf(old);
  await watched.write(leader, 3);
  await leader.stop();
  await old.powerOff();
  putBack();
  await watched.start(old);
  await cluster.leader([old, other]);
  await old.call(kvService.put, put('caught', 'up'));
  expect(exits.size).toBe(0);
  await watched.start(leader);
  await cluster.clock.advance(100);
  expect([watched.findings(), [...exits.keys()]]).toEqual([rolledBack(old), [old]]);
});

it('takes the word of a leader that remembers nothing but its own progress, as etcd does', async () => {
  const watched = await openWatched(3);
  const { cluster, leader, exits } = watched;
  const old = at(watched.followers, 0);
  const met = vi.spyOn(RollbackGuard.prototype, 'met').mockReturnValue();
  try {
    const putBack = copyOf(old);
    await watched.write(leader, 3);
    await old.powerOff();
    putBack();
    await watched.start(old);
    await cluster.clock.advance(300);
    expect(exits.get(old)?.message).toContain('knows that this member has acknowledged entry');
  } finally {
    met.mockRestore();
  }
});

describe('the operator accepts lost writes', () => {
  it('with --unsafe-no-fsync', async () => {
    const watched = await openWatched(3, { unsafeNoFsync: true });
    const old = at(watched.followers, 0);
    const putBack = copyOf(old);
    await watched.write(watched.leader, 3);
    await watched.cluster.stop();
    putBack();
    for (const member of watched.cluster.members) await watched.start(member);
    await watched.cluster.clock.advance(3000);
    expect([watched.findings(), watched.exits.size]).toEqual([[], 0]);
  });

  it('with --force-new-cluster, which overrules a finding and the peers that still run', async () => {
    const watched = await openWatched(3);
    const { cluster, leader, exits } = watched;
    const old = at(watched.followers, 0);
    await cluster.clock.advance(500);
    const putBack = copyOf(old);
    await watched.write(leader, 10);
    await old.powerOff();
    putBack();
    await watched.start(old);
    await cluster.until(() => exits.has(old), 'an exit');
    for (const forceNewCluster of [true, false]) {
      old.reconfigure({ forceNewCluster, strictReconfigCheck: false });
      await watched.start(old);
      await cluster.clock.advance(5000);
      await old.call(kvService.put, put('alone', 'x'));
      await old.stop();
    }
    expect(exits.size).toBe(0);
  });

  it("by taking all members back to copies of different ages, without their peers' states", async () => {
    const watched = await openWatched(3);
    const { cluster, leader } = watched;
    const copies: (() => void)[] = [];
    for (const member of [...watched.followers, leader]) {
      copies.push(copyOf(member));
      await watched.write(leader, 3);
      await cluster.clock.advance(1500);
    }
    await cluster.stop();
    for (const putBack of copies) putBack();
    for (const { disk } of cluster.members) {
      if (disk.list('/data/member').includes('peer-states')) disk.remove(PEER_STATES);
    }
    // The newest copy must win the election. If the two older ones elected a leader, its log would conflict with that copy.
    for (const member of [leader, at(watched.followers, 0)]) await watched.start(member);
    await cluster.leader();
    await watched.start(at(watched.followers, 1));
    await (await cluster.leader()).call(kvService.put, put('after', 'x'));
    await cluster.clock.advance(7000);
    expect(watched.findings()).toEqual([]);
  });
});

it("ignores a file of the peers' states that is damaged, belongs to another member, or is left over from before a restore", async () => {
  const { cluster, leader, followers, write } = await openWatched(3);
  await write(leader, 1);
  const identity = { ...leader.member.view(), memberId: MemoryCluster.idOf(leader) };
  const follower = MemoryCluster.idOf(at(followers, 0));
  const { term, lastIndex } = leader.member.raftStatus();
  await cluster.stop();
  const load = (changed: Partial<PeerStatesParts> = {}): number =>
    new PeerStates({
      fileSystem: leader.disk,
      memberDir: '/data/member',
      logger: silentLogger,
      identity,
      ownState: () => ({ term, index: lastIndex, hasVoted: true }),
      isRemoved: () => false,
      ...changed,
    }).of(follower).index;
  expect(load()).toBe(lastIndex);
  expect(load({ identity: { ...identity, memberId: follower } })).toBe(0);
  expect(load({ ownState: () => ({ term: 1, index: 3, hasVoted: false }) })).toBe(0);
  for (let byte = 0; byte < leader.disk.content(PEER_STATES).length; byte++) {
    leader.disk.flipBit(PEER_STATES, byte, 0);
    expect(load()).toBe(0);
    leader.disk.flipBit(PEER_STATES, byte, 0);
  }
});

it('starts a new member in a directory in which only the finding of its predecessor is left', async () => {
  const member = MemoryMember.unopened();
  member.disk.makeDirectory('/data/member');
  member.disk.place('/data/member/finding.json', utf8('{"member":"1","kind":"differs"}'));
  await member.start();
  await member.stop();
  member.disk.place('/data/member/finding.json', utf8('{"memb'));
  await expect(member.start()).rejects.toThrow('records that this member has found damage');
});

describe('a durable state', () => {
  const addressed = { from: 1n as never, to: 2n as never, term: toTerm(2) };

  it("is not lowered by a torn write that kept a new leader's entries and lost its term", () => {
    const log = StableLog.empty();
    log.setHardState({ term: toTerm(2), vote: addressed.from, commit: toIndex(0) });
    log.append([{ term: toTerm(3), index: toIndex(1), type: 'normal', data: new Uint8Array(0) }]);
    expect(exceeds({ term: 2, index: 9, hasVoted: true }, durableStateOf(log))).toBe(false);
  });

  it('is exceeded by a forgotten vote, and not vouched for by a message that needs no sync', () => {
    const vote = vouchedBy({ ...addressed, type: 'MsgVoteResp', reject: false });
    expect(vote && exceeds(vote, { term: 2, index: 9, hasVoted: false })).toBe(true);
    const context = new Uint8Array(0);
    expect([
      vouchedBy({ ...addressed, type: 'MsgPreVoteResp', reject: false }),
      vouchedBy({ ...addressed, type: 'MsgHeartbeatResp', context }),
      vouchedBy({ ...addressed, type: 'MsgHeartbeat', commit: toIndex(5), context }),
    ]).toEqual([undefined, undefined, undefined]);
  });
});
