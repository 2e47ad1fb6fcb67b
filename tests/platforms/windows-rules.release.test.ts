/** Goal: running members move and delete files only as Windows allows. Method: real processes on which the harness imposes those rules. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  Cluster,
  eventually,
  imitating,
  KVUTL,
  Member,
  need,
  needs,
  REFUSED_BY_WINDOWS,
  succeed,
} from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { catchUp, followerOf, ok } from '../promotion/steps.js';
import { flipInLog, flipInStore } from '../repair/accidents.js';
import { awaitRepairFeature, Load, survive } from '../repair/loaded-cluster.js';

const env = imitating('win32');

/** The exit code also proves that the imitation was in force, because on Linux the member would die of the signal. */
async function expectCleanStop(member: Member): Promise<void> {
  expect(await member.stop('SIGINT')).toEqual({ code: 0, signal: null });
  const lines = member.processes.flatMap(({ stderr }) => stderr.split('\n'));
  expect(lines.filter((line) => line.includes(REFUSED_BY_WINDOWS))).toEqual([]);
}

describe("under Windows' rules", { ...needs(need.linux()), timeout: 400_000 }, () => {
  it('a member repairs its store and its log, and installs a snapshot', async () => {
    await using cluster = await Cluster.start({
      env,
      args: ['--autopilot', '--snapshot-count=1000', '--snapshot-catchup-entries=10'],
    });
    for (const member of cluster.members) await awaitRepairFeature(member);
    const load = await Load.start(cluster, 2000);
    await expect.poll(() => load.acknowledged).toBeGreaterThan(2300);
    // The writes end first. A member that falls behind gets a snapshot, which could replace the damage before anything has found it.
    await load.expectNothingLost();
    await survive(cluster, cluster.member(2), flipInStore);
    await load.expectNothingLost();
    load.resume();
    await survive(cluster, cluster.member(2), flipInLog);
    await load.expectNothingLost();
    for (const member of cluster.members) await expectCleanStop(member);
  });

  it('a follower replaces its store, and is promoted', async () => {
    await using source = await Member.start({ name: 'source' });
    await using follower = await Member.create({ ...followerOf(source), env });
    mkdirSync(join(follower.dataDir, 'member'), { recursive: true });
    await follower.start();
    await catchUp(follower);
    await follower.kill();
    // The compaction removes changes that the follower lacks, so it needs a new snapshot.
    for (const value of ['a', 'b', 'c']) await source.client.put('key', value);
    await source.kvctl('compact', '4');
    await follower.start();
    await expect.poll(() => follower.client.get('key')).toBe('c');
    await source.kill();
    await ok(follower, 'promote', '--source-lost', '--yes');
    await follower.client.put('key', 'promoted');
    await expectCleanStop(follower);
  });

  it("a member is founded from a continuous backup, and takes over etcd's directory", async () => {
    await using first = await Member.create({ env });
    const backup = first.path('backup');
    await first.start(`--backup-dir=${backup}`, '--backup-interval=1s');
    await first.client.put('key', 'value');
    await eventually(async () => {
      expect(await succeed(KVUTL, ['snapshot', 'dump', backup], { env })).toContain('value');
    });
    await first.kvctl('defrag');
    await first.kvctl('snapshot', 'save', first.path('snapshot'));
    await expectCleanStop(first);

    await using founded = await Member.create({
      env,
      credentials: { user: { name: 'root', password: 'r' } },
    });
    writeFileSync(founded.path('password'), 'r');
    await founded.start(
      `--initial-restore-from=${backup}`,
      `--initial-root-password-file=${founded.path('password')}`,
    );
    expect(await founded.client.get('key')).toBe('value');
    await expectCleanStop(founded);

    const exported = first.path('exported');
    await succeed(KVUTL, ['export', '--data-dir', first.dataDir, '--output', exported], { env });
    first.dataDir = exported;
    await first.start();
    await first.process.line('imported the data directory of a member of etcd');
    expect(await eventually(() => first.client.get('key'))).toBe('value');
    await expectCleanStop(first);
  });
});
