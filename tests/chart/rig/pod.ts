/** The life of one pod: its network, its volumes, its containers with their restarts, and the status that the API server gets. */
import { chmodSync, existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Output } from '@kv/harness';
import type { KubeApiServer } from '@kv/harness/kubernetes';
import { Container, notRun, type Mount } from './container.js';
import { CLUSTER_DOMAIN } from './dns.js';
import { commandOf, variablesOf } from './environment.js';
import type { Image } from './images.js';
import { GATEWAY, type Network, type PodNetwork } from './network.js';
import type { ContainerSpec, Pod } from './objects.js';
import { runProbes } from './probes.js';
import type { Volumes } from './volumes.js';

/** A real kubelet waits for up to five minutes between restarts. */
const BACKOFF_MS_MAX = 10_000;
const RETRY_MS = 1000;
const GRACE_SECONDS = 30;

export interface Node {
  readonly api: KubeApiServer;
  readonly folder: string;
  readonly network: Network;
  readonly volumes: Volumes;
  readonly images: ReadonlyMap<string, Image>;
  isHeld(pod: Pod): boolean;
  log(line: string): void;
  /** Runs work in the background. If it fails, the rig fails. */
  spawn(work: Promise<void>): void;
}

interface Slot {
  readonly spec: ContainerSpec;
  container?: Container | undefined;
  starts: number;
  isReady: boolean;
  exitCode?: number;
}

const now = (): string => new Date().toISOString().replace(/\.\d+/, '');
const slotOf = (spec: ContainerSpec): Slot => ({ spec, starts: 0, isReady: false });

function statusOf({ spec, container, starts, isReady, exitCode }: Slot): object {
  const idle = exitCode === undefined ? { waiting: {} } : { terminated: { exitCode } };
  return {
    name: spec.name,
    image: spec.image,
    imageID: '',
    ready: isReady,
    restartCount: Math.max(0, starts - 1),
    state: container === undefined ? idle : { running: {} },
  };
}

export class RunningPod {
  readonly pod: Pod;
  /** The output of all its containers. Pods of the same name share the file. */
  readonly logFile: string;
  readonly #node: Node;
  readonly #folder: string;
  readonly #slots: readonly Slot[];
  readonly #stop = new AbortController();
  readonly #startTime = now();
  #network: PodNetwork | undefined;
  #volumes: ReadonlyMap<string, string> | undefined;
  #phase = 'Pending';
  #readiness = { status: 'False', lastTransitionTime: now() };
  #reported = Promise.resolve();

  constructor(node: Node, pod: Pod) {
    this.pod = pod;
    this.#node = node;
    this.#folder = join(node.folder, 'pods', pod.metadata.uid);
    this.logFile = join(node.folder, `${pod.metadata.namespace}.${pod.metadata.name}.log`);
    this.#slots = pod.spec.containers.map(slotOf);
    mkdirSync(this.#folder, { recursive: true });
  }

  /** The pod's address, while one of its containers runs. */
  get address(): string | undefined {
    const isRunning = this.#slots.some(({ container }) => container !== undefined);
    return isRunning ? this.#network?.address : undefined;
  }

  /** Resolves when no container runs or will run again, and the API server knows that. */
  async run(): Promise<void> {
    const network = await this.#node.network.addPod(this.#folder);
    this.#network = network;
    this.#report();
    const { initContainers = [], restartPolicy } = this.pod.spec;
    let isInitialized = true;
    for (const slot of initContainers.map(slotOf)) {
      await this.#supervise(slot, network, restartPolicy === 'Never' ? 'Never' : 'OnFailure');
      isInitialized = slot.exitCode === 0;
      if (!isInitialized) break;
    }
    const slots = isInitialized ? this.#slots : [];
    await Promise.all(slots.map((slot) => this.#supervise(slot, network, restartPolicy)));
    await network.remove();
    this.#phase = this.#slots.every(({ exitCode }) => exitCode === 0) ? 'Succeeded' : 'Failed';
    this.#report();
    await this.#reported;
  }

  /** Runs the preStop hooks, sends SIGTERM, and kills what is left after the grace period. */
  terminate(graceSeconds: number): void {
    if (this.#stop.signal.aborted && graceSeconds > 0) return;
    this.#stop.abort();
    for (const slot of this.#slots) this.#node.spawn(this.#stopContainer(slot, graceSeconds));
  }

  /** Kills the containers without a warning, as a power failure does. They restart unless the pod is held. */
  async crash(): Promise<void> {
    const containers = this.#slots.flatMap(({ container }) => container ?? []);
    for (const container of containers) container.signal('SIGKILL');
    await Promise.all(containers.map(({ exited }) => exited));
  }

  async exec(command: readonly string[]): Promise<Output> {
    const output = await this.#slots[0]?.container?.exec(command);
    return output ?? notRun('no container is running');
  }

  async #stopContainer({ spec, container }: Slot, graceSeconds: number): Promise<void> {
    if (container === undefined) return;
    const timer = setTimeout(() => {
      container.signal('SIGKILL');
    }, 1000 * graceSeconds);
    const hook = spec.lifecycle?.preStop?.exec;
    if (hook !== undefined && graceSeconds > 0) {
      const { stdout, stderr } = await container.exec(hook.command);
      this.#log(`preStop: ${(stdout + stderr).trim()}`);
    }
    container.signal('SIGTERM');
    await container.exited;
    clearTimeout(timer);
  }

  async #supervise(slot: Slot, network: PodNetwork, policy: string): Promise<void> {
    for (let backoffMs = 0; ; backoffMs = Math.min(2 * backoffMs + RETRY_MS, BACKOFF_MS_MAX)) {
      const container = await this.#start(slot, network);
      if (container === undefined) return;
      const exited = new AbortController();
      const probes = runProbes({
        spec: slot.spec,
        container,
        address: network.address,
        signal: exited.signal,
        onReadiness: (isReady) => {
          if (slot.isReady === isReady) return;
          slot.isReady = isReady;
          this.#log(isReady ? 'is ready' : 'is not ready');
          this.#report();
        },
        onDead: () => {
          this.#log('has failed its startup or liveness probe');
          this.#node.spawn(this.#stopContainer(slot, GRACE_SECONDS));
        },
      });
      this.#node.spawn(probes);
      const exitCode = await container.exited;
      exited.abort();
      Object.assign(slot, { container: undefined, isReady: false, exitCode });
      this.#log(`exited with ${exitCode}`);
      if (policy === 'Never' || (policy === 'OnFailure' && exitCode === 0)) return;
      this.#report();
      await this.#pause(backoffMs);
    }
  }

  /** Waits until everything that the container needs exists. Returns undefined if the pod is terminated first. */
  async #start(slot: Slot, network: PodNetwork): Promise<Container | undefined> {
    let problem = '';
    while (!this.#stop.signal.aborted) {
      try {
        const create = await this.#prepare(slot, network);
        if (this.#mayStart()) {
          slot.container = create();
          slot.starts += 1;
          if (this.#slots.includes(slot)) this.#phase = 'Running';
          this.#log(`started ${slot.spec.image}`);
          this.#report();
          return slot.container;
        }
      } catch (error) {
        if (problem !== String(error)) this.#log(`cannot start: ${String(error)}`);
        problem = String(error);
      }
      await this.#pause(RETRY_MS);
    }
    return undefined;
  }

  #mayStart(): boolean {
    return !this.#stop.signal.aborted && !this.#node.isHeld(this.pod);
  }

  async #prepare({ spec, starts }: Slot, network: PodNetwork): Promise<() => Container> {
    const { pod } = this;
    const image = this.#node.images.get(spec.image);
    if (image === undefined) throw new Error(`the image ${spec.image} does not exist`);
    const volumes = (this.#volumes ??= await this.#node.volumes.prepare(pod, this.#folder));
    const variables = await variablesOf(this.#node.api, pod, spec, network.address);
    const hostname = pod.spec.hostname ?? pod.metadata.name;
    return () =>
      new Container({
        folder: join(this.#folder, `${spec.name}-${starts}`),
        logFile: this.logFile,
        image,
        hostname,
        networkFile: network.namespaceFile,
        mounts: [...this.#nameFiles(hostname, network.address), ...this.#mounts(spec, volumes)],
        variables,
        command: commandOf(spec, image, variables),
        security: { ...pod.spec.securityContext, ...spec.securityContext },
      });
  }

  #mounts({ volumeMounts = [] }: ContainerSpec, volumes: ReadonlyMap<string, string>): Mount[] {
    return volumeMounts.map(({ name, mountPath, subPath = '', readOnly }) => {
      const source = join(volumes.get(name) ?? '', subPath);
      if (!existsSync(source)) {
        mkdirSync(source, { recursive: true });
        chmodSync(source, statSync(volumes.get(name) ?? '').mode);
      }
      const isFile = statSync(source).isFile();
      return { source, target: mountPath, isFile, isReadOnly: readOnly === true };
    });
  }

  #nameFiles(hostname: string, address: string): Mount[] {
    const { metadata, spec } = this.pod;
    const domain = `${metadata.namespace}.svc.${CLUSTER_DOMAIN}`;
    const fullName = spec.subdomain === undefined ? '' : `${hostname}.${spec.subdomain}.${domain}`;
    const files = {
      hosts: `127.0.0.1 localhost\n${address} ${fullName} ${hostname}\n`,
      'resolv.conf': `search ${domain} svc.${CLUSTER_DOMAIN} ${CLUSTER_DOMAIN}\nnameserver ${GATEWAY}\noptions ndots:5\n`,
    };
    return Object.entries(files).map(([name, text]) => {
      const source = join(this.#folder, name);
      writeFileSync(source, text);
      return { source, target: `/etc/${name}`, isFile: true, isReadOnly: true };
    });
  }

  /** Sends the status that the pod has when its turn comes, so an older one never overwrites a newer one. */
  #report(): void {
    this.#reported = this.#reported.then(async () => {
      const { namespace, name, uid } = this.pod.metadata;
      const ready = this.#slots.every(({ isReady }) => isReady) ? 'True' : 'False';
      if (ready !== this.#readiness.status) {
        this.#readiness = { status: ready, lastTransitionTime: now() };
      }
      const status = {
        phase: this.#phase,
        startTime: this.#startTime,
        podIP: this.#network?.address,
        podIPs: [{ ip: this.#network?.address }],
        conditions: ['Ready', 'ContainersReady'].map((type) => ({ type, ...this.#readiness })),
        containerStatuses: this.#slots.map(statusOf),
      };
      const path = `/api/v1/namespaces/${namespace}/pods/${name}/status`;
      for (;;) {
        const body = { metadata: { uid }, status };
        const { status: code, text } = await this.#node.api.send(path, { method: 'PATCH', body });
        // A pod that was deleted by force is gone, or has a successor with another UID.
        if (code === 200 || code === 404 || text.includes('metadata.uid')) return;
        if (code === 400 || code === 422) throw new Error(`${path}: ${text}`);
        await delay(RETRY_MS);
      }
    });
    this.#node.spawn(this.#reported);
  }

  #log(text: string): void {
    this.#node.log(`${this.pod.metadata.namespace}/${this.pod.metadata.name} ${text}`);
  }

  async #pause(ms: number): Promise<void> {
    await delay(ms, undefined, { signal: this.#stop.signal }).catch(() => undefined);
  }
}
