/**
 * Goal: when a majority was rolled back and has taken new writes, the member that still has the lost writes is reported everywhere, and keeps
 * them. Method: clusters in memory, in which two of three members get earlier copies of their disks while the third is down.
 * Promise: preserved
 */
import { kvService } from '@kv/proto';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { at, copyOf, openWatched, type WatchedCluster } from '../test/watched-cluster.js';
import { SelfRepair } from './autopilot/founding-and-repair/member-io/self-repair.js';
import { DamageError, removedError } from './ports/errors.js';
import type { MemberConfig } from './ports/member-config.js';
import { ConflictGuard } from './replication/conflict/conflict-guard.js';
import { RollbackGuard } from './replication/rollback/rollback-guard.js';
import { MemoryCluster, put, range, type MemoryMember } from './testing/index.js';

interface Fork extends WatchedCluster {
  readonly holder: MemoryMember;
  readonly majority: readonly MemoryMember[];
}

interface Plan {
  readonly config?: Partial<MemberConfig>;
  /** The writes of the majority after its rollback. The holder has 20 that were lost. */
  readonly writes: number;
  /** The elections after the copies were made, before and after the rollback. */
  readonly elections?: { readonly before: number; readonly after: number };
}

const COMPACTING = { snapshotCount: 10, snapshotCatchupEntries: 5 };

/** Returns a cluster whose holder is still down. */
async function fork({ config, writes, elections = { before: 0, after: 2 } }: Plan): Promise<Fork> {
  const watched = await openWatched(3, { autopilot: true, ...config });
  const { cluster } = watched;
  const holder = at(watched.followers, 0);
  const majority = cluster.others(holder);
  const elect = async (members: readonly MemoryMember[]): Promise<MemoryMember> => {
    for (const member of members) if (member.isOpen) await member.stop();
    for (const member of members) await watched.start(member);
    const leader = await cluster.leader();
    await cluster.clock.advance(1000);
    return leader;
  };
  await cluster.clock.advance(3000);
  const copies = majority.map(copyOf);
  for (let n = 0; n < elections.before; n++) await elect(cluster.members);
  await holder.call(kvService.put, put('lost', 'x'));
  await watched.write(holder, 19);
  await cluster.clock.advance(3000);
  await cluster.stop();
  for (const putBack of copies) putBack();
  for (let n = 0; n < elections.after; n++) {
    await watched.write(await elect(majority), n === 0 ? writes : 0);
    await cluster.clock.advance(3000);
    await watched.write(await cluster.leader(), 1);
  }
  return { ...watched, holder, majority };
}

/** Counts the lines in which a member reports the holder. */
function reports({ lines, holder }: Fork): number {
  const id = MemoryCluster.idOf(holder);
  return lines.filter(
    (line) => line['member-id'] === id && line.message.includes('holds committed writes'),
  ).length;
}

async function expectPreserved(forked: Fork): Promise<void> {
  const { cluster, holder, majority, exits } = forked;
  const leader = await cluster.leader(majority);
  const { term } = leader.member.raftStatus();
  await forked.write(leader, 300);
  await cluster.clock.advance(10_000);
  await leader.call(kvService.put, put('later', 'x'));
  expect([forked.findings(), exits.size]).toEqual([[`${holder.config.name} conflict`], 0]);
  expect(leader.member.raftStatus().term).toBe(term);
  const count = async (key: string): Promise<bigint> =>
    (await holder.call(kvService.range, { ...range(key), serializable: true })).count;
  expect([await count('lost'), await count('later')]).toEqual([1n, 0n]);
}

/** Makes the holder forget how far it has seen the others, as it does in a power failure. It would otherwise expose their rollback. */
function withoutWitnesses(): void {
  const met = vi.spyOn(RollbackGuard.prototype, 'seenOf').mockReturnValue('');
  onTestFinished(() => {
    met.mockRestore();
  });
}

describe('the holder of lost writes is reported on all members, and keeps them', () => {
  it.each<[string, Plan]>([
    ["if the leader's log is shorter", { writes: 1 }],
    ["if the leader's log is longer", { writes: 60 }],
    [
      'if the leader would send a snapshot, and the holder has compacted its log',
      { writes: 200, config: COMPACTING },
    ],
    ['without pre-vote', { writes: 60, config: { preVote: false } }],
  ])('%s', async (_, plan) => {
    const forked = await fork(plan);
    await forked.start(forked.holder);
    await forked.cluster.clock.advance(8000);
    expect(reports(forked)).toBe(3);
    expect(forked.holder.member.startProgress()?.reason).toContain('holds committed writes');
    await expectPreserved(forked);
  });

  it("if the leader's log ends at the holder's commit index", async () => {
    const forked = await fork({ writes: 1 });
    const leader = await forked.cluster.leader();
    const { lastIndex } = leader.member.raftStatus();
    await forked.start(forked.holder);
    const { commit } = forked.holder.member.raftStatus();
    await forked.holder.stop();
    await forked.write(leader, commit - lastIndex);
    expect(leader.member.raftStatus().lastIndex).toBe(commit);
    await forked.start(forked.holder);
    await forked.cluster.clock.advance(8000);
    await expectPreserved(forked);
  });

  it('if its log is the more recent one, so that it could win an election', async () => {
    withoutWitnesses();
    const forked = await fork({ writes: 5, elections: { before: 6, after: 1 } });
    await forked.start(forked.holder);
    await forked.cluster.clock.advance(15_000);
    await expectPreserved(forked);
  });

  it('if both sides have used the same term from the same index', async () => {
    withoutWitnesses();
    const forked = await fork({
      writes: 200,
      config: COMPACTING,
      elections: { before: 1, after: 1 },
    });
    await forked.start(forked.holder);
    await forked.cluster.clock.advance(8000);
    await expectPreserved(forked);
  });

  it('after its own restart, even from a leader whose snapshot has no history', async () => {
    const forked = await fork({ writes: 200, config: COMPACTING });
    const { cluster, holder, majority } = forked;
    await forked.start(holder);
    await cluster.clock.advance(8000);
    await holder.powerOff();
    for (const member of majority) {
      await member.stop();
      member.disk.remove('/data/member/commit-history');
    }
    for (const member of majority) await forked.start(member);
    await cluster.leader();
    await forked.start(holder);
    await cluster.clock.advance(8000);
    expect(reports(forked)).toBe(6);
    await expectPreserved(forked);
  });
});

describe('the holder keeps its data', () => {
  async function reported(): Promise<Fork> {
    const forked = await fork({ writes: 5 });
    await forked.start(forked.holder);
    await forked.cluster.clock.advance(8000);
    return forked;
  }

  it.each([
    ['a damaged store', new DamageError('store', 'damaged')],
    ['a damaged log', new DamageError('log', 'damaged')],
    ['its removal', removedError()],
  ])('and asks for no repair after %s', async (_, failure) => {
    const { holder } = await reported();
    await holder.stop();
    const touched = (): never => {
      throw new Error('the repair has begun');
    };
    const host = { newSecret: touched, serve: touched, callers: touched, setAside: touched };
    const repair = new SelfRepair(holder.config, { fileSystem: holder.disk, host });
    await expect(repair.prepare(failure)).rejects.toThrow('Autopilot does not repair this member');
  });
});

it('reports both sides while neither has a majority, and clears the side that gets one', async () => {
  const forked = await fork({ writes: 5 });
  const { cluster, holder, majority, lines } = forked;
  const [up, down] = [at(majority, 0), at(majority, 1)];
  await down.stop();
  await forked.start(holder);
  await cluster.clock.advance(12_000);
  expect(forked.findings()).toEqual(
    [holder, up].map(({ config }) => `${config.name} conflict`).sort(),
  );
  await forked.start(down);
  await cluster.clock.advance(15_000);
  await up.call(kvService.put, put('again', 'x'));
  const cleared = lines.filter(({ message }) => message === 'a finding no longer applies');
  expect(new Set(cleared.map((line) => line['member-id']))).toEqual(
    new Set([MemoryCluster.idOf(up)]),
  );
  expect([up, holder].map(({ disk }) => disk.list('/data/member').includes('conflict'))).toEqual([
    false,
    true,
  ]);
});

it('sends only empty probes to a holder without a guard, such as a member of etcd, and logs it', async () => {
  const forked = await fork({ writes: 60 });
  const id = MemoryCluster.idOf(at(forked.majority, 0));
  const { receiving } = ConflictGuard.prototype as { receiving: ConflictGuard['receiving'] };
  const others = new Set([id, MemoryCluster.idOf(at(forked.majority, 1))]);
  const appends: number[] = [];
  const compare = vi.spyOn(ConflictGuard.prototype, 'compare').mockReturnValue(false);
  const spy = vi.spyOn(ConflictGuard.prototype, 'receiving').mockImplementation(function (
    this: ConflictGuard,
    message,
  ) {
    if (others.has(message.to)) return receiving.call(this, message);
    if (message.type === 'MsgApp') appends.push(message.entries.length);
    return appends.length < 1000;
  });
  onTestFinished(() => {
    compare.mockRestore();
    spy.mockRestore();
  });
  await forked.start(forked.holder);
  await forked.cluster.clock.advance(5000);
  expect(appends.length).toBeLessThan(60);
  expect(new Set(appends.slice(10))).toEqual(new Set([0]));
  expect(forked.lines.filter(({ message }) => message.includes('keeps rejecting'))).toHaveLength(1);
});

it('accuses no member that merely lags, or has an uncommitted tail, through elections and snapshots', async () => {
  const watched = await openWatched(3, COMPACTING);
  const { cluster } = watched;
  for (let round = 0; round < 6; round++) {
    const deposed = await cluster.leader();
    const others = cluster.others(deposed);
    for (const member of others) await member.powerOff();
    await watched.write(deposed, 5);
    await deposed.powerOff();
    for (const member of others) await watched.start(member);
    await watched.write(await cluster.leader(), round % 2 === 0 ? 2 : 50);
    await cluster.clock.advance(2500);
    await watched.start(deposed);
    await cluster.clock.advance(2500);
    await deposed.call(kvService.put, put('round', `${round}`));
  }
  expect(watched.lines.filter(({ message }) => message === 'applied snapshot')).not.toEqual([]);
  expect(watched.lines.filter(({ message }) => /conflict|rejecting/.test(message))).toEqual([]);
});
