/** Stands in for the kubelets of all nodes: it runs each pod that the scheduler has bound, and completes its deletion. */
import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import type { Output } from '@kv/harness';
import type { KubeApiServer } from '@kv/harness/kubernetes';
import { notRun } from './container.js';
import { Dns, type EndpointSlice } from './dns.js';
import type { Image } from './images.js';
import type { Network } from './network.js';
import { follow, type Change, type Pod } from './objects.js';
import { RunningPod, type Node } from './pod.js';
import { Volumes, type Claim } from './volumes.js';

export interface KubeletOptions {
  readonly api: KubeApiServer;
  readonly folder: string;
  readonly network: Network;
  readonly images: ReadonlyMap<string, Image>;
  readonly log: (line: string) => void;
}

interface Entry {
  readonly running: RunningPod;
  readonly ended: Promise<void>;
  isDeleted: boolean;
}

export class Kubelet {
  readonly dns: Dns = new Dns();
  readonly volumes: Volumes;
  readonly #node: Node;
  readonly #stop = new AbortController();
  /** By UID. */
  readonly #pods = new Map<string, Entry>();
  readonly #held = new Set<string>();
  #failure: Error | undefined;

  constructor(options: KubeletOptions) {
    this.volumes = new Volumes(options.api, join(options.folder, 'volumes'));
    this.#node = {
      ...options,
      volumes: this.volumes,
      isHeld: ({ metadata }) => this.#held.has(`${metadata.namespace}/${metadata.name}`),
      spawn: (work) => {
        work.catch((cause: unknown) => {
          if (this.#stop.signal.aborted) return;
          this.#failure ??= new Error(`the kubelet failed: ${String(cause)}`, { cause });
        });
      },
    };
    setMaxListeners(0, this.#stop.signal);
  }

  async start(): Promise<void> {
    await this.dns.listen();
    this.#follow<EndpointSlice>('/apis/discovery.k8s.io/v1/endpointslices', (slice, isGone) => {
      this.dns.update(slice, isGone);
    });
    this.#follow<Claim>('/api/v1/persistentvolumeclaims', (claim) => {
      this.#node.spawn(this.volumes.provision(claim));
    });
    this.#follow<Pod>('/api/v1/pods?fieldSelector=spec.nodeName!%3D', (pod, isGone) => {
      this.#update(pod, isGone);
    });
  }

  check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** The addresses of the pods of StatefulSets that have a running container, ready or not, by the pod's name. */
  addresses(namespace: string): ReadonlyMap<string, string> {
    return new Map(
      this.#podsIn(namespace).flatMap(({ pod: { metadata }, address }) => {
        const name = metadata.labels?.['statefulset.kubernetes.io/pod-name'];
        return name === undefined || address === undefined ? [] : [[name, address] as const];
      }),
    );
  }

  /** Runs a command in the pod's first container. */
  async exec(namespace: string, name: string, command: readonly string[]): Promise<Output> {
    const running = this.#podsIn(namespace).findLast(({ pod }) => pod.metadata.name === name);
    return (await running?.exec(command)) ?? notRun(`there is no pod ${name}`);
  }

  /** Kills the containers of the pod with this name, and starts none until the returned function is called. */
  async hold(namespace: string, name: string): Promise<() => void> {
    this.#held.add(`${namespace}/${name}`);
    const named = this.#podsIn(namespace).filter(({ pod }) => pod.metadata.name === name);
    await Promise.all(named.map((running) => running.crash()));
    return () => {
      this.#held.delete(`${namespace}/${name}`);
    };
  }

  async end(): Promise<void> {
    this.#stop.abort();
    const entries = [...this.#pods.values()];
    for (const { running } of entries) running.terminate(0);
    await Promise.allSettled(entries.map(({ ended }) => ended));
    this.dns.close();
  }

  #follow<T>(path: string, onChange: Change<T>): void {
    this.#node.spawn(follow(this.#node.api, path, this.#stop.signal, onChange));
  }

  #podsIn(namespace: string): readonly RunningPod[] {
    const all = [...this.#pods.values()].map(({ running }) => running);
    return all.filter(({ pod }) => pod.metadata.namespace === namespace);
  }

  #update(pod: Pod, isGone: boolean): void {
    const { uid, deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata;
    let entry = this.#pods.get(uid);
    if (entry === undefined) {
      const running = new RunningPod(this.#node, pod);
      entry = { running, ended: running.run(), isDeleted: false };
      this.#pods.set(uid, entry);
      this.#node.spawn(entry.ended);
    }
    if (deletionTimestamp === undefined && !isGone) return;
    entry.running.terminate(isGone ? 0 : deletionGracePeriodSeconds);
    if (!entry.isDeleted) this.#node.spawn(entry.ended.then(() => this.#remove(pod)));
    entry.isDeleted = true;
  }

  async #remove({ metadata: { namespace, name, uid } }: Pod): Promise<void> {
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
    const body = { gracePeriodSeconds: 0, preconditions: { uid } };
    // The statuses 404 and 409 mean that the pod is already gone.
    for (let status = 500; status >= 500 || status === 429;) {
      ({ status } = await this.#node.api.send(path, { method: 'DELETE', body }));
    }
  }
}
