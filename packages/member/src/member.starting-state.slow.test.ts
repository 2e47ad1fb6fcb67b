/**
 * Tests members whose stores started from different data, such as different backups. Goal: they never apply the same
 * log, only a member that a majority contradicts exits, and the fingerprint of the starting data follows that data
 * wherever it goes. Method: whole members in memory, restored from snapshots of another member.
 * Promise: unforked
 */
import { hexOf, utf8, type LogFields, type Logger } from '@kv/base';
import { MvccStore } from '@kv/mvcc';
import { findFingerprint } from '@kv/mvcc/internal';
import { MemoryBackend } from '@kv/mvcc/testing';
import {
  clusterService,
  CompactionRequest,
  kvService,
  LeaseGrantRequest,
  leaseService,
  MemberAddRequest,
  MemberRemoveRequest,
} from '@kv/proto';
import { toIndex, toTerm } from '@kv/raft';
import { readDatabase, type ByteSource } from '@kv/snapshot';
import { saveSnapshotFile, Wal } from '@kv/wal';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { MemberId } from './ports/ids.js';
import { memberToJson } from './ports/member-record.js';
import type { PeerTransport } from './ports/peer-transport.js';
import { StartingState } from './replication/starting-state.js';
import { dataDirOf } from './startup/data-dir.js';
import { encodeIdentity, foundingOf } from './startup/founding.js';
import { confStateOf, confStateToJson } from './state/conf-state.js';
import { lookUpMember } from './testing/ask-member.js';
import { MemoryCluster, MemoryMember, seededRandom } from './testing/index.js';
import { pairs, put, range } from './testing/requests.js';

const MISMATCH = 'refused a peer that started from another state';
/** Several election timeouts, and longer than a member remembers the fingerprint of a peer's starting state. */
const LONG_MS = 10_000;

/**
 * Snapshots of one member, in the order in which they were taken. `leased` differs from `newer` only by one granted
 * lease.
 */
let older: ByteSource;
let newer: ByteSource;
let leased: ByteSource;

beforeAll(async () => {
  const source = await MemoryMember.open();
  await source.call(kvService.put, put('k', 'older'));
  older = await snapshotOf(source);
  await source.call(kvService.put, put('k', 'newer'));
  newer = await snapshotOf(source);
  await source.call(leaseService.leaseGrant, LeaseGrantRequest.create({ ID: 7n, TTL: 3600n }));
  leased = await snapshotOf(source);
  await source.stop();
});

async function snapshotOf({ member }: MemoryMember): Promise<ByteSource> {
  const image = await member.backupSource().exportImage(new AbortController().signal);
  const chunks: Uint8Array[] = [];
  for await (const chunk of image.chunks) chunks.push(chunk.slice());
  await image.close();
  const all = Buffer.concat(chunks);
  return { name: 'snapshot', bytes: all.length, read: (at, n) => all.subarray(at, at + n) };
}

let cluster: MemoryCluster;
let lines: (LogFields & { readonly message: string })[];
let errors: Map<MemoryMember, Error>;
let started: MemoryMember[];
const logger: Logger = {
  enabled: () => true,
  log: (_level, message, fields) => lines.push({ ...fields, message }),
};

beforeEach(async () => {
  lines = [];
  errors = new Map();
  started = [];
  // This cluster provides the clock, the network and the configurations. Its own members stand for the cluster before
  // the restore.
  const shortLog = { snapshotCatchupEntries: 10, snapshotCount: 20 };
  cluster = await MemoryCluster.open(3, shortLog, 1, logger);
  await cluster.stop();
});
afterEach(async () => {
  for (const member of started) if (member.isOpen) await member.stop();
  await cluster.stop();
});

function former(position: number): MemoryMember {
  const member = cluster.members[position];
  if (member === undefined) throw new Error('there are three members');
  return member;
}

/** Returns a member with an empty disk and the configuration of the initial member at this position. */
function founder(position: number, wrap = (peers: PeerTransport) => peers): MemoryMember {
  return MemoryMember.unopened({
    config: former(position).config,
    seed: position + 1,
    clock: cluster.clock,
    logger,
    peers: (process) => wrap(cluster.network.transport(process)),
  });
}

/**
 * Restores the member from a snapshot as `restoreMember` does, but on an in-memory disk. With `isStartingState` false,
 * no fingerprint is recorded, as in a restore by etcd or an older release.
 */
async function restore(
  member: MemoryMember,
  snapshot: ByteSource,
  isStartingState = true,
): Promise<MemoryMember> {
  const founding = foundingOf(member.config);
  const { founders, entries, hardState } = founding;
  const meta = { index: hardState.commit, term: hardState.term, confState: confStateOf(founders) };
  await readDatabase(snapshot, member.backend, {
    buckets: { members: founders.map((m) => [utf8(hexOf(m.id)), utf8(memberToJson(m))]) },
    confState: utf8(confStateToJson(meta.confState)),
    consistentIndex: meta.index,
    term: meta.term,
    isStartingState,
  });
  const fileSystem = member.disk;
  const { memberDir, snapDir, walDir } = dataDirOf(member.config.dataDir, '');
  for (const directory of [memberDir, snapDir, walDir]) fileSystem.makeDirectory(directory);
  const wal = await Wal.create(walDir, encodeIdentity(founding), {
    fileSystem,
    segmentBytes: 64 * 1024,
  });
  wal.append({ entries, hardState });
  await wal.sync();
  await saveSnapshotFile(snapDir, { meta, data: new Uint8Array(0) }, fileSystem);
  await wal.saveSnapshot(meta);
  await wal.close();
  return member;
}

async function start(member: MemoryMember): Promise<MemoryMember> {
  await member.start();
  started.push(member);
  void member.member.failed.then((error) => errors.set(member, error));
  return member;
}

const startFrom = async (position: number, snapshot: ByteSource): Promise<MemoryMember> =>
  start(await restore(founder(position), snapshot));

/** Stops the member, and opens its store. */
async function storeOf(member: MemoryMember): Promise<MvccStore> {
  if (member.isOpen) await member.stop();
  return MvccStore.open(member.backend.crash(member.backend.unsyncedCommits));
}

const fingerprintOf = async (member: MemoryMember): Promise<string | undefined> =>
  findFingerprint(await storeOf(member));

const readOwn = async (member: MemoryMember) =>
  pairs((await member.call(kvService.range, range('\0', '\0', { serializable: true }))).kvs);

async function writeMany(leader: MemoryMember, count: number): Promise<void> {
  for (let n = 0; n < count; n++) await leader.call(kvService.put, put(`n${n % 5}`, String(n)));
}

async function expectExit(odd: MemoryMember, message: RegExp): Promise<void> {
  await cluster.until(() => errors.has(odd), 'the odd member exits');
  expect(errors.get(odd)).toMatchObject({ code: 'damaged_data' });
  expect(errors.get(odd)?.message).toMatch(message);
  await odd.stop();
  await cluster.clock.advance(LONG_MS);
  expect([...errors.keys()]).toEqual([odd]);
}

describe('a member that differs from the majority', () => {
  it.each([
    ['an older snapshot', () => older, /it was restored at revision 2 .*majority \(.*revision 3/],
    ['a snapshot with one more lease', () => leased, /revision 3 .*revision 3 .*member remove/],
  ])('exits without applying an entry, if restored from %s', async (_, snapshot, message) => {
    const leader = await cluster.leader([await startFrom(0, newer), await startFrom(1, newer)]);
    await writeMany(leader, 3);
    const odd = await startFrom(2, snapshot());
    await expectExit(odd, message);
    expect((await storeOf(odd)).consistentIndex.index).toBe(3);
    await writeMany(leader, 1);
  });

  it('exits if it was founded empty with the same flags', async () => {
    await startFrom(0, newer);
    await startFrom(1, newer);
    await expectExit(await start(founder(2)), /it began with an empty store, but the majority/);
  });

  it('exits if it comes back with the data of the cluster before the restore', async () => {
    const restored = [await startFrom(0, newer), await startFrom(1, newer)];
    const leader = await cluster.leader(restored);
    const { term } = leader.member.raftStatus();
    await expectExit(await start(former(2)), /it began with an empty store/);
    expect(leader.member.raftStatus().term).toBe(term);
    expect(await readOwn(leader)).toEqual(['k=newer']);
  });

  it('diverges if fingerprints are not compared, which is why they are', async () => {
    const silent = (peers: PeerTransport): PeerTransport => ({
      ...peers,
      start: (local, receiver) => {
        peers.start(
          { ...local, fingerprint: () => undefined },
          { ...receiver, admits: () => true },
        );
      },
    });
    const first = await startFrom(0, newer);
    const odd = await start(await restore(founder(1, silent), older));
    await writeMany(await cluster.leader([first, odd]), 1);
    await cluster.clock.advance(1000);
    expect(await readOwn(odd)).toHaveLength(2);
    expect(await readOwn(odd)).not.toEqual(await readOwn(first));
  });
});

describe('without a majority for another fingerprint', () => {
  it('two members that differ elect no leader, log it once and keep running, until the third decides', async () => {
    const first = await startFrom(0, newer);
    const second = await startFrom(1, older);
    await cluster.clock.advance(LONG_MS);
    expect(errors.size).toBe(0);
    for (const { member } of [first, second]) expect(member.view().leaderId).toBe(0n);
    expect(lines.filter(({ message }) => message === MISMATCH)).toHaveLength(2);
    const third = await startFrom(2, older);
    await expectExit(first, /it was restored at revision 3/);
    await cluster.leader([second, third]);
  });

  it('three members that all differ keep running', async () => {
    for (const [position, snapshot] of [older, newer, leased].entries()) {
      await startFrom(position, snapshot);
    }
    await cluster.clock.advance(LONG_MS);
    expect(errors.size).toBe(0);
    expect(started.map(({ member }) => member.view().leaderId)).toEqual([0n, 0n, 0n]);
  });

  it('a peer that was stopped a while ago does not count', async () => {
    await startFrom(0, newer);
    await (await startFrom(1, older)).stop();
    await cluster.clock.advance(LONG_MS);
    await startFrom(2, older);
    await cluster.clock.advance(LONG_MS);
    expect(errors.size).toBe(0);
  });

  it('a member without a fingerprint is accepted', async () => {
    const unknown = await start(await restore(founder(0), newer, false));
    await writeMany(await cluster.leader([unknown, await startFrom(1, newer)]), 1);
    await cluster.clock.advance(1000);
    expect(await readOwn(unknown)).toHaveLength(2);
    expect(await fingerprintOf(unknown)).toBeUndefined();
  });
});

describe('the fingerprint', () => {
  it('reaches a member that is added to a restored cluster', async () => {
    const members = [await startFrom(0, newer), await startFrom(1, newer)];
    members.push(await startFrom(2, newer));
    const leader = await cluster.leader(members);
    await cluster.clock.advance(LONG_MS);
    const peerURLs = [MemoryCluster.peerUrl('d')];
    await leader.call(clusterService.memberAdd, MemberAddRequest.create({ peerURLs }));
    const listed = await lookUpMember(leader.member, '/members');
    const joiner = MemoryMember.unopened({
      config: cluster.joiner('d', ['a', 'b', 'c']).config,
      clock: cluster.clock,
      peers: (process) => cluster.network.transport(process),
      bootstrap: {
        get: (url) =>
          url.endsWith('/members')
            ? Promise.resolve(listed)
            : lookUpMember(leader.member, '/version'),
        resolve: (host) => Promise.resolve(host),
      },
    });
    let isReady = false;
    void (await start(joiner)).member.ready.then(() => (isReady = true));
    await cluster.until(() => isReady, 'the new member serves');
    expect(await fingerprintOf(joiner)).toMatch(/^3-3-[0-9a-f]{32}$/);
    expect(await fingerprintOf(joiner)).toBe(await fingerprintOf(leader));
  });

  it('is replaced with the store when a snapshot arrives, even by none', async () => {
    const away = await startFrom(0, older);
    await away.stop();
    const others = [founder(1), founder(2)];
    for (const other of others) await start(await restore(other, newer, false));
    const leader = await cluster.leader(others);
    await writeMany(leader, 100);
    await start(away);
    await cluster.until(() => lines.some((l) => l.message === 'applied snapshot'), 'a snapshot');
    await cluster.clock.advance(1000);
    expect(await readOwn(away)).toEqual(await readOwn(leader));
    // The member has dropped its old fingerprint, so it now accepts a peer that was restored from the `newer` snapshot.
    for (const other of others) await other.stop();
    await startFrom(1, newer);
    await cluster.clock.advance(LONG_MS);
    expect(lines.filter(({ message }) => message === MISMATCH)).toEqual([]);
    expect(await fingerprintOf(away)).toBeUndefined();
  });

  it.each([1, 2, 3, 4, 5])(
    'survives power cuts, compactions and snapshots (seed %i)',
    async (seed) => {
      const random = seededRandom(seed);
      // With an even seed the members are restored from a snapshot. With an odd seed they found an empty cluster, and
      // record their fingerprint when they apply the first entry.
      const members = [0, 1, 2].map((position) => founder(position));
      if (seed % 2 === 0) for (const member of members) await restore(member, newer);
      const expected = seed % 2 === 0 ? await fingerprintOf(members[0] ?? former(0)) : '0-1-empty';
      expect(expected).toBeDefined();
      for (const member of members) await start(member);
      for (let round = 0; round < 4; round++) {
        const victim = members[random(3)] ?? former(0);
        await victim.powerOff({ disk: 'sectors', commitsKept: random(3) });
        const leader = await cluster.leader(members.filter((member) => member !== victim));
        await writeMany(leader, random(60));
        const { header } = await leader.call(kvService.put, put('k', 'v'));
        const revision = header?.revision ?? 0n;
        await leader.call(kvService.compact, CompactionRequest.create({ revision }));
        await start(victim);
        await cluster.clock.advance(2000);
      }
      for (const member of members) expect(await fingerprintOf(member)).toBe(expected);
      expect(lines.filter(({ message }) => message === MISMATCH)).toEqual([]);
      expect(errors.size).toBe(0);
    },
  );
});

it('a member is not told that it was removed by the cluster before the restore', async () => {
  const [first, second] = [await start(former(0)), await start(former(1))];
  const third = await start(former(2));
  const ID = MemoryCluster.idOf(third);
  await third.stop();
  const leader = await cluster.leader([first, second]);
  await cluster.clock.advance(LONG_MS);
  await leader.call(clusterService.memberRemove, MemberRemoveRequest.create({ ID }));
  await expectExit(await startFrom(2, newer), /but the majority .* began with an empty store/);
});

it('a blank member commits to the state of the first leader that sends one, and reconnects to other peers', async () => {
  const [leader, other] = [1n, 2n] as [MemberId, MemberId];
  const stale: MemberId[] = [];
  const state = new StartingState({
    self: 3n as MemberId,
    store: await MvccStore.open(new MemoryBackend()),
    hasEntries: false,
    members: () => [],
    clock: cluster.clock,
    logger,
    reconnect: (isStale) => stale.push(...[leader, other].filter(isStale)),
  });
  expect([state.admits(leader, '3-9-a'), state.admits(other, '3-9-b')]).toEqual([true, true]);
  const meta = { index: toIndex(9), term: toTerm(2), confState: confStateOf([]) };
  const snapshot = { meta, data: new Uint8Array(0) };
  state.receiving({ type: 'MsgSnap', from: leader, to: 3n as MemberId, term: meta.term, snapshot });
  expect(stale).toEqual([other]);
  expect([state.admits(leader, '3-9-a'), state.admits(other, '3-9-b')]).toEqual([true, false]);
});
