/**
 * Goal: etcd's corruption checks pass in a mixed cluster that etcd has restored with a revision bump, which leaves an empty record in its
 * store. Method: with all checks on, one member is taken over and handed back, and each program sends a snapshot to the other.
 * Promise: migratable
 */
import {
  Cluster,
  DAEMON,
  etcdPath,
  eventually,
  need,
  needs,
  succeed,
  type Member,
} from '@kv/harness';
import { expect, it } from 'vitest';
import { addLearner, etcdctl, expectSameState, fieldOf, grow, promote } from './etcdctl.js';
import { exportInPlace, startAs } from './steps.js';

const flags = [
  '--strict-reconfig-check=false',
  '--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true',
  '--corrupt-check-time=500ms',
  '--compact-hash-check-time=730ms',
];

async function restoreWithBump(member: Member): Promise<void> {
  const { dataDir } = member;
  await etcdctl(member, 'snapshot', 'save', `${dataDir}.db`);
  await member.kill();
  member.deleteData();
  await succeed(etcdPath('etcdutl'), [
    ...['snapshot', 'restore', `${dataDir}.db`, '--bump-revision=1000', '--mark-compacted'],
    ...member.identityArgs,
  ]);
  await member.start();
}

it(
  'raises no alarm in a cluster that etcd has restored with a bump',
  { ...needs(need.etcd()), timeout: 300_000 },
  async () => {
    await using cluster = await Cluster.start({ members: 1, program: etcdPath(), args: flags });
    const a = cluster.member(0);
    for (const key of ['first', 'second']) {
      await etcdctl(a, 'put', key, 'value');
      await restoreWithBump(a);
    }
    const b = await grow(cluster, 'b', a);
    await b.stop();
    await startAs(b, DAEMON);
    await expectSameState(cluster);

    const writeAndCompact = async (leader: Member, ...args: string[]): Promise<void> => {
      await cluster.lead(leader);
      const written = await etcdctl(leader, ...args, '--write-out=fields');
      await expectSameState(cluster);
      await etcdctl(leader, 'compaction', '--physical', fieldOf(written, 'Revision'));
      leader.process.lines.length = 0;
      await leader.process.line('finished peer corruption check');
      await leader.process.line('finished compaction hash check');
      // A member returns the hash of its compaction once that has finished.
      await eventually(() => expectSameState(cluster));
      expect(await etcdctl(leader, 'alarm', 'list')).toBe('');
    };
    await writeAndCompact(a, 'put', 'third', 'value');
    const fromEtcd = await addLearner(cluster, a, { program: DAEMON });
    await promote(fromEtcd, a);
    // Without keys, the empty record alone is in etcd's keep set.
    await writeAndCompact(b, 'del', '', '--from-key');
    await grow(cluster, 'd', b);
    await etcdctl(b, 'put', 'fourth', 'value');
    await expectSameState(cluster);

    await b.stop();
    await exportInPlace(b);
    await startAs(b, etcdPath());
    await writeAndCompact(b, 'put', 'fifth', 'value');
  },
);
