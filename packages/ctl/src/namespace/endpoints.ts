/**
 * Keeps the addresses of deleted pods out of a restore. Another pod, even of another namespace, may have such an address by now, and
 * would receive the traffic of a restored Service.
 */
import type { Path } from '../kubernetes/index.js';
import type { FieldChange, KubeObject, Reference, State } from './objects.js';
import { ENDPOINTS, SERVICES } from './paths.js';

/**
 * Returns the Service if the object is the Endpoints that the endpoints controller maintains for it. Endpoints have no owner reference,
 * and those of a Service without a selector were written by a user or an operator.
 */
export function serviceOf(
  { resource, namespace = '', name }: KubeObject,
  state: State,
): KubeObject | undefined {
  const service =
    resource === ENDPOINTS ? state.get(`${SERVICES}/${namespace}/${name}`) : undefined;
  return Object.keys(service?.body?.spec?.selector ?? {}).length > 0 ? service : undefined;
}

/** The changes that remove the addresses of the past from an object that is written back. */
export function addressChanges(
  object: KubeObject,
  past: State,
  present: State,
): readonly FieldChange[] {
  // The controller lists the pods again when it sees the Service.
  if (serviceOf(object, past) !== undefined) return [[['subsets'], undefined]];
  if (object.resource !== 'pods') return staleEndpoints(object, present);
  const { phase = '', podIP } = object.body?.status ?? {};
  if (podIP === undefined || ['Succeeded', 'Failed'].includes(phase)) return [];
  // The controllers would publish the pod as ready at its old address, until its kubelet has started it again.
  return ['podIP', 'podIPs', 'conditions'].map((field) => [['status', field], undefined]);
}

/** An address in an Endpoints object or an EndpointSlice. `podPath` is undefined if it names no pod. */
interface Address {
  /** Its place within its group. */
  readonly at: Path;
  readonly ip: string | undefined;
  readonly podPath: string | undefined;
}

/** Each group is an item of a list, which the API server accepts only with at least one address. */
function groupsOf({ resource, namespace = '', body }: KubeObject): readonly Address[][] {
  const addressOf = (at: Path, ip?: string, target?: Reference): Address => {
    const podPath = `pods/${target?.namespace ?? namespace}/${target?.name ?? ''}`;
    return { at, ip, podPath: target?.kind === 'Pod' ? podPath : undefined };
  };
  if (resource === 'endpointslices') {
    return (body?.endpoints ?? []).map(({ addresses, targetRef }) =>
      (addresses ?? []).map((ip, at) => addressOf(['addresses', at], ip, targetRef)),
    );
  }
  if (resource !== ENDPOINTS) return [];
  return (body?.subsets ?? []).map((subset) =>
    (['addresses', 'notReadyAddresses'] as const).flatMap((list) =>
      (subset[list] ?? []).map(({ ip, targetRef }, at) => addressOf([list, at], ip, targetRef)),
    ),
  );
}

/** The paths of the pods that the addresses of an object name. */
export const podPathsOf = (object: KubeObject): readonly string[] =>
  groupsOf(object).flatMap((group) => group.flatMap(({ podPath }) => podPath ?? []));

/** The changes that remove each address whose pod no longer has it. An address that names no pod is kept. */
export function staleEndpoints(object: KubeObject, present: State): readonly FieldChange[] {
  const isStale = ({ ip, podPath }: Address): boolean =>
    podPath !== undefined &&
    !(present.get(podPath)?.body?.status?.podIPs ?? []).some((each) => each.ip === ip);
  const list = object.resource === ENDPOINTS ? 'subsets' : 'endpoints';
  const paths = groupsOf(object).flatMap((group, index): Path[] => {
    const stale = group.filter(isStale);
    if (stale.length > 0 && stale.length === group.length) return [[list, index]];
    return stale.map(({ at }) => [list, index, ...at]);
  });
  // A removal renumbers the later items of its list.
  return paths.reverse().map((path) => [path, undefined]);
}
