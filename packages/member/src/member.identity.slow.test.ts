/**
 * Tests the identity of a founding. Goal: two foundings with equal flags refuse each other, and the members of one cluster
 * never do, whichever releases they ran. Method: whole members in memory. A store that knows only the first data format
 * stands for a program that lacks identities, such as etcd, and `start` makes its member skip them.
 * Promise: unforked
 */
import type { LogFields, Logger } from '@kv/base';
import { newSeeds } from '@kv/harness/campaign';
import { MvccStore } from '@kv/mvcc';
import { findIdentityRow } from '@kv/mvcc/internal';
import { MemoryBackend } from '@kv/mvcc/testing';
import { clusterService, kvService, MemberAddRequest } from '@kv/proto';
import { identityService } from '@kv/proto/identity';
import type { ByteSource } from '@kv/snapshot';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { answerPeer } from './peer-api/answer-peer.js';
import { IDENTITY_HEADER, IDENTITY_MISMATCH } from './ports/cluster-identity.js';
import type { MemberConfig } from './ports/member-config.js';
import { restoreOn } from './startup/restore.js';
import { ClusterIdentity } from './state/cluster-identity.js';
import { IdentityMonitor } from './tasks/identity/identity-monitor.js';
import { askMember } from './testing/ask-member.js';
import { MemoryCluster, MemoryMember, seededRandom } from './testing/index.js';
import { pairs, put, range } from './testing/requests.js';

const REFUSAL = 'refused a peer of another founding of this cluster';
const IDENTITY = /^[0-9a-f]{32}$/;
const OLDER = 1;

let cluster: MemoryCluster;
let strangers: MemoryMember[];
let lines: (LogFields & { readonly message: string })[];
const logger: Logger = {
  enabled: (level) => level !== 'debug',
  log: (_level, message, fields) => lines.push({ ...fields, message }),
};

beforeEach(() => {
  lines = [];
  strangers = [];
});
afterEach(async () => {
  for (const member of strangers) if (member.isOpen) await member.stop();
  await cluster.stop();
});

const everyone = (): readonly MemoryMember[] => [...cluster.members, ...strangers];
const identityOf = (m: MemoryMember): string | undefined => m.member.peerApi.clusterIdentity();
const refusals = () => lines.filter(({ message }) => message === REFUSAL);
const readOwn = async (member: MemoryMember) =>
  pairs((await member.call(kvService.range, range('\0', '\0', { serializable: true }))).kvs);

async function open(size: number, config: Partial<MemberConfig> = {}, seed = 1): Promise<void> {
  cluster = await MemoryCluster.open(size, config, seed, logger);
  cluster.network.answers = async (id, request) => {
    const asked = everyone().find((m) => m.isOpen && MemoryCluster.idOf(m) === id);
    return asked && (await askMember(asked.member, request));
  };
}

function at(position: number, among = cluster.members): MemoryMember {
  const member = among[position];
  if (member === undefined) throw new Error(`there is no member ${position}`);
  return member;
}

/** Returns members with empty disks and the flags of the cluster's own members. */
function twins(positions: readonly number[]): MemoryMember[] {
  return positions.map((position) => {
    const twin = MemoryMember.unopened({
      config: at(position).config,
      seed: 1000 + strangers.length,
      clock: cluster.clock,
      logger,
      peers: (process) => cluster.network.transport(process),
    });
    strangers.push(twin);
    return twin;
  });
}

/** A member in the format `OLDER` keeps the row of its identity, but does not read, write, offer or announce one. */
async function start(member: MemoryMember): Promise<void> {
  if (member.newestFormat !== OLDER) return member.start();
  const skip = { value: () => undefined };
  using _identity = vi.spyOn(ClusterIdentity.prototype, 'load').mockImplementation(function (
    this: ClusterIdentity,
  ) {
    Object.defineProperties(this, {
      load: skip,
      publishing: skip,
      set: skip,
      isBeingFounded: { value: false },
    });
  });
  using _monitor = vi.spyOn(IdentityMonitor.prototype, 'start').mockReturnValue();
  const transportOf = cluster.network.transport.bind(cluster.network);
  using _transport = vi.spyOn(cluster.network, 'transport').mockImplementation((clock) => {
    const transport = transportOf(clock);
    return {
      ...transport,
      start: ({ clusterIdentity: _, ...local }, receiver) => {
        transport.start(local, receiver);
      },
    };
  });
  await member.start();
}

/** Starts the members, and returns the identity that each had at the moment when it became ready. */
async function startAll(members: readonly MemoryMember[]): Promise<(string | undefined)[]> {
  const identities: (string | undefined)[] = [];
  for (const member of members) {
    await start(member);
    void member.member.ready.then(() => identities.push(identityOf(member)));
  }
  await cluster.until(() => identities.length === members.length, 'all are ready');
  return identities;
}

/** Founds the cluster anew with an older release. */
async function foundOlder(size: number): Promise<MemoryMember[]> {
  await cluster.stop();
  const members = twins([0, 1, 2].slice(0, size));
  for (const member of members) member.newestFormat = OLDER;
  await startAll(members);
  return members;
}

async function switchTo(format: number | undefined, member: MemoryMember): Promise<void> {
  await member.stop();
  member.newestFormat = format;
  await startAll([member]);
  await cluster.clock.advance(3000);
}

async function snapshotOf({ member }: MemoryMember): Promise<ByteSource> {
  const image = await member.backupSource().exportImage(new AbortController().signal);
  const chunks: Uint8Array[] = [];
  for await (const chunk of image.chunks) chunks.push(chunk.slice());
  await image.close();
  const all = Buffer.concat(chunks);
  return { name: 'snapshot', bytes: all.length, read: (from, n) => all.subarray(from, from + n) };
}

async function restored(positions: number[], snapshot: ByteSource): Promise<MemoryMember[]> {
  const members = twins(positions);
  for (const member of members) {
    const openBackend = () => Promise.resolve(member.backend);
    const ports = { fileSystem: member.disk, openBackend, segmentBytes: 64 * 1024 };
    await restoreOn(ports, snapshot, { config: member.config });
  }
  return members;
}

/** Starts a member that is left over from another founding, beside a majority of the current one. */
async function expectRefused(current: readonly MemoryMember[], odd: MemoryMember): Promise<void> {
  const leader = await cluster.leader(current);
  await leader.call(kvService.put, put('current', '1'));
  let failures = 0;
  await odd.start();
  for (const { member } of [...current, odd]) void member.failed.then(() => failures++);
  await cluster.clock.advance(10_000);
  expect(odd.member.view().leaderId).toBe(0n);
  expect(await readOwn(odd)).not.toContain('current=1');
  // Neither side has taken the other for a witness of a rolled-back disk, or has been told that it was removed.
  expect(failures).toBe(0);
  await leader.call(kvService.put, put('current', '2'));
  for (const [local, remote] of [
    [leader, odd],
    [odd, leader],
  ] as const) {
    expect(refusals()).toContainEqual(
      expect.objectContaining({
        'local-cluster-identity': identityOf(local),
        'remote-cluster-identity': identityOf(remote),
      }),
    );
  }
}

describe('a founding', () => {
  it.each([1, 3])('of %i has its identity when it serves, and keeps it', async (size) => {
    await open(size);
    await cluster.stop();
    const members = twins([0, 1, 2].slice(0, size));
    const [identity, ...others] = await startAll(members);
    expect(identity).toMatch(IDENTITY);
    expect(others).toEqual(others.map(() => identity));
    expect(identity).not.toBe(identityOf(at(0)));
    for (const member of members) await member.powerOff();
    // The store has it without a replay of the WAL, during which the member already meets its peers.
    const store = await MvccStore.open(at(0, members).backend.crash(0));
    expect(findIdentityRow(store).current).toBe(identity);
    expect(await startAll(members)).toEqual(members.map(() => identity));
    expect(await at(0, members).call(identityService.get, {})).toEqual({ identity });
  });

  it('refuses a member of an earlier founding with the same flags', async () => {
    await open(3);
    const leader = await cluster.leader();
    for (let n = 0; n < 20; n++) await leader.call(kvService.put, put('earlier', String(n)));
    await cluster.clock.advance(2000);
    await cluster.stop();
    const current = twins([0, 1]);
    await startAll(current);
    await expectRefused(current, at(2));
  });

  it('refuses a member of an earlier restore of the same file', async () => {
    await open(3);
    await cluster.clock.advance(2000);
    const snapshot = await snapshotOf(at(0));
    await cluster.stop();
    const first = await restored([0, 1, 2], snapshot);
    const [ofFirst] = await startAll(first);
    await cluster.clock.advance(2000);
    for (const member of first) await member.stop();
    const second = await restored([0, 1], snapshot);
    const [ofSecond] = await startAll(second);
    expect([ofFirst, ofSecond]).toEqual(Array(2).fill(expect.stringMatching(IDENTITY)));
    expect(new Set([identityOf(at(0)), ofFirst, ofSecond]).size).toBe(3);
    await expectRefused(second, at(2, first));
  });

  it.each(['/leases', '/leases/internal', '/members/promote/1', '/kv/integrity'])(
    'refuses %s to a peer with another identity',
    async (path) => {
      await open(1);
      const ask = async (identity: string) => {
        const headers = { [IDENTITY_HEADER]: identity };
        const question = { method: 'POST', path, headers, body: Uint8Array.of(0xff) };
        const reply = answerPeer(at(0).member.peerApi, question, new AbortController().signal);
        await cluster.clock.advance(100);
        return Buffer.from((await reply).body)
          .toString()
          .trim();
      };
      expect(await ask('0'.repeat(32))).toBe(IDENTITY_MISMATCH);
      expect(await ask(identityOf(at(0)) ?? '')).not.toBe(IDENTITY_MISMATCH);
      expect(await ask('none')).not.toBe(IDENTITY_MISMATCH);
    },
  );
});

describe('an existing cluster', () => {
  it('gets an identity when its last member is upgraded, and can go back', async () => {
    await open(3);
    const members = await foundOlder(3);
    for (const member of members) {
      expect(members.map(identityOf)).toEqual([undefined, undefined, undefined]);
      await switchTo(undefined, member);
    }
    const identity = identityOf(at(0, members));
    expect(identity).toMatch(IDENTITY);
    for (const format of [OLDER, undefined]) {
      for (const member of members) await switchTo(format, member);
      await (await cluster.leader(members)).call(kvService.put, put('k', 'v'));
    }
    expect(members.map(identityOf)).toEqual([identity, identity, identity]);
    const { commit } = at(0, members).member.raftStatus();
    await cluster.clock.advance(10_000);
    expect(at(0, members).member.raftStatus().commit).toBe(commit);
  });

  it('of one member has it before it serves', async () => {
    await open(1);
    const member = at(0, await foundOlder(1));
    await member.stop();
    member.newestFormat = undefined;
    expect(await startAll([member])).toEqual([expect.stringMatching(IDENTITY)]);
  });

  it('creates no second one while the only member that knows it is down', async () => {
    await open(3);
    await cluster.stop();
    const members = twins([0, 1, 2]);
    const [holder, unaware] = [at(0, members), members.slice(1)];
    // The older members are slow to publish, so the founding entry is that of the holder, and they skip it.
    for (const member of unaware) {
      member.newestFormat = OLDER;
      member.reconfigure({ advertiseClientUrls: [] });
    }
    await startAll(members);
    const identity = identityOf(holder);
    expect(identity).toMatch(IDENTITY);
    for (const member of unaware) {
      await member.stop();
      member.newestFormat = undefined;
    }
    await holder.stop();
    await startAll(unaware);
    await cluster.clock.advance(10_000);
    expect(unaware.map(identityOf)).toEqual([undefined, undefined]);
    await startAll([holder]);
    await cluster.clock.advance(4000);
    expect(members.map(identityOf)).toEqual([identity, identity, identity]);
  });
});

describe('--force-new-cluster', () => {
  it('gives each survivor a new identity, which a new member takes', async () => {
    await open(3);
    await cluster.clock.advance(2000);
    const before = identityOf(at(0));
    await cluster.stop();
    const identities = [before];
    for (const survivor of [at(1), at(0), at(0)]) {
      // The flag acts only after a start without it.
      survivor.reconfigure({ forceNewCluster: false });
      await survivor.start();
      await survivor.stop();
      survivor.reconfigure({ forceNewCluster: true });
      identities.push(...(await startAll([survivor])));
      await survivor.stop();
      await cluster.clock.advance(1000);
    }
    expect(identities).toEqual(Array(4).fill(expect.stringMatching(IDENTITY)));
    expect(new Set(identities).size).toBe(4);

    at(0).reconfigure({ forceNewCluster: false });
    await startAll([at(0)]);
    // The new member replays the whole log, with the identities from before the forced starts.
    const peerURLs = [MemoryCluster.peerUrl('d')];
    const request = MemberAddRequest.create({ peerURLs, isLearner: true });
    await at(0).call(clusterService.memberAdd, request);
    expect(await startAll([cluster.joiner('d', ['a'])])).toEqual([identities[3]]);

    // A member from before gets as far as the check of its removal, so that it can be told to exit.
    await at(2).start();
    await cluster.clock.advance(3000);
    expect(at(2).member.view().leaderId).toBe(0n);
    expect(refusals().map((line) => line['local-member-id'])).not.toContain(
      MemoryCluster.idOf(at(0)),
    );
  });
});

describe('one cluster with crashes, partitions, new members and mixed releases', () => {
  it.each(newSeeds(2, 5))('never splits: seed %i', async (seed) => {
    const random = seededRandom(seed);
    // With a short log, members catch up by snapshots. With a long one, a new member replays every entry.
    const log = seed % 2 === 0 ? { snapshotCatchupEntries: 4, snapshotCount: 8 } : {};
    await open(3, { ...log, strictReconfigCheck: false, maxLearners: 2 }, seed);
    const members = [...cluster.members];
    const release = (): number | undefined => (random(3) === 0 ? OLDER : undefined);
    await cluster.stop();
    for (const member of members) {
      member.newestFormat = release();
      wipe(member);
      await start(member);
    }
    const leader = () => members.find((m) => m.isOpen && m.member.raftStatus().role === 'leader');
    const ignored = (): undefined => undefined;

    const join = async (): Promise<void> => {
      const name = ['d', 'e'][members.length - 3];
      if (name === undefined || !members.every(({ isOpen }) => isOpen)) return;
      cluster.network.heal();
      await cluster.clock.advance(3000);
      const peerURLs = [MemoryCluster.peerUrl(name)];
      const request = MemberAddRequest.create({ peerURLs, isLearner: true });
      await (await cluster.leader(members)).call(clusterService.memberAdd, request);
      await cluster.clock.advance(200);
      const joiner = cluster.joiner(
        name,
        members.map(({ config }) => config.name),
      );
      joiner.newestFormat = release();
      members.push(joiner);
      await start(joiner);
    };

    for (let step = 0; step < 40; step++) {
      const member = at(random(members.length), members);
      const action = random(10);
      if (!member.isOpen) {
        member.newestFormat = release();
        await start(member);
      } else if (action < 3) await member.powerOff({ commitsKept: random(4) });
      else if (action === 3) await member.stop();
      else if (action === 4) cluster.network.isolate(MemoryCluster.idOf(member));
      else if (action < 7) cluster.network.heal();
      else if (action === 7) await join();
      else
        for (let n = 0; n < 10; n++)
          await leader()?.call(kvService.put, put('k', 'v')).catch(ignored);
      await cluster.clock.advance([0, 50, 1000, 2500][random(4)] ?? 0);
      const known = members.filter(({ isOpen }) => isOpen).flatMap((m) => identityOf(m) ?? []);
      expect(new Set(known).size).toBeLessThan(2);
    }

    cluster.network.heal();
    for (const member of members) {
      if (member.isOpen) await member.stop();
      member.newestFormat = undefined;
      await start(member);
    }
    await cluster.clock.advance(12_000);
    const identity = identityOf(at(0));
    expect(identity).toMatch(IDENTITY);
    expect(members.map(identityOf)).toEqual(members.map(() => identity));
    expect(refusals()).toEqual([]);
  });
});

/** Empties the disk of a stopped member. */
function wipe(member: MemoryMember): void {
  const remove = (directory: string): void => {
    for (const name of member.disk.list(directory)) {
      if (['snap', 'wal'].includes(name)) remove(`${directory}/${name}`);
      else member.disk.remove(`${directory}/${name}`);
    }
  };
  remove('/data/member');
  member.backend = new MemoryBackend();
}
