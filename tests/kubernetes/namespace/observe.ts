/** Looks at the namespace through the API server, so the checks do not depend on how kvctl finds and decodes objects. */
import assert from 'node:assert/strict';
import type { ControlPlane } from '@kv/harness/kubernetes';
import { APPS, CORE, get, list, SHOP, type Item } from './shop.js';

const TRIGGER_TIME = 'endpoints.kubernetes.io/last-change-trigger-time';

export interface Observation {
  /** The UID and content of each object that must come back as it was. */
  readonly objects: Readonly<Record<string, unknown>>;
  /** For each application, the images of its pods. */
  readonly pods: Readonly<Record<string, readonly string[]>>;
}

interface Discovery {
  readonly groups?: readonly { readonly preferredVersion: { readonly groupVersion: string } }[];
  readonly resources?: readonly {
    readonly name: string;
    readonly namespaced: boolean;
    readonly verbs: readonly string[];
  }[];
}

/** The paths of all collections in the namespace, except for events and leases. */
export async function collectionsOf({ api }: ControlPlane): Promise<readonly string[]> {
  const discover = async (path: string): Promise<Discovery> =>
    JSON.parse(await api.call(path)) as Discovery;
  const { groups = [] } = await discover('/apis');
  const paths: string[] = [];
  for (const group of [
    '/api/v1',
    ...groups.map((each) => `/apis/${each.preferredVersion.groupVersion}`),
  ]) {
    for (const { name, namespaced, verbs } of (await discover(group)).resources ?? []) {
      const isLasting =
        namespaced && verbs.includes('list') && !['events', 'leases'].includes(name);
      if (isLasting) paths.push(`${group}/namespaces/${SHOP}/${name}`);
    }
  }
  return paths;
}

function isRecreated(collection: string, { metadata }: Item): boolean {
  if (collection.endsWith('/persistentvolumeclaims')) return false;
  const controller = metadata.ownerReferences?.find((owner) => owner.controller === true);
  return (
    metadata.name === 'kube-root-ca.crt' ||
    (controller !== undefined && !['Widget', 'Tenant'].includes(controller.kind))
  );
}

/** Leaves out what the API server and the controllers record. */
function contentOf(item: Item): unknown {
  const { labels = {}, annotations } = item.metadata;
  const metadata = { ...item.metadata, resourceVersion: undefined, managedFields: undefined };
  if (!('endpoints.kubernetes.io/managed-by' in labels))
    return { ...item, metadata, status: undefined };
  // `checkEndpoints` compares the addresses with the pods. The ports remain.
  return {
    ...item,
    metadata: { ...metadata, annotations: { ...annotations, [TRIGGER_TIME]: undefined } },
    subsets: item.subsets?.map((subset) => ({ ...subset, addresses: undefined })),
  };
}

/** Throws unless the Endpoints of each Service with a selector list exactly its present pods. */
async function checkEndpoints(plane: ControlPlane): Promise<void> {
  const pods = await list(plane, `${CORE}/pods`);
  for (const { metadata, spec } of await list(plane, `${CORE}/services`)) {
    const selector = Object.entries(spec?.selector ?? {});
    if (selector.length === 0) continue;
    const { subsets = [] } = await get(plane, `${CORE}/endpoints/${metadata.name}`);
    assert.deepEqual(
      subsets
        .flatMap(({ addresses = [] }) => addresses)
        .map(({ ip, targetRef }) => [targetRef?.uid, ip])
        .sort(),
      pods
        .filter((pod) => selector.every(([name, value]) => pod.metadata.labels?.[name] === value))
        .map((pod) => [pod.metadata.uid, pod.status?.podIP])
        .sort(),
    );
  }
}

/** Throws unless each workload has exactly its replicas, all running, and each claim is bound to a volume that is bound to it. */
export async function observe(
  plane: ControlPlane,
  collections: readonly string[],
): Promise<Observation> {
  const pods = await podsOfWorkloads(plane);
  await checkEndpoints(plane);
  for (const { metadata, spec, status } of await list(plane, `${CORE}/persistentvolumeclaims`)) {
    const volume = await get(plane, `/api/v1/persistentvolumes/${spec?.volumeName ?? ''}`);
    assert.deepEqual(
      [status?.phase, volume.status?.phase, volume.spec?.claimRef?.uid],
      ['Bound', 'Bound', metadata.uid],
    );
  }
  const objects: Record<string, unknown> = { [CORE]: contentOf(await get(plane, CORE)) };
  for (const collection of collections) {
    for (const item of await list(plane, collection)) {
      if (!isRecreated(collection, item))
        objects[`${collection}/${item.metadata.name}`] = contentOf(item);
    }
  }
  return { objects, pods };
}

async function podsOfWorkloads(plane: ControlPlane): Promise<Observation['pods']> {
  const wanted: Record<string, number> = { alone: 1, agent: plane.nodes.names.length };
  for (const resource of ['deployments', 'statefulsets']) {
    for (const { metadata, spec, status } of await list(plane, `${APPS}/${resource}`)) {
      wanted[metadata.name] = spec?.replicas ?? 0;
      assert.equal(
        status?.readyReplicas ?? 0,
        spec?.replicas,
        `the ready replicas of ${metadata.name}`,
      );
    }
  }
  const pods: Record<string, string[]> = Object.fromEntries(
    Object.keys(wanted).map((app) => [app, []]),
  );
  for (const { metadata, spec, status } of await list(plane, `${CORE}/pods`)) {
    assert.deepEqual(
      [metadata.name, status?.phase, metadata.deletionTimestamp],
      [metadata.name, 'Running', undefined],
    );
    (pods[metadata.labels?.['app'] ?? ''] ??= []).push(spec?.containers?.[0]?.image ?? '');
  }
  assert.deepEqual(
    Object.fromEntries(Object.entries(pods).map(([app, images]) => [app, images.length])),
    wanted,
  );
  return pods;
}
