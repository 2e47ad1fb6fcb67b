/** The fields of Kubernetes' objects that the rig reads, and a way to follow all objects of one kind. */
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import type { KubeApiServer } from '@kv/harness/kubernetes';

export interface Metadata {
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
  readonly generation?: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
}

export interface Action {
  readonly exec?: { readonly command: readonly string[] };
  readonly httpGet?: { readonly path: string; readonly port: number | string; scheme: string };
  readonly tcpSocket?: { readonly port: number | string };
}

export interface Probe extends Action {
  readonly initialDelaySeconds?: number;
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
}

export interface SecurityContext {
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
  readonly fsGroup?: number;
  readonly fsGroupChangePolicy?: string;
  readonly readOnlyRootFilesystem?: boolean;
}

export interface Reference {
  readonly name: string;
  readonly optional?: boolean;
}

export interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly secretKeyRef?: Reference & { readonly key: string };
    readonly configMapKeyRef?: Reference & { readonly key: string };
  };
}

export interface ContainerSpec {
  readonly name: string;
  readonly image: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly Variable[];
  readonly envFrom?: readonly { secretRef?: Reference; configMapRef?: Reference }[];
  readonly ports?: readonly { readonly name?: string; readonly containerPort: number }[];
  readonly volumeMounts?: readonly {
    readonly name: string;
    readonly mountPath: string;
    readonly subPath?: string;
    readonly readOnly?: boolean;
  }[];
  readonly securityContext?: SecurityContext;
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly lifecycle?: { readonly preStop?: Action };
}

export interface Projection {
  readonly defaultMode: number;
  readonly optional?: boolean;
  readonly items?: readonly { readonly key: string; readonly path: string }[];
}

export interface Volume {
  readonly name: string;
  readonly persistentVolumeClaim?: { readonly claimName: string; readonly readOnly?: boolean };
  readonly secret?: Projection & { readonly secretName: string };
  readonly configMap?: Projection & { readonly name: string };
}

export interface Pod {
  readonly metadata: Metadata;
  readonly spec: {
    readonly nodeName: string;
    readonly hostname?: string;
    readonly subdomain?: string;
    readonly restartPolicy: 'Always' | 'OnFailure' | 'Never';
    readonly securityContext?: SecurityContext;
    readonly initContainers?: readonly ContainerSpec[];
    readonly containers: readonly ContainerSpec[];
    readonly volumes?: readonly Volume[];
  };
}

export type Change<T> = (object: T, isDeleted: boolean) => void;

/** Calls `onChange` for each object at `path`, and then for each change. It throws if the watch cannot be resumed. */
export async function follow<T>(
  api: KubeApiServer,
  path: string,
  signal: AbortSignal,
  onChange: Change<T>,
): Promise<void> {
  const list = JSON.parse(await api.call(path)) as {
    metadata: { resourceVersion: string };
    items: T[];
  };
  for (const item of list.items) onChange(item, false);
  let version = list.metadata.resourceVersion;
  const watch = `${path}${path.includes('?') ? '&' : '?'}watch=1&allowWatchBookmarks=true`;
  for (;;) {
    const input = await api.open(`${watch}&resourceVersion=${version}`, { signal });
    // An API server that is still filling its cache refuses the watch.
    if (input.statusCode !== 200) {
      input.resume();
      await delay(1000, undefined, { signal });
      continue;
    }
    for await (const line of createInterface({ input })) {
      const { type, object } = JSON.parse(line) as { type: string; object: T & typeof list };
      if (type === 'ERROR') throw new Error(`the watch of ${path} failed: ${line}`);
      version = object.metadata.resourceVersion;
      if (type !== 'BOOKMARK') onChange(object, type === 'DELETED');
    }
  }
}

/** Returns the contents of a Secret or a ConfigMap by key. A missing one is empty if it is optional. */
export async function dataOf(
  api: KubeApiServer,
  namespace: string,
  kind: 'secrets' | 'configmaps',
  { name, optional }: Reference,
): Promise<ReadonlyMap<string, Buffer>> {
  const { status, text } = await api.send(`/api/v1/namespaces/${namespace}/${kind}/${name}`);
  if (status === 404 && optional === true) return new Map();
  if (status !== 200) throw new Error(`${kind}/${name} has status ${status}`);
  const { data = {} } = JSON.parse(text) as { data?: Record<string, string> };
  const encoding = kind === 'secrets' ? 'base64' : 'utf8';
  return new Map(Object.entries(data).map(([key, value]) => [key, Buffer.from(value, encoding)]));
}
