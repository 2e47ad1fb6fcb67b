/**
 * Tests the v2 data that etcd 3.5 leaves in a data directory. Goal: v2 keys are never lost silently, and etcd 3.7.1
 * never finds a v2 entry in an export. Method: the real programs write and read the directories. The logs are too short
 * for a snapshot, unless a test asks for one.
 */
import { readdirSync } from 'node:fs';
import { Cluster, DAEMON, etcdPath, eventually, KVUTL, need, needs, succeed } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { etcdctl, grow, ROOT_USER } from './etcdctl.js';
import { exportInPlace, startAs } from './steps.js';

const RELEASE = '3.5.17';

function clusterWith(...flags: readonly string[]): Promise<Cluster> {
  const args = ['--election-timeout=500', ...flags];
  return Cluster.start({ members: 1, program: etcdPath('etcd', RELEASE), args });
}

describe.concurrent(`a member of etcd ${RELEASE}`, needs(need.etcd(), need.etcd(RELEASE)), () => {
  it('goes on to etcd 3.7.1 right after its takeover, and a long password works throughout', async () => {
    await using cluster = await clusterWith('--bcrypt-cost=4');
    const member = cluster.member(0);
    const password = 'x'.repeat(72);
    const commands = [
      'put k v',
      `user add root:${ROOT_USER.password}`,
      `user add long:${password}`,
    ];
    const grants = ['user grant-role root root', 'user grant-role long root', 'auth enable'];
    for (const command of [...commands, ...grants]) await etcdctl(member, ...command.split(' '));
    const read = (): Promise<string> => etcdctl(member, `--user=long:${password}more`, 'get', 'k');
    expect(await read()).toBe('k\nv');
    await member.stop();
    await startAs(member, DAEMON, []);
    expect(await read()).toBe('k\nv');
    await member.kill();
    await exportInPlace(member);
    await startAs(member, etcdPath());
    expect(await read()).toBe('k\nv');
  });

  it('is not exported while another member of 3.5 remains', async () => {
    await using cluster = await clusterWith();
    const member = await grow(cluster, 'b', cluster.member(0));
    await member.stop();
    await startAs(member, DAEMON, []);
    await member.stop();
    const output = `--output=${cluster.path('back')}`;
    const args = ['export', `--data-dir=${member.dataDir}`, output];
    await expect(succeed(KVUTL, args)).rejects.toThrow(
      'the cluster version is 3.5, and etcd 3.7 panics beside members of that release',
    );
  });

  it.each([
    ['log', [], 'PUT /1/old in its log'],
    ['snapshot', ['--snapshot-count=1'], '1 in its snapshot'],
  ])(
    'with a v2 key in its %s is taken over only if the key may be dropped',
    async (_, flags, found) => {
      await using cluster = await clusterWith('--enable-v2', ...flags);
      const member = cluster.member(0);
      const body = new URLSearchParams({ value: '1' });
      const answer = await fetch(`${member.clientUrl}/v2/keys/old`, { method: 'PUT', body });
      expect(answer.status).toBe(201);
      for (const value of ['1', '2', '3']) await etcdctl(member, 'put', 'k', value);
      await member.stop();

      member.program = DAEMON;
      member.args = [];
      const refused = member.launch();
      expect((await refused.exit).code).toBe(1);
      expect(refused.stderr).toContain(`keys of etcd's v2 API (${found})`);
      expect(readdirSync(member.dataDir)).toEqual(['member']);
      await member.start('--v2-deprecation=write-only-drop-data');
      expect(await eventually(() => etcdctl(member, 'get', 'k'))).toBe('k\n3');
    },
  );
});
