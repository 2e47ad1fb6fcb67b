/** What the rig needs of a kubelet, whether it is the stand-in or the real one. Both get their DNS and their volumes from here. */
import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import type { Output } from '@kv/harness';
import type { KubeApiServer } from '@kv/harness/kubernetes';
import { Dns, type EndpointSlice } from './dns.js';
import type { Image } from './images.js';
import type { Network } from './network.js';
import { follow, type Change, type Pod } from './objects.js';
import { Volumes, type Claim } from './volumes.js';

export interface KubeletOptions {
  readonly api: KubeApiServer;
  readonly folder: string;
  readonly network: Network;
  readonly images: ReadonlyMap<string, Image>;
  readonly log: (line: string) => void;
}

export abstract class Kubelet {
  readonly dns: Dns = new Dns();
  readonly volumes: Volumes;
  protected readonly api: KubeApiServer;
  readonly #stop = new AbortController();
  #failure: Error | undefined;

  constructor({ api, folder }: KubeletOptions) {
    this.api = api;
    this.volumes = new Volumes(api, join(folder, 'volumes'));
    setMaxListeners(0, this.#stop.signal);
  }

  async start(): Promise<void> {
    await this.dns.listen();
    this.#follow<EndpointSlice>('/apis/discovery.k8s.io/v1/endpointslices', (slice, isGone) => {
      this.dns.update(slice, isGone);
    });
    this.#follow<Claim>('/api/v1/persistentvolumeclaims', (claim) => {
      this.spawn(this.volumes.provision(claim));
    });
    this.#follow<Pod>('/api/v1/pods?fieldSelector=spec.nodeName!%3D', (pod, isGone) => {
      this.update(pod, isGone);
    });
  }

  check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** The addresses of the pods of StatefulSets that have a running container, ready or not, by the pod's name. */
  abstract addresses(namespace: string): ReadonlyMap<string, string>;

  /** Runs a command in the pod's first container. */
  abstract exec(namespace: string, name: string, command: readonly string[]): Promise<Output>;

  async end(): Promise<void> {
    this.#stop.abort();
    await this.endPods();
    this.dns.close();
  }

  /** Receives each change of a pod that the scheduler has bound. */
  protected abstract update(pod: Pod, isGone: boolean): void;

  protected abstract endPods(): Promise<void>;

  /** Lets work go on in the background. If it fails, `check` throws. */
  protected spawn(work: Promise<void>): void {
    work.catch((cause: unknown) => {
      if (this.#stop.signal.aborted) return;
      this.#failure ??= new Error(`the kubelet failed: ${String(cause)}`, { cause });
    });
  }

  #follow<T>(path: string, onChange: Change<T>): void {
    this.spawn(follow(this.api, path, this.#stop.signal, onChange));
  }
}
