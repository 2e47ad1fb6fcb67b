/**
 * Goal: etcd's corruption checks pass in a mixed cluster that etcd has restored with a revision bump, which leaves an empty record in its
 * store. Method: with all checks on, one member is taken over and handed back, and each program sends a snapshot to the other.
 * Promise: migratable
 */
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { eventually, fieldOf, MixedCluster, type MixedMember } from './mixed-cluster.js';
import { hasRelease, programOf, REFERENCE_RELEASE } from './releases.js';

const flags = [
  '--strict-reconfig-check=false',
  '--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true',
  '--corrupt-check-time=500ms',
  '--compact-hash-check-time=730ms',
];
const etcd = { path: programOf(REFERENCE_RELEASE, 'etcd'), flags };
const ours = { path: undefined, flags };

async function restoreWithBump(member: MixedMember): Promise<void> {
  const { name, dataDir, peerUrl } = member;
  await member.ctl('snapshot', 'save', `${dataDir}.db`);
  await member.stop('SIGKILL');
  rmSync(dataDir, { recursive: true });
  await promisify(execFile)(programOf(REFERENCE_RELEASE, 'etcdutl'), [
    ...['snapshot', 'restore', `${dataDir}.db`, '--bump-revision=1000', '--mark-compacted'],
    ...[`--name=${name}`, `--data-dir=${dataDir}`, `--initial-cluster=${name}=${peerUrl}`],
    `--initial-advertise-peer-urls=${peerUrl}`,
  ]);
  await member.start();
}

it.skipIf(!hasRelease(REFERENCE_RELEASE))(
  'raises no alarm in a cluster that etcd has restored with a bump',
  { timeout: 300_000 },
  async () => {
    await using cluster = new MixedCluster(etcd, programOf(REFERENCE_RELEASE, 'etcdctl'));
    const a = await cluster.found('a');
    for (const key of ['first', 'second']) {
      await a.ctl('put', key, 'value');
      await restoreWithBump(a);
    }
    const b = await cluster.grow('b', a);
    await b.stop('SIGTERM');
    await b.start(ours);
    await cluster.expectAgreement();

    const writeAndCompact = async (leader: MixedMember, ...args: string[]): Promise<void> => {
      await cluster.lead(leader, a, b);
      const written = await leader.ctl(...args, '--write-out=fields');
      await cluster.expectAgreement();
      await leader.ctl('compaction', '--physical', fieldOf(written, 'Revision'));
      leader.process.lines.length = 0;
      await leader.process.line('finished peer corruption check');
      await leader.process.line('finished compaction hash check');
      // A member returns the hash of its compaction once that has finished.
      await eventually(() => cluster.expectAgreement());
      expect(await leader.ctl('alarm', 'list')).toBe('');
    };
    await writeAndCompact(a, 'put', 'third', 'value');
    const fromEtcd = await cluster.addLearner('c', a, ours);
    await cluster.promote(fromEtcd, a);
    // Without keys, the empty record alone is in etcd's keep set.
    await writeAndCompact(b, 'del', '', '--from-key');
    await cluster.grow('d', b);
    await b.ctl('put', 'fourth', 'value');
    await cluster.expectAgreement();

    await b.stop('SIGTERM');
    await b.exportInPlace();
    await b.start(etcd);
    await writeAndCompact(b, 'put', 'fifth', 'value');
  },
);
