/**
 * Tests turning features off and on. Goal: a disabled feature stays off whatever the flags say, and disabling counts as
 * complete only when no Raft log holds the feature's entries. Method: whole members in memory, whose disks and logs are
 * read directly.
 */
import type { Logger } from '@kv/base';
import { MemoryBackend } from '@kv/mvcc/testing';
import {
  AuthenticateRequest,
  authService,
  AuthUserAddRequest,
  clusterService,
  kvService,
  MemberAddRequest,
} from '@kv/proto';
import { FeatureStatus_State as State, featuresService } from '@kv/proto/features';
import { afterEach, describe, expect, it } from 'vitest';
import type { AuditRecord } from './ports/audit.js';
import { noPeers } from './ports/peer-transport.js';
import { featuresOfEtcd, featuresUpTo } from './requests/features.js';
import { findExportObstacle } from './startup/export-obstacle.js';
import { Replay } from './startup/replay.js';
import { MemoryCluster, MemoryMember, type MemoryMemberOptions } from './testing/index.js';
import { ownEntriesInMemory, ownEntriesOnDisk, recoveredFrom } from './testing/own-entries.js';
import { put } from './testing/requests.js';

const on = { revisionTimesIntervalMs: 100 };
const TIMES = { name: 'revision-times' };
const IGNORED = 'a flag is ignored because its feature is disabled';
/**
 * Enough time for all members, if they are running, to remove a disabled feature's entries from their logs and to
 * record that they have.
 */
const PURGE_MS = 2000;

let messages: string[] = [];
const logger: Logger = {
  enabled: () => false,
  log: (_, message) => {
    messages.push(message);
  },
};

let stop: () => Promise<void> = () => Promise.resolve();
afterEach(async () => {
  await stop();
  messages = [];
});

/** Writes a key, and waits until the leader would have recorded the time of that revision, if revision times are on. */
async function write(member: MemoryMember): Promise<void> {
  await member.call(kvService.put, put('k', 'v'));
  await member.clock.advance(1500);
}

async function openAlone(options: MemoryMemberOptions = {}): Promise<MemoryMember> {
  const member = await MemoryMember.open({ config: on, logger, ...options });
  stop = () => member.stop();
  await write(member);
  return member;
}

async function openCluster(
  config = on,
): Promise<readonly [MemoryCluster, MemoryMember, MemoryMember]> {
  const cluster = await MemoryCluster.open(3, config, 1, logger);
  stop = () => cluster.stop();
  const leader = await cluster.leader();
  await write(leader);
  const [follower] = cluster.others(leader);
  if (follower === undefined) throw new Error('there are three');
  return [cluster, leader, follower];
}

async function list(member: MemoryMember): Promise<{ state: unknown; waitsFor: string[] }> {
  const call = member.begin(featuresService.list, new Uint8Array(0));
  // A request to a member that is down ends only when it times out.
  await member.clock.settle();
  if (call.response === undefined) await member.clock.advance(1100);
  if (call.response === undefined) throw new Error('there is no response');
  const { features, waitsFor } = featuresService.list.response.decode(call.response);
  return { state: features.find(({ name }) => name === TIMES.name)?.state, waitsFor };
}

async function disable(member: MemoryMember): Promise<void> {
  await member.call(featuresService.disable, TIMES);
  await member.clock.advance(PURGE_MS);
}

async function askRevision(member: MemoryMember, timeMs = member.clock.wallMs()): Promise<unknown> {
  const asked = member.member.revisionAt(timeMs, new AbortController().signal);
  await member.clock.settle();
  return asked;
}

/**
 * Returns the reason why `kvutl export` would refuse the member's data directory if the member were killed now, or
 * undefined if there is none.
 */
const obstacleOf = ({ backend, disk }: MemoryMember): string | undefined =>
  findExportObstacle(backend.crash(backend.unsyncedCommits), recoveredFrom(disk).entries);

function expectPurged(member: MemoryMember): void {
  expect(ownEntriesOnDisk(member.disk)).toEqual([]);
  expect(ownEntriesInMemory(member.member)).toEqual([]);
  expect(obstacleOf(member)).toBeUndefined();
}

describe('disabling a feature', () => {
  it('deletes its data, removes its entries from all logs, and overrides the flag', async () => {
    const [cluster, leader, follower] = await openCluster();
    expect(await list(leader)).toEqual({ state: State.ENABLED, waitsFor: [] });
    expect(obstacleOf(follower)).toContain('`kvctl feature disable revision-times`');

    await follower.call(featuresService.disable, TIMES);
    expect((await list(leader)).state).toBe(State.DISABLING);
    await follower.stop();
    expect(obstacleOf(follower)).toContain('disabling revision-times is not complete');
    await follower.start();
    await cluster.clock.advance(PURGE_MS);
    expect(await list(follower)).toEqual({ state: State.DISABLED, waitsFor: [] });
    expect(messages.filter((message) => message === IGNORED)).toHaveLength(4);

    for (const member of cluster.members) {
      await member.powerOff({ disk: 'none', commitsKept: 0 });
      expect(obstacleOf(member)).toBeUndefined();
      await member.start();
    }
    await write(await cluster.leader());
    expect(messages.filter((message) => message === IGNORED)).toHaveLength(7);
    for (const member of cluster.members) {
      expectPurged(member);
      expect(member.backend.formats.scanTimes(-1, 1)).toEqual([]);
      expect(await askRevision(member)).toEqual({ type: 'off' });
    }
  });

  it('names a member that is down, and completes when it is back', async () => {
    const [cluster, leader, follower] = await openCluster();
    await follower.stop();
    await disable(leader);
    await cluster.clock.advance(10_000);
    expect(await list(leader)).toEqual({
      state: State.DISABLING,
      waitsFor: [expect.stringMatching(`^member ${follower.config.name} .* does not respond`)],
    });
    // The leader has purged its own log, but the log of the stopped member still holds entries that etcd cannot apply.
    expect(ownEntriesOnDisk(leader.disk)).toEqual([]);
    expect(obstacleOf(leader)).toContain('is not complete');

    await follower.start();
    await cluster.clock.advance(2 * PURGE_MS);
    for (const member of cluster.members) expectPurged(member);
    await follower.stop();
    expect(await list(leader)).toEqual({ state: State.DISABLED, waitsFor: [] });
  });

  it('holds on a member that joins later', async () => {
    const [cluster, leader] = await openCluster();
    await disable(leader);
    await cluster.clock.advance(6000);
    const request = { peerURLs: [MemoryCluster.peerUrl('d')], isLearner: true };
    await leader.call(clusterService.memberAdd, MemberAddRequest.create(request));
    const joiner = cluster.joiner('d', ['a', 'b', 'c']);
    await joiner.start();
    await cluster.until(() => joiner.backend.formats.current === 4, 'it has a snapshot');
    await cluster.clock.advance(PURGE_MS);
    expectPurged(joiner);
  });

  it('is refused while a member runs release 0.2.0, and changes nothing', async () => {
    const [cluster, , older] = await openCluster();
    older.newestFormat = 3;
    await older.restart();
    const leader = await cluster.leader();
    await expect(leader.call(featuresService.disable, TIMES)).rejects.toThrow(
      new RegExp(`release 0.3.0 or newer.*: ${older.config.name} \\(`),
    );
    expect(cluster.members.map(({ backend }) => backend.formats.current)).toEqual([2, 2, 2]);
  });

  it('is refused while a member is down that may have been exported', async () => {
    const [, leader, follower] = await openCluster({ revisionTimesIntervalMs: 0 });
    await follower.stop();
    await expect(leader.call(featuresService.disable, TIMES)).rejects.toThrow(
      'could come back as etcd',
    );
    expect(leader.backend.formats.current).toBe(1);
  });

  it('accepts etcd as a peer once the log is cut, and never again release 0.2.0', async () => {
    let required: readonly string[] = [];
    const requireFeatures = (names: readonly string[]): void => {
      required = names;
    };
    const accepts = (known: readonly string[]): boolean =>
      required.every((name) => known.includes(name));
    const member = await openAlone({ peers: () => ({ ...noPeers, requireFeatures }) });
    expect([accepts(featuresOfEtcd), accepts(featuresUpTo(3))]).toEqual([false, true]);
    await member.call(featuresService.disable, TIMES);
    expect([accepts(featuresOfEtcd), accepts(featuresUpTo(3))]).toEqual([false, false]);
    await member.clock.advance(PURGE_MS);
    expect([accepts(featuresOfEtcd), accepts(featuresUpTo(3))]).toEqual([true, false]);

    // Without its snapshot file the member replays the old entries, so it has to discard them from its log again.
    await member.stop();
    const snapDir = '/data/member/snap';
    for (const name of member.disk.list(snapDir)) {
      if (name.endsWith('.snap')) member.disk.remove(`${snapDir}/${name}`);
    }
    await member.start();
    expect(accepts(featuresOfEtcd)).toBe(false);
    await member.clock.advance(PURGE_MS);
    expect(accepts(featuresOfEtcd)).toBe(true);
    expectPurged(member);
  });

  it('discards entries again that are back in the WAL, but that the start had no memory for', async () => {
    const member = await openAlone({
      memory: () => ({ of: 'process', usedBytes: 80, limitBytes: 100 }),
    });
    await member.call(featuresService.disable, TIMES);
    await member.clock.advance(PURGE_MS);
    for (let n = 0; n < 3; n++) await member.call(kvService.put, put('k', 'v'.repeat(1_000_000)));
    await member.stop();
    for (const name of member.disk.list('/data/member/snap')) {
      if (name.endsWith('.snap')) member.disk.remove(`/data/member/snap/${name}`);
    }
    await member.start();
    await member.clock.advance(PURGE_MS);
    expectPurged(member);
  });

  it.each([0, 1, 2, 3, 4].map((step) => 250 * step))(
    'completes after a power loss %i ms later',
    async (ms) => {
      const member = await openAlone();
      await member.call(featuresService.disable, TIMES);
      await member.clock.advance(ms);
      await member.crash({ disk: 'none', commitsKept: 0 });
      await member.clock.advance(PURGE_MS);
      expect(await list(member)).toEqual({ state: State.DISABLED, waitsFor: [] });
      expectPurged(member);
    },
  );

  it('keeps the log until the continuous backup has it, and that log replays', async () => {
    const member = await openAlone();
    const source = member.member.backupSource();
    source.keepFrom(0);
    await disable(member);
    await write(member);
    await member.clock.advance(35_000);
    expect((await list(member)).waitsFor).toEqual([expect.stringContaining('continuous backup')]);

    const { index, revision } = source.position();
    await using replay = await Replay.open(new MemoryBackend());
    replay.apply(source.entries(1, index, Infinity) ?? []);
    expect(replay.store.revision).toBe(revision);
    expect(replay.store.revisionTimes.revisionAt(Infinity)).toBeUndefined();

    source.keepFrom(index);
    await member.clock.advance(PURGE_MS);
    expectPurged(member);
  });
});

describe('enabling a feature', () => {
  it('lets the flag turn it on again, without the times from before', async () => {
    const member = await openAlone();
    const beforeMs = member.clock.wallMs();
    await disable(member);
    await write(member);
    await member.call(featuresService.enable, TIMES);
    await write(member);
    await member.clock.advance(PURGE_MS);
    await member.restart();
    expect(await list(member)).toEqual({ state: State.ENABLED, waitsFor: [] });
    expect(await askRevision(member)).toEqual({ type: 'known', revision: 4 });
    expect(await askRevision(member, beforeMs)).toEqual({ type: 'unknown' });
    expect(obstacleOf(member)).toContain('the cluster uses revision-times');
  });

  it('leaves it unused without the flag, and the member can be exported', async () => {
    const member = await openAlone({ config: {} });
    await disable(member);
    await member.call(featuresService.enable, TIMES);
    await member.stop();
    expect(obstacleOf(member)).toContain('a change of features is not complete');
    await member.start();
    await member.clock.advance(PURGE_MS);
    expect(await list(member)).toEqual({ state: State.UNUSED, waitsFor: [] });
    expectPurged(member);
  });
});

describe('requests that change nothing', () => {
  it('log no entry, so the store keeps the format of release 0.2.0', async () => {
    const member = await openAlone();
    const { index } = member.member.backupSource().position();
    await list(member);
    await member.call(featuresService.enable, TIMES);
    await expect(member.call(featuresService.disable, { name: 'times' })).rejects.toThrow(
      'there is no feature "times" that can be switched; there is revision-times',
    );
    await expect(member.call(featuresService.disable, { name: 'users-and-roles' })).rejects.toThrow(
      'etcd has users and roles too',
    );
    await expect(member.callBytes(featuresService.disable, Uint8Array.of(0x0a, 9))).rejects.toThrow(
      'error unmarshalling request',
    );
    expect(member.member.backupSource().position().index).toBe(index);
    expect(member.backend.formats.current).toBe(2);
  });
});

describe('with authentication', () => {
  async function addUsers(member: MemoryMember): Promise<void> {
    for (const name of ['root', 'guest']) {
      await member.call(authService.userAdd, AuthUserAddRequest.create({ name, password: name }));
    }
    await member.call(authService.userGrantRole, { user: 'root', role: 'root' });
    await member.call(authService.authEnable, {});
  }

  async function logIn(member: MemoryMember, name: string): Promise<Record<string, string>> {
    const request = AuthenticateRequest.create({ name, password: name });
    return { token: (await member.call(authService.authenticate, request)).token };
  }

  it('only root switches features, any user lists them, and switches are audited', async () => {
    const records: AuditRecord[] = [];
    const member = await openAlone({ audit: { record: (record) => records.push(record) } });
    await addUsers(member);
    expect(obstacleOf(member)).toContain('the cluster uses revision-times');
    const [root, guest] = [await logIn(member, 'root'), await logIn(member, 'guest')];
    records.length = 0;

    await expect(member.call(featuresService.list, {})).rejects.toThrow('user name is empty');
    const { features } = await member.call(featuresService.list, {}, guest);
    expect(features).toContainEqual({
      name: 'users-and-roles',
      state: State.ENABLED,
      inEtcd: true,
    });
    for (const method of [featuresService.disable, featuresService.enable]) {
      await expect(member.call(method, TIMES, guest)).rejects.toThrow('permission denied');
    }
    await member.call(featuresService.disable, TIMES, root);
    await member.clock.advance(PURGE_MS);
    expectPurged(member);
    const denied = 'etcdserver: permission denied';
    expect(records.slice(1).map(({ method, names, outcome }) => [method, names, outcome])).toEqual([
      ['kv.admin.v1.Features/Disable', [TIMES.name], denied],
      ['kv.admin.v1.Features/Enable', [TIMES.name], denied],
      ['kv.admin.v1.Features/Disable', [TIMES.name], 'ok'],
    ]);
    expect(records.at(-1)?.user).toBe('root');
  });

  it('users alone do not prevent an export', async () => {
    const member = await openAlone({ config: {} });
    await addUsers(member);
    expect(member.backend.formats.current).toBe(3);
    expectPurged(member);
  });
});
