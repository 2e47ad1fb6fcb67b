/** Stored Kubernetes objects for the tests of the planner, and a store in memory that holds a past and a present. */
import type { Pair, Span, Store } from '../../src/changes/store.js';
import { planNamespace, type Plan, type PlanOptions } from '../../src/namespace/plan.js';
import { readPast, readPresent } from '../../src/namespace/read.js';

/** A path and its value. */
export type Entry = readonly [path: string, value: string];

export interface Fields {
  readonly metadata?: object;
  readonly [field: string]: unknown;
}

const RESOURCES: Readonly<Record<string, readonly [apiVersion: string, resource: string]>> = {
  Service: ['v1', 'services/specs'],
  Endpoints: ['v1', 'services/endpoints'],
  Node: ['v1', 'minions'],
  IPAddress: ['networking.k8s.io/v1', 'ipaddresses'],
  RangeAllocation: ['v1', 'ranges'],
  Widget: ['example.com/v1', 'example.com/widgets'],
  Tenant: ['example.com/v1', 'example.com/tenants'],
  CustomResourceDefinition: [
    'apiextensions.k8s.io/v1',
    'apiextensions.k8s.io/customresourcedefinitions',
  ],
};

const typeOf = (kind: string): readonly [string, string] =>
  RESOURCES[kind] ?? ['v1', `${kind.toLowerCase()}s`];

/** `name` is `NAMESPACE/NAME`, or a name alone for a cluster-scoped object. The UID is made of the kind and the name. */
export function stored(kind: string, name: string, fields: Fields = {}): Entry {
  const [apiVersion, resource] = typeOf(kind);
  const metadata = { uid: `${kind}:${name.replace(/^shop\//, '')}`, ...fields.metadata };
  return [`${resource}/${name}`, JSON.stringify({ apiVersion, kind, ...fields, metadata })];
}

/** An object in the namespace `shop`. */
export const inShop = (kind: string, name: string, fields?: Fields): Entry =>
  stored(kind, `shop/${name}`, fields);

/** Each owner is `KIND:NAME`, and the first is the controller. */
export const ownedBy = (...owners: readonly string[]): Fields => ({
  metadata: {
    ownerReferences: owners.map((uid, at) => {
      const [kind = '', name] = uid.split(':');
      return { apiVersion: typeOf(kind)[0], kind, name, uid, controller: at === 0 };
    }),
  },
});

export const encrypted = ([path]: Entry, key = 'aescbc:v1:key1'): Entry => [
  path,
  `k8s:enc:${key}:\x01\xfe${path}`,
];

export const DELETING: Fields = { metadata: { deletionTimestamp: '2030-01-31T12:00:00Z' } };
export const SHOP: Entry = stored('Namespace', 'shop');
export const SYSTEM: Entry = stored('Namespace', 'kube-system');

export const definition = (fields: Fields = {}): Entry =>
  stored('CustomResourceDefinition', 'widgets.example.com', {
    spec: { scope: 'Namespaced', versions: [{ name: 'v1' }] },
    ...fields,
  });

/** Revision 1 holds the first entries, revision 2 the next, and so on. Of two entries with one path, the later counts. */
export function storeOf(...revisions: readonly (readonly Entry[])[]): Store {
  const pairsAt = (revision: bigint): Pair[] =>
    [...new Map(revisions[Number(revision) - 1])]
      .map(([path, value]) => ({
        key: `/registry/${path}`,
        value,
        lease: 0n,
        modRevision: revision,
        version: 1n,
      }))
      .sort((a, b) => (a.key < b.key ? -1 : 1));
  const isIn = ({ start, end }: Span, key: string): boolean =>
    key >= start && (end === undefined || key < end);
  return {
    get: (key, revision) => Promise.resolve(pairsAt(revision).find((pair) => pair.key === key)),
    getEach: () => Promise.reject(new Error('only an import reads keys in batches')),
    page: (span, revision, limit) => {
      const pairs = pairsAt(revision).filter(({ key }) => isIn(span, key));
      return Promise.resolve({ pairs: pairs.slice(0, limit), more: pairs.length > limit });
    },
    hasLease: () => Promise.resolve(false),
    write: () => Promise.reject(new Error('planning must not write')),
  };
}

/** Plans the restore of `shop`, which existed in the past. */
export async function planOf(
  past: readonly Entry[],
  present: readonly Entry[] = [],
  options: Partial<PlanOptions> = {},
): Promise<Plan> {
  const registry = {
    store: storeOf([SYSTEM, SHOP, ...past], [SYSTEM, ...present]),
    prefix: '/registry/',
  };
  const then = await readPast(registry, 'shop', 1n);
  const defaults = { namespace: 'shop', exclusions: [], overwrites: false, knownKeys: [] };
  return planNamespace(
    then,
    await readPresent(registry, 'shop', 2n, then),
    {
      ...defaults,
      ...options,
    },
    Date.parse('2030-01-31T13:00:00Z'),
  );
}
