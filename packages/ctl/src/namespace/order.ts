/** The order of the writes. The controllers keep running, and react to each object as soon as it is written. */
import { serviceOf } from './endpoints.js';
import type { KubeObject, State } from './objects.js';
import { CLAIMS, ENDPOINTS, isCustom, NAMESPACES, SERVICES } from './paths.js';

const STAGES = [
  // Once the namespace exists, a controller creates a new default account, without the old one's image pull secrets.
  'defaultAccount',
  'namespace',
  // The token controller deletes the Secret of an account that does not exist.
  'accounts',
  'settings',
  'claims',
  // Once a Service with a selector exists, the endpoints controller creates new Endpoints for it. It does not react to Endpoints that appear.
  'emptyEndpoints',
  'services',
  // When that controller starts, it deletes Endpoints that have no Service. It would not create these again.
  'endpoints',
  // An operator that runs in this namespace then starts with all its objects in place.
  'custom',
  // The owners of these are unknown, and most often custom resources.
  'encrypted',
  // A quota counts what exists when it appears. It would miss later writes, which do not pass the API server's admission.
  'quotas',
  'adopted',
  'workloads',
  'autoscalers',
] as const;

type Stage = (typeof STAGES)[number];

const WORKLOADS = [
  'deployments',
  'statefulsets',
  'daemonsets',
  'controllers',
  'cronjobs',
  'jobs',
  'pods',
];

const STAGE_OF: ReadonlyMap<string, Stage> = new Map([
  [NAMESPACES, 'namespace'],
  ['serviceaccounts', 'accounts'],
  [CLAIMS, 'claims'],
  [SERVICES, 'services'],
  [ENDPOINTS, 'endpoints'],
  ['resourcequotas', 'quotas'],
  ['controllerrevisions', 'adopted'],
  ['replicasets', 'adopted'],
  ...WORKLOADS.map((resource) => [resource, 'workloads'] as const),
  ['horizontalpodautoscalers', 'autoscalers'],
]);

function stageOf(object: KubeObject, past: State): Stage {
  const { resource, name, body } = object;
  if (resource === 'serviceaccounts' && name === 'default') return 'defaultAccount';
  if (body === undefined) return 'encrypted';
  if (serviceOf(object, past) !== undefined) return 'emptyEndpoints';
  return STAGE_OF.get(resource) ?? (isCustom(resource) ? 'custom' : 'settings');
}

export interface Position {
  readonly object: KubeObject;
  /** Whether the controllers should have seen the earlier objects before this one is written. */
  readonly waits: boolean;
}

/** Sorts by stage, but puts each object after its owners. `ownersOf` must have no cycle. */
export function inOrder(
  objects: readonly KubeObject[],
  past: State,
  ownersOf: (object: KubeObject) => readonly KubeObject[],
): readonly Position[] {
  const rankOf = (object: KubeObject): number =>
    Math.max(STAGES.indexOf(stageOf(object, past)), ...ownersOf(object).map(rankOf));
  const depthOf = (object: KubeObject): number =>
    Math.max(0, ...ownersOf(object).map((owner) => depthOf(owner) + 1));
  const sorted = objects
    .map((object) => ({ object, rank: rankOf(object), depth: depthOf(object) }))
    .sort(
      (a, b) => a.rank - b.rank || a.depth - b.depth || (a.object.path < b.object.path ? -1 : 1),
    );
  return sorted.map(({ object, rank, depth }, at) => {
    const previous = sorted[at - 1];
    if (previous === undefined) return { object, waits: false };
    // Each resource has a watch of its own, so a controller can see a workload before the claim or policy that was written ahead of it.
    const startsPods =
      rank > previous.rank && ['adopted', 'workloads'].includes(STAGES[rank] ?? '');
    // If the garbage collector sees an object before its owner, it checks that owner's owners against the UIDs that it saw deleted.
    const followsOwnedOwner = depth >= 2 && (rank > previous.rank || depth > previous.depth);
    return { object, waits: startsPods || followsOwnedOwner };
  });
}
