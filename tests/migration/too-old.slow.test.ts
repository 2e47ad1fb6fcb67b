/**
 * Goal: this store never runs beside etcd 3.4, which would panic, and still takes over its data where no such member remains. Method:
 * the real program, which `ETCD_34` names or `.ci/prepare` has unpacked from Debian 12's package.
 */
import { hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { eventually, MixedCluster, type MixedMember, type Program } from './mixed-cluster.js';
import { hasRelease, programOf, REFERENCE_RELEASE } from './releases.js';

const path =
  process.env['ETCD_34'] ??
  fileURLToPath(new URL('../../.toolchain/etcd-3.4/usr/bin/etcd', import.meta.url));
const old: Program = {
  path,
  flags: ['--logger=zap', '--strict-reconfig-check=false'],
  readyMessage: 'published local member to cluster through raft',
};
const ours: Program = { path: undefined, flags: [] };
const etcdctl = programOf(REFERENCE_RELEASE, 'etcdctl');

function contentsOf(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .sort()
    .map((name) => join(folder, name))
    .map((file) =>
      statSync(file).isFile() ? `${file} ${hash('sha1', readFileSync(file))}` : file,
    );
}

async function expectRefusal(member: MixedMember, ...flags: readonly string[]): Promise<void> {
  const refused = member.launch({ path: undefined, flags });
  expect((await refused.exit).code).toBe(1);
  expect(refused.stderr).toMatch(/runs etcd 3\.4\.\d+: etcd before 3\.5 panics/);
  expect(refused.stderr).toContain('upgrade every member to etcd 3.5');
}

describe.skipIf(!existsSync(path) || !hasRelease(REFERENCE_RELEASE))('etcd 3.4', () => {
  it('is not taken over while another member runs, but is once all have stopped', async () => {
    await using cluster = new MixedCluster(old, etcdctl);
    const [a, b] = await cluster.foundThree();
    await eventually(async () => {
      expect(await a.clusterVersion()).toBe('3.4.0');
      const { findings } = await a.doctor();
      expect(findings.find(({ id }) => id === 'takeover-refused')?.check).toBe('versions');
    });
    await a.stop('SIGTERM');
    const before = contentsOf(a.dataDir);
    await expectRefusal(a);
    expect(contentsOf(a.dataDir)).toEqual(before);
    await a.start(old);
    await eventually(() => a.ctl('put', 'k', 'v'));

    await Promise.all(cluster.members.map((member) => member.stop('SIGKILL')));
    await Promise.all(cluster.members.map((member) => member.start(ours)));
    expect(cluster.members.map(({ process }) => process.stderr).join()).toContain(
      'do not start that etcd again',
    );
    expect(await eventually(() => b.ctl('get', 'k'))).toBe('k\nv');
  });

  it('is not joined in either way, but a lone member is taken over and then joined', async () => {
    await using cluster = new MixedCluster(old, etcdctl);
    const a = await cluster.found('a');
    await a.ctl('put', 'k', 'v');
    const b = await cluster.outsider('b');
    const joinFlag = `--join=${a.clientUrl}`;
    await expectRefusal(b, joinFlag);
    expect(await cluster.rowOf(b, a)).toBeUndefined();

    await a.ctl('member', 'add', 'b', '--learner', `--peer-urls=${b.peerUrl}`);
    const both = `--initial-cluster=a=${a.peerUrl},b=${b.peerUrl}`;
    await expectRefusal(b, both, '--initial-cluster-state=existing');
    await a.ctl('member', 'remove', /kvctl member remove (\w+)/.exec(b.process.stderr)?.[1] ?? '');

    await a.stop('SIGTERM');
    await a.start(ours);
    await b.start({ path: undefined, flags: [joinFlag, '--quota-backend-bytes=100000000'] });
    expect(b.process.stderr).toContain('quota of 100 MB is below that of the cluster');
    expect(await b.ctl('get', 'k')).toBe('k\nv');
  });
});
