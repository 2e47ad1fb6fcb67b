/**
 * Goal: the revisions that a forced start skips reach every later member and the backup, and no client keeps a stale cache. Method: real
 * daemons beside etcd, the previous release and kube-apiserver.
 */
import { Cluster, etcdPath, eventually, KVUTL, need, needs, releasePath, run } from '@kv/harness';
import { KubeApiServer, needApiServer, storeAccessOf } from '@kv/harness/kubernetes';
import { expect, it } from 'vitest';
import { PATIENCE, writeAndCompare } from './agreement.js';

const BUMP = 1_000_000_000n;
const SETTINGS = { timeout: 600_000 };

it(
  'gives the skip to later members of etcd and of the previous release, whichever release leads',
  { ...SETTINGS, ...needs(need.etcd(), need.release()) },
  async () => {
    await using cluster = await Cluster.start();
    await writeAndCompare(cluster);
    const [survivor] = cluster.three;
    const { revision } = await survivor.client.hash();
    await Promise.all(cluster.members.map((member) => member.kill()));
    await survivor.start('--force-new-cluster');
    cluster.members = [survivor];
    await cluster.add({ through: survivor, program: releasePath() });
    await writeAndCompare(cluster);

    // The previous release knows nothing of the skip, so only the cut of the WAL keeps it from sending the old entries.
    await survivor.stop();
    survivor.program = releasePath();
    await survivor.start();
    await cluster.lead(survivor);
    const etcd = await cluster.add({ through: survivor, program: etcdPath() });
    await writeAndCompare(cluster);
    expect((await etcd.client.hash()).revision).toBeGreaterThan(revision + BUMP);
  },
);

it(
  'begins a history that restores, and passes it when an older disk is forced',
  SETTINGS,
  async () => {
    await using cluster = await Cluster.create();
    const backup = cluster.path('backup');
    for (const member of cluster.members)
      member.args = [`--backup-dir=${backup}`, '--backup-interval=1s'];
    await cluster.start();
    const [a, b] = cluster.three;
    const restoredRevision = async (): Promise<bigint> => {
      const folder = cluster.path(`restored-${process.hrtime.bigint()}`);
      const restore = ['snapshot', 'restore', backup, `--data-dir=${folder}`, '--bump-revision=0'];
      const { stderr } = await run(KVUTL, restore);
      return BigInt(/restored snapshot.*"revision": ?"?(\d+)/.exec(stderr)?.[1] ?? -1);
    };
    await writeAndCompare(cluster);
    const { revision } = await a.client.hash();
    await eventually(async () => {
      expect(await restoredRevision()).toBe(revision);
    }, PATIENCE);
    await Promise.all(cluster.members.map((member) => member.kill()));

    await a.start('--force-new-cluster');
    await a.client.put('after', 'the skip');
    await eventually(async () => {
      expect(await restoredRevision()).toBe(revision + BUMP + 1n);
    }, PATIENCE);
    await a.kill();

    await b.start('--force-new-cluster');
    expect((await b.client.hash()).revision).toBe(revision + 2n * BUMP);
  },
);

it(
  'makes a running API server drop what the survivor lacks',
  { ...SETTINGS, ...needs(needApiServer()) },
  async () => {
    await using cluster = await Cluster.start();
    await using api = await KubeApiServer.start(cluster.path(), {
      store: storeAccessOf(cluster, 'kubernetes'),
    });
    const path = '/api/v1/namespaces/default/configmaps';
    const create = (name: string) =>
      eventually(() => api.call(path, { method: 'POST', body: { metadata: { name } } }), PATIENCE);
    // With this resource version, the API server responds from its watch cache.
    const cached = async (): Promise<readonly string[]> => {
      const { items } = JSON.parse(await api.call(`${path}?resourceVersion=0`)) as {
        items: { metadata: { name: string } }[];
      };
      return items.map(({ metadata }) => metadata.name).toSorted();
    };
    const expectCached = (...names: string[]) =>
      eventually(
        async () => {
          expect(await cached()).toEqual(names);
        },
        { ...PATIENCE, timeoutMs: 120_000 },
      );

    await create('kept');
    await cluster.expectAgreement(PATIENCE);
    const [survivor, ...lost] = cluster.three;
    await survivor.stop();
    await create('lost');
    await expectCached('kept', 'lost');
    await Promise.all(lost.map((member) => member.kill()));
    await survivor.start('--force-new-cluster');
    await expectCached('kept');
    await create('new');
    await expectCached('kept', 'new');
  },
);
