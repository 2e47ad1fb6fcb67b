/**
 * Goal: a cluster accepts every kind of membership change while it serves, under a leader of either kind, and a removed
 * member cannot return. Method: real daemons, both ours alone and mixed with etcd (in `$REF`). Finally all members must
 * have the same hash.
 * Promise: reconfigurable
 */
import {
  Cluster,
  DAEMON,
  etcdPath,
  freePort,
  initialClusterArgs,
  need,
  needs,
  type Member,
} from '@kv/harness';
import { afterEach, describe, expect, it } from 'vitest';
import { writeAndCompare } from './agreement.js';

const TEST_MS = 300_000;

let cluster: Cluster;
afterEach(async () => {
  await cluster.close();
});

const first = (): Member => cluster.member(0);

describe('a cluster of ours', () => {
  it(
    'a learner comes, is promoted, moves, is removed, and is replaced',
    { timeout: TEST_MS },
    async () => {
      cluster = await Cluster.start();
      await first().client.put('k', 'v');
      const added = await cluster.add({ through: first(), isLearner: true });
      const names = (await first().client.members()).map(({ name }) => name).toSorted();
      expect(names).toEqual(['a', 'b', 'c', 'd']);
      await cluster.promote(added, first());
      expect(await added.client.get('k')).toBe('v');
      await writeAndCompare(cluster);

      // Move the member: first update its peer URL, then restart it at the new address.
      const moved = `http://127.0.0.1:${await freePort()}`;
      await first().client.updateMember(added.id, moved);
      await added.kill();
      await added.start(`--listen-peer-urls=${moved}`);
      await writeAndCompare(cluster);

      await cluster.remove(added, first());
      expect(await added.process.exit).toEqual({ code: 0, signal: null });
      await added.process.line('data-dir used by this member must be removed');
      const again = added.launch(...initialClusterArgs(cluster.members, 'new'));
      expect(await again.exit).toEqual({ code: 0, signal: null });
      const line = await again.line('server error');
      expect(line['error']).toContain('the member has been permanently removed from the cluster');

      await cluster.add({ through: first() });
      await writeAndCompare(cluster);
    },
  );

  it(
    'a founder whose disk is gone is not let in again; replaced by remove and add, it is',
    { timeout: TEST_MS },
    async () => {
      cluster = await Cluster.start();
      const lost = cluster.member(2);
      await lost.kill();
      lost.dataDir = cluster.path('new disk');
      const again = lost.launch();
      expect((await again.exit).code).toBe(1);
      const line = await again.line('discovery failed');
      expect(line['error']).toBe(`member ${lost.id.toString(16)} has already been bootstrapped`);
      await cluster.remove(lost, first());
      await cluster.add({ through: first() });
      await writeAndCompare(cluster);
    },
  );

  it(
    '--force-new-cluster: one of three goes on alone, and takes new members',
    { timeout: TEST_MS },
    async () => {
      cluster = await Cluster.start();
      await writeAndCompare(cluster);
      const { revision } = await first().client.hash();
      const survivor = first();
      for (const member of cluster.members) await member.kill();
      await survivor.start('--force-new-cluster');
      const evicted = cluster.three[1].launch();
      await evicted.exit;
      expect(evicted.lines.at(-1)?.['hint']).toContain('the only copy of acknowledged writes');
      cluster.members = [survivor];
      expect((await survivor.client.members()).map(({ ID }) => ID)).toEqual([survivor.id]);
      expect((await survivor.client.hash()).revision).toBe(revision + 1_000_000_000n);
      await survivor.kill();
      await survivor.start();
      await cluster.add({ through: survivor });
      await writeAndCompare(cluster);
    },
  );

  it('one that nobody has added does not start, and says why', { timeout: TEST_MS }, async () => {
    cluster = await Cluster.start({ members: 1 });
    const stranger = await cluster.prepare();
    const uninvited = stranger.launch(...initialClusterArgs([first(), stranger], 'existing'));
    expect((await uninvited.exit).code).toBe(1);
    expect((await uninvited.line('discovery failed'))['error']).toMatch(
      /^error validating peerURLs \{ClusterID:.*\}: member count is unequal$/,
    );
    const lost = stranger.launch(...initialClusterArgs([stranger], 'existing'));
    expect((await lost.exit).code).toBe(1);
    expect((await lost.line('discovery failed'))['error']).toBe(
      'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
    );
  });
});

describe('a cluster with members of both kinds', needs(need.etcd()), () => {
  it.each([
    ['two of etcd, one of ours joins', etcdPath(), DAEMON],
    ['two of ours, one of etcd joins', DAEMON, etcdPath()],
  ])('%s', { timeout: TEST_MS }, async (_, founding, joining) => {
    cluster = await Cluster.start({ members: 2, program: founding });
    await first().client.put('k', 'v');
    const joined = await cluster.add({ program: joining, through: first(), isLearner: true });
    await cluster.promote(joined, first());
    expect(await joined.client.get('k')).toBe('v');
    await writeAndCompare(cluster);

    // Change the membership under our leader, and again under etcd's.
    for (const leader of [joined, first()]) {
      await cluster.lead(leader);
      const fourth = await cluster.add({ program: founding, through: joined });
      await writeAndCompare(cluster);
      await cluster.remove(fourth, first());
      expect((await fourth.process.exit).code).toBe(0);
    }
    // Remove a member while it is the leader.
    await cluster.lead(joined);
    await cluster.remove(joined, first());
    expect((await joined.process.exit).code).toBe(0);
    await writeAndCompare(cluster);
  });
});
