/** What went with a namespace but is stored outside it. The command does not restore these objects, so the plan has to name them. */
import { protobufKindOf } from '../kubernetes/recognize.js';
import { labelOf, objectOf, type KubeObject, type State } from './objects.js';
import { ownersOf } from './owners.js';
import { NAMESPACES, placeOf } from './paths.js';
import type { Omission } from './plan.js';

/** OpenShift's own API server keeps Routes, ImageStreams, BuildConfigs and the like below this prefix. */
export const OPENSHIFT_PREFIX = '/openshift.io/';

/** Whether the key is that of a cluster-scoped object, or of one of OpenShift's objects in the namespace. */
export function isOutside(key: string, prefix: string, namespace: string): boolean {
  if (!key.startsWith(prefix)) {
    const place = placeOf(key.slice(OPENSHIFT_PREFIX.length));
    return key.startsWith(OPENSHIFT_PREFIX) && place?.namespace === namespace;
  }
  const place = placeOf(key.slice(prefix.length));
  return place !== undefined && place.namespace === undefined && place.resource !== NAMESPACES;
}

function refersTo({ resource, body }: KubeObject, namespace: string): boolean {
  return (
    body?.metadata?.annotations?.['meta.helm.sh/release-namespace'] === namespace ||
    (resource === 'clusterrolebindings' &&
      (body?.subjects ?? []).some((subject) => subject.namespace === namespace))
  );
}

/** `gone` has the keys for which `isOutside` holds and that no longer exist, with their past values. */
export function outsideOmissions(
  gone: ReadonlyMap<string, string>,
  past: State,
  prefix: string,
  namespace: string,
): readonly Omission[] {
  const omissions: Omission[] = [];
  const unrelated = new Set<KubeObject>();
  for (const [key, value] of [...gone].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const isOwn = key.startsWith(prefix);
    const object = objectOf(key.slice((isOwn ? prefix : OPENSHIFT_PREFIX).length), value, 0n);
    if (object === undefined) continue;
    if (isOwn) unrelated.add(object);
    else {
      omissions.push({
        path: key,
        label: labelOf({ kind: protobufKindOf(object.value) ?? object.kind, name: object.name }),
        reason: `it was stored below ${OPENSHIFT_PREFIX}, where this command does not write. Create it again from its manifest`,
      });
    }
  }
  // The garbage collector deletes what the namespace owned, and then what those objects owned.
  const owners = new Set([past.get(`${NAMESPACES}/${namespace}`)?.body?.metadata?.uid]);
  for (let count = -1; count !== omissions.length;) {
    count = omissions.length;
    for (const object of unrelated) {
      if (!refersTo(object, namespace) && !ownersOf(object).some(({ uid }) => owners.has(uid)))
        continue;
      unrelated.delete(object);
      owners.add(object.body?.metadata?.uid);
      omissions.push({
        path: object.path,
        label: labelOf(object),
        reason:
          'it belonged to the namespace and is gone too, but it is cluster-scoped. Create it again from its manifest',
      });
    }
  }
  return omissions;
}
