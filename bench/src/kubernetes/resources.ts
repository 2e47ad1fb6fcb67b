/** The kinds of Kubernetes objects in the workload, and where an apiserver stores them. */

export const RESOURCES = ['leases', 'nodes', 'pods', 'events'] as const;
export type Resource = (typeof RESOURCES)[number];

export const PREFIXES: Readonly<Record<Resource, string>> = {
  leases: '/registry/leases/',
  nodes: '/registry/minions/',
  pods: '/registry/pods/',
  events: '/registry/events/',
};

/** Returns the range of all keys of a resource. `0` is the character after `/`. */
export function rangeOf(resource: Resource): { readonly key: Buffer; readonly rangeEnd: Buffer } {
  const prefix = PREFIXES[resource];
  return { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`) };
}

export function perResource<T>(make: (resource: Resource) => T): Record<Resource, T> {
  return {
    leases: make('leases'),
    nodes: make('nodes'),
    pods: make('pods'),
    events: make('events'),
  };
}
