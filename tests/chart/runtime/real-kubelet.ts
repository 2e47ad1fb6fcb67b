/** Runs Kubernetes' own kubelet on containerd and runc, and records what it reports about the containers. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, succeed, type Output } from '@kv/harness';
import { kubernetesProgram, Service } from '@kv/harness/kubernetes';
import { CLUSTER_DOMAIN } from '../rig/dns.js';
import { Kubelet, type KubeletOptions } from '../rig/kubelet.js';
import { GATEWAY } from '../rig/network.js';
import type { Pod } from '../rig/objects.js';

const CONFIGURATION = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  // Only the API server can reach this address, for `kubectl exec` and `kubectl logs`.
  address: '127.0.0.1',
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: 'AlwaysAllow' },
  containerRuntimeEndpoint: 'unix:///run/containerd/containerd.sock',
  cgroupDriver: 'cgroupfs',
  clusterDNS: [GATEWAY],
  clusterDomain: CLUSTER_DOMAIN,
  resolvConf: '',
  makeIPTablesUtilChains: false,
  volumePluginDir: '/var/lib/volume-plugins',
  failSwapOn: false,
  oomScoreAdj: 0,
  // The machine's disk may be mostly full, and a deleted image could not be pulled again.
  imageGCHighThresholdPercent: 100,
  evictionHard: { 'nodefs.available': '100Mi' },
};

interface State {
  readonly running?: object;
  readonly terminated?: { containerID: string; exitCode: number; reason: string };
}

interface ReportedPod extends Pod {
  readonly status: {
    readonly podIP?: string;
    readonly containerStatuses?: readonly {
      containerID?: string;
      state: State;
      lastState: State;
    }[];
  };
}

export interface ContainerExit {
  readonly pod: string;
  readonly exitCode: number;
  /** `Completed`, `Error` or `OOMKilled`. */
  readonly reason: string;
}

export interface RunningContainer {
  readonly pod: string;
  readonly address: string;
  /** The folder of its memory cgroup. */
  readonly cgroup: string;
}

export class RealKubelet extends Kubelet {
  readonly #runtime: string;
  readonly #images: readonly string[];
  readonly #configFile: string;
  readonly #containerd: Service;
  readonly #kubelet: Service;
  /** By UID. */
  readonly #pods = new Map<string, ReportedPod>();
  /** By the container's ID. */
  readonly #exits = new Map<string, ContainerExit>();

  /** `runtime` is the folder of `unpackRuntime`, whose programs must be in the PATH. `image` is the file of our image. */
  constructor(options: KubeletOptions, runtime: string, image: string) {
    super(options);
    this.#runtime = runtime;
    this.#images = [join(runtime, 'pause.tar'), image];
    this.#configFile = join(options.folder, 'kubelet.json');
    this.#containerd = new Service('containerd', options.folder, 'containerd');
    this.#kubelet = new Service('kubelet', options.folder, kubernetesProgram('kubelet'));
  }

  override async start(): Promise<void> {
    await super.start();
    this.#containerd.start([`--config=${join(this.#runtime, 'containerd.toml')}`]);
    await eventually(() => {
      this.#containerd.check();
      return succeed('ctr', ['version']);
    });
    for (const file of this.#images) {
      await succeed('ctr', ['--namespace=k8s.io', 'image', 'import', file]);
    }
    writeFileSync(this.#configFile, JSON.stringify(CONFIGURATION));
    this.#kubelet.start([
      `--config=${this.#configFile}`,
      `--kubeconfig=${this.api.kubeconfigFile}`,
      `--node-ip=${GATEWAY}`,
    ]);
  }

  override check(): void {
    super.check();
    this.#containerd.check();
    this.#kubelet.check();
  }

  /** Every container that has exited so far, also those of deleted pods. */
  get exits(): readonly ContainerExit[] {
    return [...this.#exits.values()];
  }

  /** The running containers of StatefulSets. */
  containers(namespace: string): readonly RunningContainer[] {
    return [...this.#pods.values()].flatMap(({ metadata, status }) => {
      const pod = metadata.labels?.['statefulset.kubernetes.io/pod-name'];
      const [container] = status.containerStatuses ?? [];
      const { podIP: address } = status;
      if (metadata.namespace !== namespace || pod === undefined) return [];
      if (container?.state.running === undefined || address === undefined) return [];
      const id = container.containerID?.replace('containerd://', '') ?? '';
      // A pod is burstable if its limits differ from its requests, as they do without a CPU limit.
      const cgroup = `/sys/fs/cgroup/memory/kubepods/burstable/pod${metadata.uid}/${id}`;
      return [{ pod, address, cgroup }];
    });
  }

  addresses(namespace: string): ReadonlyMap<string, string> {
    return new Map(this.containers(namespace).map(({ pod, address }) => [pod, address]));
  }

  exec(namespace: string, name: string, command: readonly string[]): Promise<Output> {
    return this.api.kubectl(`--namespace=${namespace}`, 'exec', name, '--', ...command);
  }

  protected update(pod: ReportedPod, isGone: boolean): void {
    const { name, uid } = pod.metadata;
    if (isGone) this.#pods.delete(uid);
    else this.#pods.set(uid, pod);
    for (const { state, lastState } of pod.status.containerStatuses ?? []) {
      for (const { terminated } of [lastState, state]) {
        if (terminated === undefined) continue;
        const { containerID, exitCode, reason } = terminated;
        this.#exits.set(containerID, { pod: name, exitCode, reason });
      }
    }
  }

  /** The containers outlive containerd, and exit with the sandbox. */
  protected async endPods(): Promise<void> {
    await this.#kubelet.stop();
    await this.#containerd.stop();
  }
}
