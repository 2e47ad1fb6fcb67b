/**
 * Goal: a follower's hashes equal those of an etcd that was restored with a revision bump, which leaves an empty record in its store.
 * Method: one real member of etcd is restored twice, and is then followed through writes, compactions and a restart of the follower.
 * Promise: mirrored
 */
import { etcdPath, Member, need, needs, succeed } from '@kv/harness';
import { kvService, RangeRequest } from '@kv/proto';
import { followService } from '@kv/proto/follow';
import { expect, it } from 'vitest';
import { Connection } from './connection.js';

async function followBumped(release: string): Promise<void> {
  await using origin = await Member.start({ name: 'source', program: etcdPath('etcd', release) });
  using source = new Connection(origin.clientUrl);
  const etcdctl = (...args: readonly string[]) =>
    succeed(etcdPath('etcdctl', release), [...origin.ctlArgs, ...args]);
  const newest = async (at: Connection): Promise<bigint> =>
    (await at.eventually(kvService.range, RangeRequest.create({ key: Buffer.from('x') }))).header
      ?.revision ?? 0n;

  for (const life of [1, 2]) {
    const file = origin.path(`${life}.db`);
    await etcdctl('put', `before-${life}`, 'value');
    await etcdctl('snapshot', 'save', file);
    await origin.kill();
    origin.deleteData();
    const bump = ['--bump-revision=1000', '--mark-compacted'];
    await succeed(etcdPath('etcdutl', release), [
      'snapshot',
      'restore',
      file,
      ...origin.identityArgs,
      ...bump,
    ]);
    await origin.start();
  }

  await using machine = await Member.create({ name: 'follower', clusterArgs: [] });
  using follower = new Connection(machine.clientUrl);
  const flags = [`--follow=${origin.clientUrl}`, '--storage-engine=sqlite'];
  const expectEqualHashes = async (): Promise<void> => {
    const revision = await newest(source);
    const compared = await follower.eventually(followService.compare, {});
    expect(compared).toMatchObject({ revision, difference: undefined });
  };
  const process = machine.launch(...flags);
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
  await machine.launch(...flags).line('following the source');
  await expectEqualHashes();
}

for (const release of ['3.5.17', '3.6.5', '3.7.1']) {
  it(
    `has the hashes of etcd ${release} after a restore with a bump`,
    { ...needs(need.etcd(release)), timeout: 600_000 },
    () => followBumped(release),
  );
}
