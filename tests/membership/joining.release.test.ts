/**
 * Members join a cluster whose log has been compacted. Goal: a new voter or learner receives the store and the
 * membership together in a snapshot, even if it is killed along the way. So does a member that was down while both
 * changed. Finally all members have the same hash and member list. Method: real processes.
 */
import { Cluster, eventually, READY, type Member } from '@kv/harness';
import { afterEach, describe, expect, it } from 'vitest';
import { PATIENCE, writeAndCompare } from './agreement.js';

const TEST_MS = 300_000;
/** These flags take snapshots often and retain few entries, so the log is compacted early. */
const SHORT_LOG = ['--snapshot-count=500', '--snapshot-catchup-entries=100'];
const PUTS = 4000;
const WRITERS = 50;
const RECEIVED = 'received and saved database snapshot';

let cluster: Cluster;
afterEach(async () => {
  await cluster.close();
});

async function putMany({ client }: Member, count = PUTS): Promise<void> {
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < count) await client.put(`k${next++ % 1000}`, 'v'.repeat(256));
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

/** Starts three members, of which the first is the leader, and compacts both the key history and the Raft log. */
async function openCompacted(
  ...more: readonly string[]
): Promise<readonly [Member, Member, Member]> {
  cluster = await Cluster.start({ args: [...SHORT_LOG, ...more] });
  const [a, b, c] = cluster.three;
  await cluster.lead(a);
  await putMany(a);
  await a.client.compact();
  await putMany(a, 1000);
  return [a, b, c];
}

/** Checks that all members report the same member list. */
async function expectSameMembers(): Promise<void> {
  const expected = cluster.members.map(({ name }) => name).toSorted();
  await eventually(async () => {
    const lists = await Promise.all(cluster.members.map(({ client }) => client.members()));
    for (const list of lists) {
      expect(list.map(({ name }) => name).toSorted()).toEqual(expected);
      expect(list).toEqual(lists[0]);
    }
  }, PATIENCE);
}

const gotSnapshot = ({ process }: Member): boolean =>
  process.lines.some(({ msg }) => msg === RECEIVED);

describe('a member that is added to a cluster whose log is cut', () => {
  it(
    'as a voter: gets store and membership by a snapshot, votes, and starts again with both',
    { timeout: TEST_MS },
    async () => {
      const [a, b, c] = await openCompacted();
      const d = await cluster.add({ through: a });
      expect(gotSnapshot(d)).toBe(true);
      await expectSameMembers();
      await writeAndCompare(cluster);
      await d.kill();
      await d.start();
      await expectSameMembers();
      // With c down, a quorum of three out of four needs the new member's vote.
      await c.kill();
      await b.client.put('with the vote of', 'd');
      await c.start();
      await writeAndCompare(cluster);
    },
  );

  it(
    'as a learner: gets both, serves what it may, and is promoted',
    { timeout: TEST_MS },
    async () => {
      const [a] = await openCompacted();
      const d = await cluster.add({ through: a, isLearner: true });
      expect(gotSnapshot(d)).toBe(true);
      const self = (await a.client.members()).find(({ name }) => name === d.name);
      expect(self).toMatchObject({ ID: d.id, isLearner: true });
      await expect(d.client.put('k', 'v')).rejects.toMatchObject({
        details: 'etcdserver: rpc not supported for learner',
      });
      await cluster.promote(d, a);
      await expectSameMembers();
      await writeAndCompare(cluster);
      await cluster.lead(d);
      await writeAndCompare(cluster);
    },
  );

  it('with kill -9 on its way, again and again', { timeout: TEST_MS }, async () => {
    const [a] = await openCompacted();
    const d = await cluster.admit({ through: a });
    // Kill the member at a later stage each time: before it has a log, and while it listens, receives, installs and
    // serves.
    for (const line of [
      'starting an etcd server',
      'joining a running cluster',
      'peer became active',
      RECEIVED,
      'applied snapshot',
    ]) {
      const process = d.launch();
      // If the member completed a stage before an earlier kill, that stage's log line does not appear again.
      await Promise.race([process.line(line), process.line(READY)]);
      await d.kill();
      await putMany(a, 700);
    }
    await d.start();
    await expectSameMembers();
    await writeAndCompare(cluster);
  });
});

describe('a member that was away', () => {
  it(
    'for longer than the log, while members came and went: it learns all of that at once',
    { timeout: TEST_MS },
    async () => {
      // The strict reconfiguration check would reject membership changes while a member is down.
      const [a, b, c] = await openCompacted('--strict-reconfig-check=false');
      await b.kill();
      await cluster.add({ through: a });
      await cluster.remove(c, a);
      await cluster.lead(a);
      await putMany(a);
      await a.client.compact();
      await putMany(a, 1000);
      await b.start();
      expect(gotSnapshot(b)).toBe(true);
      await expectSameMembers();
      await writeAndCompare(cluster);
      // After a restart, b must still know that c was removed.
      await b.kill();
      await b.start();
      await expectSameMembers();
    },
  );
});
