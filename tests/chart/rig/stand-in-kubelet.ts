/** Stands in for the kubelets of all nodes: it runs each pod that the scheduler has bound, and completes its deletion. */
import type { Output } from '@kv/harness';
import { notRun } from './container.js';
import { Kubelet, type KubeletOptions } from './kubelet.js';
import type { Pod } from './objects.js';
import { RunningPod, type Node } from './pod.js';

interface Entry {
  readonly running: RunningPod;
  readonly ended: Promise<void>;
  isDeleted: boolean;
}

export class StandInKubelet extends Kubelet {
  readonly #node: Node;
  /** By UID. */
  readonly #pods = new Map<string, Entry>();
  readonly #held = new Set<string>();

  constructor(options: KubeletOptions) {
    super(options);
    this.#node = {
      ...options,
      volumes: this.volumes,
      isHeld: ({ metadata }) => this.#held.has(`${metadata.namespace}/${metadata.name}`),
      spawn: (work) => {
        this.spawn(work);
      },
    };
  }

  addresses(namespace: string): ReadonlyMap<string, string> {
    return new Map(
      this.#podsIn(namespace).flatMap(({ pod: { metadata }, address }) => {
        const name = metadata.labels?.['statefulset.kubernetes.io/pod-name'];
        return name === undefined || address === undefined ? [] : [[name, address] as const];
      }),
    );
  }

  async exec(namespace: string, name: string, command: readonly string[]): Promise<Output> {
    const running = this.#podsIn(namespace).findLast(({ pod }) => pod.metadata.name === name);
    return (await running?.exec(command)) ?? notRun(`there is no pod ${name}`);
  }

  async hold(namespace: string, name: string): Promise<() => void> {
    this.#held.add(`${namespace}/${name}`);
    const named = this.#podsIn(namespace).filter(({ pod }) => pod.metadata.name === name);
    await Promise.all(named.map((running) => running.crash()));
    return () => {
      this.#held.delete(`${namespace}/${name}`);
    };
  }

  protected async endPods(): Promise<void> {
    const entries = [...this.#pods.values()];
    for (const { running } of entries) running.terminate(0);
    await Promise.allSettled(entries.map(({ ended }) => ended));
  }

  #podsIn(namespace: string): readonly RunningPod[] {
    const all = [...this.#pods.values()].map(({ running }) => running);
    return all.filter(({ pod }) => pod.metadata.namespace === namespace);
  }

  protected update(pod: Pod, isGone: boolean): void {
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
