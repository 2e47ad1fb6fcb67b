/** Stands in for a storage provisioner, and for the part of the kubelet that prepares a pod's volumes. Each volume is a folder. */
import {
  chmodSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { KubeApiServer } from '@kv/harness/kubernetes';
import { dataOf, type Metadata, type Pod, type Projection, type Volume } from './objects.js';

export interface Claim {
  readonly metadata: Metadata;
  readonly spec: {
    readonly accessModes: readonly string[];
    readonly storageClassName?: string;
    readonly resources: { readonly requests: object };
  };
}

const ANY_NODE = { key: 'kubernetes.io/hostname', operator: 'Exists' };
const GROUP_WRITES = 0o660;
/** The group may also enter a folder, and new files in it inherit the group. */
const GROUP_OWNS_FOLDER = 0o2770;

/** What the kubelet does for `fsGroup`. */
function giveToGroup(folder: string, group: number, policy: string | undefined): void {
  if (policy === 'OnRootMismatch' && lstatSync(folder).gid === group) return;
  for (const name of ['', ...readdirSync(folder, { recursive: true, encoding: 'utf8' })]) {
    const path = join(folder, name);
    const status = lstatSync(path);
    if (status.isSymbolicLink()) continue;
    lchownSync(path, status.uid, group);
    chmodSync(path, status.mode | (status.isDirectory() ? GROUP_OWNS_FOLDER : GROUP_WRITES));
  }
}

function project(
  folder: string,
  data: ReadonlyMap<string, Buffer>,
  { items, defaultMode, optional }: Projection,
  group: number | undefined,
): void {
  for (const { key, path } of items ?? [...data.keys()].map((key) => ({ key, path: key }))) {
    const content = data.get(key);
    if (content === undefined && optional === true) continue;
    if (content === undefined) throw new Error(`the key ${key} of a volume does not exist`);
    const file = join(folder, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(`${file}.new`, content);
    lchownSync(`${file}.new`, 0, group ?? 0);
    chmodSync(`${file}.new`, defaultMode | (group === undefined ? 0 : 0o440));
    renameSync(`${file}.new`, file);
  }
}

export class Volumes {
  readonly #api: KubeApiServer;
  readonly #folder: string;

  constructor(api: KubeApiServer, folder: string) {
    this.#api = api;
    this.#folder = folder;
  }

  /** Creates an empty volume for a claim that has none. Kubernetes' own controller then binds the two. */
  async provision({ metadata: { name, namespace, uid }, spec }: Claim): Promise<void> {
    const path = join(this.#folder, uid);
    if (mkdirSync(path, { recursive: true }) === undefined) return;
    const volume = {
      metadata: { name: `pvc-${uid}` },
      spec: {
        capacity: spec.resources.requests,
        accessModes: spec.accessModes,
        storageClassName: spec.storageClassName,
        // A real kubelet applies `fsGroup` to a local volume, as it does to a disk, but not to a hostPath.
        local: { path },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [ANY_NODE] }] } },
        claimRef: { name, namespace, uid },
      },
    };
    await this.#api.call('/api/v1/persistentvolumes', { method: 'POST', body: volume });
  }

  async folderOfClaim(namespace: string, name: string): Promise<string> {
    const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`;
    return join(this.#folder, (JSON.parse(await this.#api.call(path)) as Claim).metadata.uid);
  }

  /** Returns the folder of each of the pod's volumes, by name. It throws while a Secret or a ConfigMap is missing. */
  async prepare(pod: Pod, podFolder: string): Promise<ReadonlyMap<string, string>> {
    const folders = new Map<string, string>();
    for (const volume of pod.spec.volumes ?? []) {
      folders.set(volume.name, await this.#prepareOne(pod, volume, podFolder));
    }
    return folders;
  }

  async #prepareOne(pod: Pod, volume: Volume, podFolder: string): Promise<string> {
    const { namespace } = pod.metadata;
    const { fsGroup, fsGroupChangePolicy } = pod.spec.securityContext ?? {};
    const { persistentVolumeClaim: claim, secret, configMap } = volume;
    if (claim !== undefined) {
      const folder = await this.folderOfClaim(namespace, claim.claimName);
      if (fsGroup !== undefined && claim.readOnly !== true) {
        giveToGroup(folder, fsGroup, fsGroupChangePolicy);
      }
      return folder;
    }
    const folder = join(podFolder, 'volumes', volume.name);
    mkdirSync(folder, { recursive: true });
    if (secret !== undefined) {
      const reference = { ...secret, name: secret.secretName };
      project(folder, await dataOf(this.#api, namespace, 'secrets', reference), secret, fsGroup);
    } else if (configMap !== undefined) {
      const data = await dataOf(this.#api, namespace, 'configmaps', configMap);
      project(folder, data, configMap, fsGroup);
    } else {
      // An emptyDir, or the token of the service account. Pods cannot reach the API server, so they need no token.
      chmodSync(folder, 0o777);
    }
    return folder;
  }
}
