/** Who owns an object, and which objects Kubernetes' own controllers create again. */
import type { KubeObject, OwnerReference } from './objects.js';
import { CLAIMS } from './paths.js';

/** For each resource, the built-in kinds whose controller creates its objects. */
const CREATORS: ReadonlyMap<string, readonly string[]> = new Map([
  ['replicasets', ['Deployment']],
  ['pods', ['ReplicaSet', 'ReplicationController', 'StatefulSet', 'DaemonSet', 'Job', 'Node']],
  ['controllerrevisions', ['StatefulSet', 'DaemonSet']],
  ['jobs', ['CronJob']],
  ['endpointslices', ['Service', 'Endpoints']],
  [CLAIMS, ['Pod']],
  ['resourceclaims', ['Pod']],
  ['podcertificaterequests', ['Pod']],
]);

export const ownersOf = ({ body }: KubeObject): readonly OwnerReference[] =>
  body?.metadata?.ownerReferences ?? [];

/** The group of an `apiVersion`, which is empty for the core group. */
export const groupOf = (apiVersion = ''): string =>
  apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')));

/** Operators define kinds with the names of built-in ones, so the group has to be checked too. */
export const isBuiltIn = (
  { apiVersion, kind = '' }: OwnerReference,
  kinds: readonly string[],
): boolean => kinds.includes(kind) && !groupOf(apiVersion).includes('.');

/** Whether a built-in controller creates this object, or another in its place. A restored copy would compete with that one. */
export function isRecreated(object: KubeObject): boolean {
  const { resource, name } = object;
  if (resource === 'configmaps') return name === 'kube-root-ca.crt';
  const creators = CREATORS.get(resource) ?? [];
  return ownersOf(object).some((owner) => owner.controller === true && isBuiltIn(owner, creators));
}

/**
 * Whether the controller of `owner` needs this dependent and cannot create it. A paused Deployment creates no ReplicaSet, so it would have no
 * pods. A StatefulSet in a staged rollout has the template of its older pods only in a ControllerRevision, so it would update all of them.
 */
export function isNeededBy({ resource }: KubeObject, { body }: KubeObject): boolean {
  if (resource === 'replicasets') return body?.spec?.paused === true;
  return (
    resource === 'controllerrevisions' &&
    body?.status?.currentRevision !== body?.status?.updateRevision
  );
}

/** Finds the object that an owner reference means. */
export class OwnerIndex {
  readonly #byUid = new Map<string | undefined, KubeObject>();
  /** The UID of an encrypted object is unknown, so its kind and name have to do. */
  readonly #encrypted = new Map<string, KubeObject>();

  constructor(objects: Iterable<KubeObject>) {
    for (const object of objects) {
      const uid = object.body?.metadata?.uid;
      if (uid !== undefined) this.#byUid.set(uid, object);
      else this.#encrypted.set(`${object.kind}/${object.name}`, object);
    }
  }

  find({ uid, kind = '', name = '' }: OwnerReference): KubeObject | undefined {
    return this.#byUid.get(uid) ?? this.#encrypted.get(`${kind}/${name}`);
  }
}
