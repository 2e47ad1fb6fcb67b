/**
 * Tests the v2 data that etcd 3.5 leaves in a data directory. Goal: v2 keys are never lost silently, and etcd 3.7.1
 * never finds a v2 entry in an export. Method: the real programs write and read the directories. The logs are too short
 * for a snapshot, unless a test asks for one.
 */
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { eventually, MixedCluster, ROOT_PASSWORD, type Program } from './mixed-cluster.js';
import { hasRelease, kvutl, programOf, REFERENCE_RELEASE } from './releases.js';

const RELEASE = '3.5.17';
const ours: Program = { path: undefined, flags: [] };

function clusterWith(...flags: readonly string[]): MixedCluster {
  const first = { path: programOf(RELEASE, 'etcd'), flags: ['--election-timeout=500', ...flags] };
  return new MixedCluster(first, programOf(REFERENCE_RELEASE, 'etcdctl'));
}

describe.skipIf(!hasRelease(RELEASE)).concurrent(`a member of etcd ${RELEASE}`, () => {
  it('goes on to etcd 3.7.1 right after its takeover, and a long password works throughout', async () => {
    await using cluster = clusterWith('--bcrypt-cost=4');
    const member = await cluster.found('a');
    const password = 'x'.repeat(72);
    const commands = ['put k v', `user add root:${ROOT_PASSWORD}`, `user add long:${password}`];
    const grants = ['user grant-role root root', 'user grant-role long root', 'auth enable'];
    for (const command of [...commands, ...grants]) await member.ctl(...command.split(' '));
    const read = (): Promise<string> => member.ctl(`--user=long:${password}more`, 'get', 'k');
    expect(await read()).toBe('k\nv');
    await member.stop('SIGTERM');
    await member.start(ours);
    expect(await read()).toBe('k\nv');
    await member.stop('SIGKILL');
    await member.exportInPlace();
    await member.start({ path: programOf(REFERENCE_RELEASE, 'etcd'), flags: [] });
    expect(await read()).toBe('k\nv');
  });

  it('is not exported while another member of 3.5 remains', async () => {
    await using cluster = clusterWith();
    const member = await cluster.grow('b', await cluster.found('a'));
    await member.stop('SIGTERM');
    await member.start(ours);
    await member.stop('SIGTERM');
    const output = `--output=${join(member.dataDir, '..', 'back')}`;
    const args = [kvutl, 'export', `--data-dir=${member.dataDir}`, output];
    await expect(promisify(execFile)(process.execPath, args)).rejects.toThrow(
      'the cluster version is 3.5, and etcd 3.7 panics beside members of that release',
    );
  });

  it.each([
    ['log', [], 'PUT /1/old in its log'],
    ['snapshot', ['--snapshot-count=1'], '1 in its snapshot'],
  ])(
    'with a v2 key in its %s is taken over only if the key may be dropped',
    async (_, flags, found) => {
      await using cluster = clusterWith('--enable-v2', ...flags);
      const member = await cluster.found('a');
      const body = new URLSearchParams({ value: '1' });
      const answer = await fetch(`${member.clientUrl}/v2/keys/old`, { method: 'PUT', body });
      expect(answer.status).toBe(201);
      for (const value of ['1', '2', '3']) await member.ctl('put', 'k', value);
      await member.stop('SIGTERM');

      const refused = member.launch(ours);
      expect((await refused.exit).code).toBe(1);
      expect(refused.stderr).toContain(`keys of etcd's v2 API (${found})`);
      expect(readdirSync(member.dataDir)).toEqual(['member']);
      await member.start({ path: undefined, flags: ['--v2-deprecation=write-only-drop-data'] });
      expect(await eventually(() => member.ctl('get', 'k'))).toBe('k\n3');
    },
  );
});
