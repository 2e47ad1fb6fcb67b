/**
 * Tests features that older releases lack. Goal: a feature is used only when every member supports it, and a member
 * that is downgraded afterwards is excluded without damage. Method: complete in-memory members, some of which support
 * only the first data format, as older releases do.
 */
import type { LogFields, Logger } from '@kv/base';
import {
  clusterService,
  kvService,
  MemberAddRequest,
  maintenanceService,
  StatusRequest,
} from '@kv/proto';
import { afterEach, describe, expect, it } from 'vitest';
import { MemoryCluster, MemoryMember } from './testing/index.js';
import { pairs, put, range } from './testing/requests.js';

const INTERVAL_MS = 1000;
const on = { revisionTimesIntervalMs: INTERVAL_MS };

interface Line {
  readonly message: string;
  readonly fields: LogFields;
}

let lines: Line[] = [];
const logger: Logger = {
  enabled: () => false,
  log: (_, message, fields = {}) => {
    lines.push({ message, fields });
  },
};
const linesOf = (message: string): readonly Line[] =>
  lines.filter((line) => line.message === message);

let stop: () => Promise<void> = () => Promise.resolve();
afterEach(async () => {
  await stop();
  lines = [];
});

async function openCluster(size: number): Promise<MemoryCluster> {
  const cluster = await MemoryCluster.open(size, {}, 1, logger);
  stop = () => cluster.stop();
  return cluster;
}

const write = (member: MemoryMember, key: string) => member.call(kvService.put, put(key, 'v'));
const formatOf = ({ backend }: MemoryMember): number => backend.formats.current;
const isOn = (members: readonly MemoryMember[]): boolean => members.every((m) => formatOf(m) === 2);
const indexOf = async (member: MemoryMember): Promise<bigint> =>
  (await member.call(maintenanceService.status, StatusRequest.create())).raftAppliedIndex;

async function askRevision(member: MemoryMember, timeMs: number): Promise<unknown> {
  const asked = member.member.revisionAt(timeMs, new AbortController().signal);
  await member.clock.settle();
  return asked;
}

/** Restarts the member on the same disk as if it ran the previous release. `startNewest` undoes that. */
async function startOlder(member: MemoryMember): Promise<void> {
  member.newestFormat = 1;
  await member.restart();
}
async function startNewest(member: MemoryMember): Promise<void> {
  member.newestFormat = undefined;
  member.reconfigure(on);
  await member.restart();
}

describe('a member that is alone', () => {
  async function openAlone(): Promise<MemoryMember> {
    const member = await MemoryMember.open({ config: on, logger });
    stop = () => member.stop();
    return member;
  }

  it('records when its revisions were written, and answers by that', async () => {
    const member = await openAlone();
    const beforeMs = member.clock.wallMs();
    await write(member, 'a');
    await member.clock.advance(3 * INTERVAL_MS);
    const betweenMs = member.clock.wallMs();
    await member.clock.advance(1);
    await write(member, 'b');
    await write(member, 'c');
    await member.clock.advance(3 * INTERVAL_MS);

    expect(await askRevision(member, betweenMs)).toEqual({ type: 'known', revision: 2 });
    const nowMs = member.clock.wallMs();
    expect(await askRevision(member, nowMs)).toEqual({ type: 'known', revision: 4 });
    expect(await askRevision(member, nowMs + 1)).toEqual({ type: 'future' });
    expect(await askRevision(member, beforeMs - 1)).toEqual({ type: 'unknown' });
    await member.restart();
    await member.clock.advance(3 * INTERVAL_MS);
    expect(await askRevision(member, betweenMs)).toEqual({ type: 'known', revision: 2 });
  });

  it('adds nothing to the log while nobody writes, and one mark per interval while somebody does', async () => {
    const member = await openAlone();
    await write(member, 'a');
    await member.clock.advance(5 * INTERVAL_MS);
    const idle = await indexOf(member);
    await member.clock.advance(60 * INTERVAL_MS);
    expect(await indexOf(member)).toBe(idle);

    const writes = 100;
    for (let n = 0; n < writes; n++) {
      await write(member, 'b');
      await member.clock.advance(INTERVAL_MS / 10);
    }
    const marks = Number((await indexOf(member)) - idle) - writes;
    expect(marks).toBeGreaterThanOrEqual(8);
    expect(marks).toBeLessThanOrEqual(10);
  });

  it('says that nothing is recorded where only the data format is there', async () => {
    const member = await openAlone();
    await member.clock.advance(5 * INTERVAL_MS);
    expect(formatOf(member)).toBe(2);
    member.reconfigure({ revisionTimesIntervalMs: 0 });
    await member.restart();
    await write(member, 'a');
    await member.clock.advance(5 * INTERVAL_MS);
    expect(await askRevision(member, member.clock.wallMs())).toEqual({ type: 'off' });
  });

  it('keeps the first data format without the setting', async () => {
    const member = await MemoryMember.open({ logger });
    stop = () => member.stop();
    await write(member, 'a');
    await member.clock.advance(60 * INTERVAL_MS);
    expect(formatOf(member)).toBe(1);
    expect(await askRevision(member, member.clock.wallMs())).toEqual({ type: 'off' });
  });
});

describe('a cluster with a member of an older release', () => {
  /** Opens a cluster whose first member runs the older release and is not the leader. */
  async function openMixed(size: number): Promise<readonly [MemoryCluster, MemoryMember]> {
    const cluster = await openCluster(size);
    const [older, ...newest] = cluster.members;
    if (older === undefined) throw new Error('there are some');
    await startOlder(older);
    for (const member of newest) {
      await startNewest(member);
      await cluster.leader();
    }
    while ((await cluster.leader()) === older) await older.restart();
    return [cluster, older];
  }

  it('goes on without the feature, names the member once, and turns the feature on when it is replaced', async () => {
    const [cluster, older] = await openMixed(3);
    const leader = await cluster.leader();
    await write(leader, 'a');
    await cluster.clock.advance(60_000);
    expect(cluster.members.map(formatOf)).toEqual([1, 1, 1]);
    expect(await askRevision(leader, cluster.clock.wallMs())).toEqual({ type: 'waiting' });

    await startNewest(older);
    await cluster.until(() => isOn(cluster.members), 'the feature is on everywhere');
    await write(await cluster.leader(), 'b');
    await cluster.clock.advance(3 * INTERVAL_MS);
    for (const member of cluster.members) {
      const answer = await askRevision(member, cluster.clock.wallMs());
      expect(answer).toEqual({ type: 'known', revision: 3 });
    }
    const waiting = linesOf('a feature waits for members that do not know it');
    const named = `a (${MemoryCluster.idOf(older).toString(16)})`;
    expect(waiting.map(({ fields }) => fields['waits-for'])).toEqual([[named]]);
  });

  it('counts a member that is away by what it has said, and leaves it out if it comes back as an older release', async () => {
    const [cluster, older] = await openMixed(5);
    const leader = await cluster.leader();
    const [away] = cluster.members.filter((member) => member !== leader && member !== older);
    if (away === undefined) throw new Error('there are five');
    await away.stop();
    await startNewest(older);
    const others = cluster.others(away);
    await cluster.until(() => isOn(others), 'the feature is on without it');

    // While the member runs the older release, it receives neither log entries nor snapshots.
    const revision = (await write(leader, 'a')).header?.revision;
    away.newestFormat = 1;
    await away.start();
    await cluster.clock.advance(30_000);
    expect(formatOf(away)).toBe(1);
    expect(away.member.view().leaderId).toBe(0n);
    await startNewest(away);
    await cluster.until(() => isOn(cluster.members), 'it has the feature, too');
    const read = await away.call(kvService.range, range('a', '', { serializable: true }));
    expect(read.header?.revision).toBe(revision);
  });

  it('waits for a member that has said nothing yet', async () => {
    const cluster = await openCluster(3);
    await cluster.stop();
    const [silent, ...others] = cluster.members;
    if (silent === undefined) throw new Error('there are three');
    for (const member of others) {
      member.reconfigure(on);
      await member.start();
    }
    await cluster.leader();
    await cluster.clock.advance(60_000);
    expect(others.map(formatOf)).toEqual([1, 1]);
    await silent.start();
    await cluster.until(() => isOn(cluster.members), 'the feature is on');
  });
});

describe('an older release, once the feature is on', () => {
  async function openWithFeature(): Promise<MemoryCluster> {
    const cluster = await openCluster(3);
    for (const member of cluster.members) await startNewest(member);
    await cluster.until(() => isOn(cluster.members), 'the feature is on');
    return cluster;
  }

  it('is added with a word on the release to start, gets nothing, and its disk is good for a newer one', async () => {
    const cluster = await openWithFeature();
    const leader = await cluster.leader();
    await write(leader, 'a');
    // A membership change requires the members to have been connected for some time.
    await cluster.clock.advance(6000);
    await leader.call(
      clusterService.memberAdd,
      MemberAddRequest.create({ peerURLs: [MemoryCluster.peerUrl('d')], isLearner: true }),
    );
    const [added] = linesOf('added member').filter(({ fields }) => 'hint' in fields);
    expect(added?.fields['hint']).toBe(
      'start it with release 0.2.0 or newer: the cluster uses revision-times',
    );

    const joiner = cluster.joiner('d', ['a', 'b', 'c']);
    joiner.newestFormat = 1;
    await joiner.start();
    await cluster.clock.advance(30_000);
    expect(joiner.backend.scanRows('members', undefined, 10)).toEqual([]);
    await write(await cluster.leader(cluster.others(joiner)), 'b');

    await startNewest(joiner);
    await cluster.until(() => isOn([joiner]), 'it has caught up');
    const own = range('\0', '\0', { serializable: true });
    expect(pairs((await joiner.call(kvService.range, own)).kvs)).toEqual(['a=v', 'b=v']);
  });
});
