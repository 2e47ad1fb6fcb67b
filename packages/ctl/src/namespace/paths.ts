/** Where kube-apiserver stores its objects. A path is a key without the API server's prefix. */

/** The place of one object. `namespace` is undefined for a cluster-scoped one. */
export interface Place {
  /** Such as `pods`, `services/specs`, or `example.com/widgets` for a custom resource. */
  readonly resource: string;
  readonly namespace: string | undefined;
  readonly name: string;
}

export const NAMESPACES = 'namespaces';
export const SERVICES = 'services/specs';
export const ENDPOINTS = 'services/endpoints';
export const CLAIMS = 'persistentvolumeclaims';
export const VOLUMES = 'persistentvolumes';

/** Kubernetes never deletes this namespace, so its UID identifies a cluster. */
export const SYSTEM_NAMESPACE_PATH = 'namespaces/kube-system';

/** These describe a moment that has passed, so they are not even read. */
const TRANSIENT: ReadonlySet<string> = new Set(['events', 'leases']);

export const isTransient = (resource: string): boolean => TRANSIENT.has(resource);

/** The name of an API group must contain a dot, and that of a built-in resource never does. */
export const isCustom = (resource: string): boolean => resource.includes('.');

/** Returns the resource of a path, or undefined if the path ends before an object's name. */
export function resourceOf(path: string): string | undefined {
  const segments = path.split('/');
  const [first = ''] = segments;
  const length = first === 'services' || isCustom(first) ? 2 : 1;
  return segments.length > length ? segments.slice(0, length).join('/') : undefined;
}

/**
 * Names cannot contain a slash, so the number of segments after the resource shows the scope. That tells the object `shop` of a
 * cluster-scoped resource, and the resource `shop` of a group, from the objects in the namespace `shop`.
 */
export function placeOf(path: string): Place | undefined {
  const resource = resourceOf(path);
  if (resource === undefined) return undefined;
  const [first = '', second, ...rest] = path.slice(resource.length + 1).split('/');
  if (rest.length > 0) return undefined;
  return second === undefined
    ? { resource, namespace: undefined, name: first }
    : { resource, namespace: first, name: second };
}

/** Whether the path is that of the Namespace object, or of an object in it that may be restored. */
export function belongsTo(path: string, namespace: string): boolean {
  if (path === `${NAMESPACES}/${namespace}`) return true;
  const place = placeOf(path);
  return place?.namespace === namespace && !isTransient(place.resource);
}

/** The name of the CustomResourceDefinition of a custom resource. */
export const definitionNameOf = (resource: string): string =>
  resource.split('/').reverse().join('.');

export const definitionPathOf = (resource: string): string =>
  `apiextensions.k8s.io/customresourcedefinitions/${definitionNameOf(resource)}`;
