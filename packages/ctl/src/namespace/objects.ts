/** A stored Kubernetes object, with the fields that a restore has to look at. */
import { decompressed } from '../decompress.js';
import {
  decode,
  encodingOf,
  removeField,
  setField,
  type Json,
  type Path,
} from '../kubernetes/index.js';
import { definitionNameOf, isCustom, placeOf, SERVICES, type Place } from './paths.js';

/** Restoring would do harm or cannot work. The message names the cause and what to do. */
export class Refusal extends Error {
  override readonly name: string = 'Refusal';
}

export type OwnerReference = Readonly<{
  apiVersion?: string;
  kind?: string;
  name?: string;
  uid?: string;
  controller?: boolean;
}>;

type Names = Readonly<Record<string, string>>;
export type Reference = Readonly<{
  kind?: string;
  namespace?: string;
  name?: string;
  uid?: string;
}>;
type Addresses = readonly Readonly<{ ip?: string; targetRef?: Reference }>[];

/** The fields of all kinds together. Beyond `metadata`, a field has this type only in the built-in kinds that define it. */
export type Body = Readonly<{
  apiVersion: string;
  kind: string;
  metadata?: Readonly<{
    uid?: string;
    generation?: number;
    deletionTimestamp?: string;
    labels?: Names;
    annotations?: Names;
    finalizers?: readonly string[];
    ownerReferences?: readonly OwnerReference[];
  }>;
  spec?: Readonly<{
    // Service and IPAddress
    type?: string;
    selector?: Names;
    clusterIP?: string;
    clusterIPs?: readonly string[];
    ports?: readonly Readonly<{ nodePort?: number }>[];
    healthCheckNodePort?: number;
    parentRef?: Reference;
    // PersistentVolumeClaim and PersistentVolume
    volumeName?: string;
    claimRef?: Reference;
    persistentVolumeReclaimPolicy?: string;
    // Deployment, CronJob and Pod
    paused?: boolean;
    suspend?: boolean;
    nodeName?: string;
    // Job and Pod
    activeDeadlineSeconds?: number;
    ttlSecondsAfterFinished?: number;
    // CustomResourceDefinition
    scope?: string;
    versions?: readonly Readonly<{ name?: string }>[];
  }>;
  status?: Readonly<{
    currentRevision?: string;
    updateRevision?: string;
    phase?: string;
    podIP?: string;
    podIPs?: Addresses;
    conditions?: readonly Readonly<{
      type?: string;
      status?: string;
      lastTransitionTime?: string;
    }>[];
  }>;
  immutable?: boolean;
  // Endpoints and EndpointSlice
  subsets?: readonly Readonly<{ addresses?: Addresses; notReadyAddresses?: Addresses }>[];
  endpoints?: readonly Readonly<{ addresses?: readonly string[]; targetRef?: Reference }>[];
  // ClusterRoleBinding
  subjects?: readonly Reference[];
  // Secret
  type?: string;
  // RangeAllocation
  range?: string;
  data?: string;
}>;

export interface KubeObject extends Place {
  readonly path: string;
  /**
   * One character per byte, and decompressed. A restore compares and writes this form, which every API server can read, including one that
   * has been downgraded since.
   */
  readonly value: string;
  /** The exact bytes in the store. */
  readonly storedValue: string;
  /** 0 for an object from a backup's export. */
  readonly modRevision: bigint;
  /** What the plan calls it, such as `Deployment` or `Widget.example.com`. If the value cannot be read, this may be the resource's name. */
  readonly kind: string;
  /** Undefined if the value is encrypted or cannot be decoded. */
  readonly body: Body | undefined;
  /** The provider and the name of its key, such as `aescbc:v1:key1`. */
  readonly encryptionKey: string | undefined;
}

/** Objects by their paths. */
export type State = ReadonlyMap<string, KubeObject>;

/** Sets a field, or removes it if the content is undefined. */
export type FieldChange = readonly [path: Path, content: Json | undefined];

const KINDS: ReadonlyMap<string, string> = new Map([
  ['secrets', 'Secret'],
  ['configmaps', 'ConfigMap'],
  [SERVICES, 'Service'],
  ['services/endpoints', 'Endpoints'],
]);

const UNDECODED: ReadonlyMap<string | undefined, string> = new Map([
  ['cbor', 'is stored as CBOR, which this command cannot read'],
  ['compressed', 'is damaged, or compressed in a way that this command cannot read'],
]);

const NAMES_LISTED = 8;

export const encryptionKeyOf = (value: string): string | undefined =>
  /^k8s:enc:(\w+:v\d+:[^:]*):/.exec(value)?.[1];

/** Returns undefined if the path is not that of an object. */
export function objectOf(
  path: string,
  storedValue: string,
  modRevision: bigint,
): KubeObject | undefined {
  const place = placeOf(path);
  if (place === undefined) return undefined;
  const { resource } = place;
  const value = decompressed(storedValue);
  const body: Body | undefined = decode(value)?.object;
  const group = isCustom(resource) ? `.${resource.slice(0, resource.indexOf('/'))}` : '';
  const kind = body ? body.kind + group : (KINDS.get(resource) ?? definitionNameOf(resource));
  return {
    ...place,
    path,
    value,
    storedValue,
    modRevision,
    kind,
    body,
    encryptionKey: encryptionKeyOf(value),
  };
}

/** Returns the value with these changes. All its other bytes stay as they are. */
export const withFields = (value: string, changes: readonly FieldChange[]): string =>
  changes.reduce(
    (edited, [path, content]) =>
      content === undefined ? removeField(edited, path) : setField(edited, path, content),
    value,
  );

export const isBeingDeleted = ({ body }: KubeObject): boolean =>
  typeof body?.metadata?.deletionTimestamp === 'string';

export const labelOf = ({ kind, name }: Pick<KubeObject, 'kind' | 'name'>): string =>
  `${kind} ${name}`;

export function listOf(labels: readonly string[]): string {
  const more = labels.length - NAMES_LISTED;
  return labels.slice(0, NAMES_LISTED).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/** The refusal for an object that the plan has to read and cannot. `dependent` is the object to leave out in order to go on without it. */
export function unreadable(object: KubeObject, dependent?: KubeObject): Refusal {
  const isEncrypted = object.encryptionKey !== undefined;
  const undecoded = UNDECODED.get(encodingOf(object.value)) ?? 'cannot be decoded';
  const problem = `${labelOf(object)} ${isEncrypted ? 'is encrypted at rest' : undecoded}, so a restore cannot be checked for safety`;
  if (dependent !== undefined) {
    return new Refusal(`${problem}. To restore the rest, add --exclude ${dependent.kind}`);
  }
  return new Refusal(
    isEncrypted
      ? `${problem}. Of encrypted objects, only Secrets and ConfigMaps can be restored`
      : problem,
  );
}
