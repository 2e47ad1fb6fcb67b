/**
 * Goal: a follower's hashes equal those of an etcd that was restored with a revision bump, which leaves an empty record in its store.
 * Method: one real member of etcd is restored twice, and is then followed through writes, compactions and a restart of the follower.
 * Promise: mirrored
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { kvService, RangeRequest } from '@kv/proto';
import { followService } from '@kv/proto/follow';
import { expect, it, onTestFinished } from 'vitest';
import { Site } from '../join/site.js';
import { hasRelease, programOf } from '../migration/releases.js';
import { Connection } from './connection.js';

const run = promisify(execFile);

async function followBumped(release: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'bumped-'));
  let stop = (): Promise<unknown> => Promise.resolve();
  onTestFinished(async () => {
    await stop();
    rmSync(folder, { recursive: true, force: true });
  });
  await using site = new Site();
  const { clientUrl, peerUrl } = await site.machine('source');
  using source = new Connection(clientUrl);
  const etcdctl = (...args: readonly string[]) =>
    run(programOf(release, 'etcdctl'), [
      `--endpoints=${clientUrl}`,
      '--dial-timeout=60s',
      '--command-timeout=60s',
      ...args,
    ]);
  const identity = (life: number): string[] => [
    '--name=source',
    `--data-dir=${join(folder, `${life}.etcd`)}`,
    `--initial-cluster=source=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  const newest = async (at: Connection): Promise<bigint> =>
    (await at.eventually(kvService.range, RangeRequest.create({ key: Buffer.from('x') }))).header
      ?.revision ?? 0n;
  const start = async (life: number): Promise<void> => {
    const urls = [
      `--listen-peer-urls=${peerUrl}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
    ];
    const child = spawn(programOf(release, 'etcd'), [...identity(life), ...urls], {
      stdio: 'ignore',
    });
    const exited = once(child, 'exit');
    stop = () => {
      child.kill('SIGKILL');
      return exited;
    };
    await newest(source);
  };

  await start(0);
  for (const life of [1, 2]) {
    const file = join(folder, `${life}.db`);
    await etcdctl('put', `before-${life}`, 'value');
    await etcdctl('snapshot', 'save', file);
    await stop();
    const bump = ['--bump-revision=1000', '--mark-compacted'];
    await run(programOf(release, 'etcdutl'), [
      'snapshot',
      'restore',
      file,
      ...identity(life),
      ...bump,
    ]);
    await start(life);
  }

  const machine = await site.machine('follower');
  using follower = new Connection(machine.clientUrl);
  const flags = [`--follow=${clientUrl}`, '--storage-engine=sqlite'];
  const expectEqualHashes = async (): Promise<void> => {
    const revision = await newest(source);
    const compared = await follower.eventually(followService.compare, {});
    expect(compared).toMatchObject({ revision, difference: undefined });
  };
  const process = site.start(machine, flags);
  await process.line('following the source');
  await etcdctl('put', 'after', 'value');
  await expectEqualHashes();

  // The empty record now lies between records that a compaction has kept.
  await etcdctl('compaction', '--physical', String(await newest(follower)));
  await etcdctl('put', 'later', 'value');
  await expectEqualHashes();

  // Without keys, the empty record alone is in etcd's keep set.
  await process.end();
  await etcdctl('del', '', '--from-key');
  await site.start(machine, flags).line('following the source');
  await expectEqualHashes();
}

for (const release of ['3.5.17', '3.6.5', '3.7.1']) {
  it.skipIf(!hasRelease(release))(
    `has the hashes of etcd ${release} after a restore with a bump`,
    { timeout: 600_000 },
    () => followBumped(release),
  );
}
