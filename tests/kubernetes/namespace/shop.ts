/** The namespace that the drill deletes. Besides ordinary applications, it has one object for each trap that a restore must avoid. */
import { deploy, type ControlPlane } from '@kv/harness/kubernetes';

export const SHOP = 'shop';
export const CORE: string = `/api/v1/namespaces/${SHOP}`;
export const APPS: string = `/apis/apps/v1/namespaces/${SHOP}`;
export const WIDGETS: string = `/apis/example.test/v1/namespaces/${SHOP}/widgets`;
export const NODE_PORT = 31_234;
export const FINALIZER = 'example.test/cleanup';

const DATABASE_REPLICAS = 3;

interface Address {
  readonly ip: string;
  readonly targetRef?: { readonly uid: string };
}

/** The fields that the drill reads, of all kinds together. */
export interface Item {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly resourceVersion: string;
    readonly generation?: number;
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly { readonly kind: string; readonly controller?: boolean }[];
  };
  readonly spec?: {
    readonly replicas?: number;
    readonly containers?: readonly { readonly image: string }[];
    readonly volumeName?: string;
    readonly claimRef?: { readonly uid: string };
    readonly clusterIP?: string;
    readonly selector?: Readonly<Record<string, string>>;
  };
  readonly subsets?: readonly { readonly addresses?: readonly Address[] }[];
  readonly status?: {
    readonly phase?: string;
    readonly podIP?: string;
    readonly observedGeneration?: number;
    readonly readyReplicas?: number;
    readonly updatedReplicas?: number;
  };
}

export async function get({ api }: ControlPlane, path: string): Promise<Item> {
  return JSON.parse(await api.call(path)) as Item;
}

export async function list({ api }: ControlPlane, path: string): Promise<readonly Item[]> {
  return (JSON.parse(await api.call(path)) as { items: Item[] }).items;
}

export async function patch({ api }: ControlPlane, path: string, body: object): Promise<void> {
  await api.call(path, { method: 'PATCH', contentType: 'application/merge-patch+json', body });
}

/** Retries, because a new resource, account or quota takes a moment to become usable. */
export async function create(
  plane: ControlPlane,
  path: string,
  name: string,
  body: { metadata?: object; [field: string]: unknown },
): Promise<Item> {
  await plane.until(`${path}/${name} is created`, async () => {
    const request = {
      method: 'POST',
      body: { ...body, metadata: { name, ...body.metadata } },
    } as const;
    const { status, text } = await plane.api.send(path, request);
    if (status >= 300 && !text.includes('"AlreadyExists"')) throw new Error(text);
    return true;
  });
  return get(plane, `${path}/${name}`);
}

const podSpec = (version: number): object => ({
  containers: [{ name: 'app', image: `example.test/app:${version}` }],
});

const workload = (app: string): object => ({
  selector: { matchLabels: { app } },
  template: { metadata: { labels: { app } }, spec: podSpec(1) },
});

export async function createShop(plane: ControlPlane, pods: number): Promise<void> {
  await deploy(plane, { namespace: SHOP, pods, version: 1 });
  await plane.until('the default account exists', async () => {
    await patch(plane, `${CORE}/serviceaccounts/default`, {
      imagePullSecrets: [{ name: 'app-0' }],
    });
    return true;
  });
  await createDatabase(plane);
  await createWidgets(plane);
  await create(plane, `${CORE}/serviceaccounts`, 'worker', {});
  await create(plane, `${CORE}/services`, 'front', {
    spec: {
      type: 'NodePort',
      selector: { app: 'app-1' },
      ports: [{ port: 80, nodePort: NODE_PORT }],
    },
  });
  await create(plane, `${CORE}/services`, 'outside', { spec: { ports: [{ port: 80 }] } });
  await create(plane, `${CORE}/endpoints`, 'outside', {
    subsets: [{ addresses: [{ ip: '192.0.2.1' }], ports: [{ port: 80 }] }],
  });
  await create(plane, `${CORE}/pods`, 'alone', {
    metadata: { labels: { app: 'alone' } },
    spec: podSpec(1),
  });
  await create(plane, `${CORE}/services`, 'alone', {
    spec: { selector: { app: 'alone' }, ports: [{ port: 80 }] },
  });
  // The endpoints controller keeps this annotation, but could not create it.
  await plane.until('the Endpoints are annotated', async () => {
    await patch(plane, `${CORE}/endpoints/front`, { metadata: { annotations: { team: 'sales' } } });
    return true;
  });
  await create(plane, `${APPS}/daemonsets`, 'agent', { spec: workload('agent') });
  await create(plane, `${APPS}/deployments`, 'paused', {
    spec: { ...workload('paused'), replicas: 2 },
  });
  await untilStatus(plane, `${APPS}/deployments/paused`, { readyReplicas: 2, updatedReplicas: 2 });
  await patch(plane, `${APPS}/deployments/paused`, { spec: { paused: true } });
  // The restored quota claims that its pods exist, and has no room for twice as many.
  await create(plane, `${CORE}/resourcequotas`, 'pods', {
    spec: { hard: { pods: String(pods + plane.nodes.names.length + 8) } },
  });
}

/** A StatefulSet that owns its claims, and has updated only its last pod. */
async function createDatabase(plane: ControlPlane): Promise<void> {
  const storage = { storageClassName: 'manual', accessModes: ['ReadWriteOnce'] };
  for (let n = 0; n < DATABASE_REPLICAS; n++) {
    await create(plane, '/api/v1/persistentvolumes', `disk-${n}`, {
      spec: {
        ...storage,
        capacity: { storage: '1Gi' },
        persistentVolumeReclaimPolicy: 'Retain',
        hostPath: { path: `/disk-${n}` },
      },
    });
  }
  await create(plane, `${CORE}/services`, 'db', {
    spec: { clusterIP: 'None', selector: { app: 'db' }, ports: [{ port: 5432 }] },
  });
  const path = `${APPS}/statefulsets`;
  await create(plane, path, 'db', {
    spec: {
      ...workload('db'),
      serviceName: 'db',
      replicas: DATABASE_REPLICAS,
      updateStrategy: { rollingUpdate: { partition: DATABASE_REPLICAS - 1 } },
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' },
      volumeClaimTemplates: [
        {
          metadata: { name: 'data' },
          spec: { ...storage, resources: { requests: { storage: '1Gi' } } },
        },
      ],
    },
  });
  await untilStatus(plane, `${path}/db`, {
    readyReplicas: DATABASE_REPLICAS,
    updatedReplicas: DATABASE_REPLICAS,
  });
  await patch(plane, `${path}/db`, { spec: { template: { spec: podSpec(2) } } });
  await untilStatus(plane, `${path}/db`, { readyReplicas: DATABASE_REPLICAS, updatedReplicas: 1 });
}

/** A chain of owners, as operators build them, and a cluster-scoped object that is named like the namespace. */
async function createWidgets(plane: ControlPlane): Promise<void> {
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  for (const [kind, plural, scope] of [
    ['Widget', 'widgets', 'Namespaced'],
    ['Tenant', 'tenants', 'Cluster'],
  ] as const) {
    await create(
      plane,
      '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
      `${plural}.example.test`,
      {
        spec: {
          group: 'example.test',
          names: { kind, plural },
          scope,
          versions: [{ name: 'v1', served: true, storage: true, schema }],
        },
      },
    );
  }
  const apiVersion = 'example.test/v1';
  const ownedBy = (kind: string, { metadata: { name, uid } }: Item): object => ({
    ownerReferences: [{ apiVersion, kind, name, uid, controller: true }],
  });
  const tenant = await create(plane, '/apis/example.test/v1/tenants', SHOP, {
    apiVersion,
    kind: 'Tenant',
  });
  const widget = { apiVersion, kind: 'Widget', spec: { colour: 'grün' } };
  await create(plane, WIDGETS, 'guarded', { ...widget, metadata: { finalizers: [FINALIZER] } });
  await create(plane, WIDGETS, 'rented', { ...widget, metadata: ownedBy('Tenant', tenant) });
  const parent = await create(plane, WIDGETS, 'parent', widget);
  const child = await create(plane, WIDGETS, 'child', {
    ...widget,
    metadata: ownedBy('Widget', parent),
  });
  await create(plane, `${CORE}/secrets`, 'of-child', {
    metadata: ownedBy('Widget', child),
    stringData: { password: 'made up' },
  });
  await create(plane, `${APPS}/deployments`, 'of-child', {
    metadata: ownedBy('Widget', child),
    spec: { ...workload('of-child'), replicas: 1 },
  });
}

function untilStatus(
  plane: ControlPlane,
  path: string,
  wanted: { readyReplicas: number; updatedReplicas: number },
): Promise<void> {
  return plane.until(`${path} is rolled out`, async () => {
    const { metadata, status = {} } = await get(plane, path);
    return (
      status.observedGeneration === metadata.generation &&
      status.readyReplicas === wanted.readyReplicas &&
      status.updatedReplicas === wanted.updatedReplicas
    );
  });
}
