/**
 * Goal: two Kubernetes clusters share one store as the guide for tenants says, and one that fills its quota neither gets stuck nor disturbs
 * the other. Method: a whole control plane with a fake node and a second kube-apiserver, each with a user of its own, on three members.
 * Promise: limited
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { needs, type Cluster } from '@kv/harness';
import {
  checkAgreement,
  ControlPlane,
  deploy,
  KubeApiServer,
  needControlPlane,
  PATIENT_FLAGS,
  startProductionCluster,
  storeAccessOf,
  untilConverged,
  type StoreAccess,
} from '@kv/harness/kubernetes';
import { expect, it } from 'vitest';

const REFUSAL = /prefix quota exceeded: \\?"\/blue\/\\?" is limited to \d+ bytes/;

function kvctl(cluster: Cluster, ...args: readonly string[]): Promise<string> {
  return cluster.kvctl('--dial-timeout=60s', '--command-timeout=60s', ...args);
}

async function addTenant(
  cluster: Cluster,
  name: string,
): Promise<{ store: StoreAccess; apiServerFlags: string[] }> {
  await kvctl(cluster, 'role', 'add', name);
  await kvctl(cluster, 'role', 'grant-permission', name, 'readwrite', '--prefix', `/${name}/`);
  await kvctl(cluster, 'user', 'add', name, '--no-password');
  await kvctl(cluster, 'user', 'grant-role', name, name);
  await kvctl(cluster, 'quota', 'set', `/${name}/`, '--bytes=100MB', '--bytes-per-second=2MB');
  return {
    store: storeAccessOf(cluster, name),
    apiServerFlags: [`--etcd-prefix=/${name}`, '--etcd-compaction-interval=0'],
  };
}

/** Returns the bytes that the quota has counted, after comparing them with the keys at the same revision. */
async function checkedUse(cluster: Cluster, prefix: string): Promise<number> {
  const { header, quotas } = JSON.parse(
    await kvctl(cluster, 'quota', 'list', prefix, '-w=json'),
  ) as {
    header: { revision: number };
    quotas: { usedBytes: number; usedKeys: number }[];
  };
  const { kvs } = JSON.parse(
    await kvctl(cluster, 'get', '--prefix', prefix, `--rev=${header.revision}`, '-w=json'),
  ) as { kvs: { key: string; value: string }[] };
  const usedBytes = kvs.reduce(
    (sum, { key, value }) => sum + atob(key).length + atob(value).length,
    0,
  );
  expect(quotas).toMatchObject([{ usedBytes, usedKeys: kvs.length }]);
  return usedBytes;
}

function createConfigMap(api: KubeApiServer, namespace: string, bytes: number) {
  const body = { metadata: { generateName: 'map-' }, data: { text: 'x'.repeat(bytes) } };
  return api.send(`/api/v1/namespaces/${namespace}/configmaps`, { method: 'POST', body });
}

it(
  'a tenant at its quota gets a clear error, deletes a pod and a namespace, and recovers, while the other sees no error',
  { ...needs(needControlPlane()), timeout: 30 * 60_000 },
  async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = stack.use(await startProductionCluster({ memberFlags: PATIENT_FLAGS }));
    const greenFolder = cluster.path('green');
    mkdirSync(greenFolder);
    const green = stack.use(
      await KubeApiServer.start(greenFolder, await addTenant(cluster, 'green')),
    );
    const blue = stack.use(
      await ControlPlane.start({ ...(await addTenant(cluster, 'blue')), nodes: 1 }),
    );
    await deploy(blue, { namespace: 'shop', pods: 1, deployments: 1, version: 1 });
    await deploy(blue, { namespace: 'junk', pods: 1, deployments: 1, version: 1 });
    const [pod] = await untilConverged(blue, 'shop');
    const podPath = `/api/v1/namespaces/shop/pods/${pod?.metadata.name ?? ''}`;

    const neighbour = { isDone: false, responses: [] as string[] };
    const working = (async () => {
      while (!neighbour.isDone) {
        const { status, text } = await createConfigMap(green, 'default', 1000);
        neighbour.responses.push(status === 201 ? 'created' : text);
        await pause(200);
      }
    })();
    stack.defer(() => {
      neighbour.isDone = true;
      return working;
    });

    // Smaller and smaller objects fill the quota, until not even an empty one fits.
    const limit = (await checkedUse(cluster, '/blue/')) + 500_000;
    await kvctl(cluster, 'quota', 'set', '/blue/', `--bytes=${limit}`);
    for (const bytes of [100_000, 10_000, 1000, 0]) {
      let response = await createConfigMap(blue.api, 'junk', bytes);
      while (response.status === 201) response = await createConfigMap(blue.api, 'junk', bytes);
      expect([response.status, response.text]).toEqual([500, expect.stringMatching(REFUSAL)]);
    }
    const refused = await blue.api.kubectl(
      'create',
      'configmap',
      'more',
      `--from-literal=a=${'x'.repeat(20_000)}`,
    );
    expect(refused.stderr).toMatch(REFUSAL);
    expect(await kvctl(cluster, 'alarm', 'list')).toBe('');

    // With the limit just below the use, the larger object that a graceful deletion writes can fit only into the margin.
    const lowered = (await checkedUse(cluster, '/blue/')) - 30_000;
    await kvctl(cluster, 'quota', 'set', '/blue/', `--bytes=${lowered}`);
    const isGone = async (path: string): Promise<boolean> =>
      (await blue.api.send(path)).status === 404;
    expect(await blue.api.call(podPath, { method: 'DELETE' })).toContain('deletionTimestamp');
    await blue.until('the pod is gone', () => isGone(podPath));
    expect(await checkedUse(cluster, '/blue/')).toBeGreaterThan(lowered);
    await blue.api.call('/api/v1/namespaces/junk', { method: 'DELETE' });
    await blue.until('the namespace is gone', () => isGone('/api/v1/namespaces/junk'));

    // No operator acts: the controllers retry, and replace the pod once there is room.
    await blue.until(
      'the pod is replaced',
      async () => (await untilConverged(blue, 'shop')).length === 1,
    );
    expect((await createConfigMap(blue.api, 'shop', 100_000)).status).toBe(201);
    expect(await checkedUse(cluster, '/blue/')).toBeLessThan(lowered);

    neighbour.isDone = true;
    await working;
    expect(new Set(neighbour.responses)).toEqual(new Set(['created']));
    await checkedUse(cluster, '/green/');
    await green.call('/readyz');
    expect(readFileSync(green.service.logFile, 'utf8')).not.toMatch(
      /quota exceeded|permission denied/,
    );
    await checkAgreement(cluster);
  },
);
