/** A Kubernetes cluster in which pods really run: the real API server, controllers and scheduler, and a stand-in for the kubelets. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Member, need, type SkipReason } from '@kv/harness';
import { ControlPlane, needControlPlane, type KubeApiServer } from '@kv/harness/kubernetes';
import { helm, needHelm, textOf } from './helm.js';
import type { Image } from './images.js';
import type { Kubelet, KubeletOptions } from './kubelet.js';
import { Network } from './network.js';
import type { Metadata } from './objects.js';
import { canSandbox, isInSandbox } from './sandbox.js';
import { StandInKubelet } from './stand-in-kubelet.js';

/** Only a failure takes this long, even on a very busy machine. */
const PATIENCE_MS = 600_000;
const POLL_MS = 500;
const LOG_LINES = 12;
const NODES = 5;

/** The controllers that act on a chart's objects. The others would only cost CPU time. */
const CONTROLLERS = [
  ...['statefulset', 'job', 'disruption', 'endpointslice', 'garbage-collector', 'namespace'],
  ...['persistentvolume-binder', 'persistentvolumeclaim-protection', 'persistentvolume-protection'],
  ...['serviceaccount', 'node-lifecycle'],
].map((name) => `${name}-controller`);

export interface RigOptions {
  /** Gets a line whenever a container starts, exits or changes its readiness. */
  readonly log: (line: string) => void;
  /** Creates a kubelet that registers a node of its own. By default, the stand-in serves several fake nodes. */
  readonly kubelet?: (options: KubeletOptions) => Kubelet;
}

interface StatefulSet {
  readonly metadata: Metadata;
  readonly spec: { readonly replicas: number };
  readonly status: Readonly<Record<string, number | undefined>>;
}

/** The need of a test that packs an image and runs it on the rig. */
export const needRig = (): SkipReason =>
  needControlPlane() ??
  needHelm() ??
  need.programs('apt-get', 'dpkg-deb') ??
  need.that(canSandbox(), 'namespaces, bridges or overlays for pods cannot be created');

export class Rig {
  /** The images that the nodes have, by the name that a pod gives. */
  readonly images: Map<string, Image> = new Map();
  readonly kubelet: Kubelet;
  readonly api: KubeApiServer;
  /** Has the log of each pod, and the volumes. */
  readonly folder: string = mkdtempSync(join(tmpdir(), 'node-'));
  readonly #plane: ControlPlane;
  readonly #cleanUp: AsyncDisposableStack;
  #files = 0;

  private constructor(
    plane: ControlPlane,
    network: Network,
    { log, kubelet = (options) => new StandInKubelet(options) }: RigOptions,
    cleanUp: AsyncDisposableStack,
  ) {
    const { folder, images } = this;
    this.#plane = plane;
    this.#cleanUp = cleanUp;
    this.api = plane.api;
    this.kubelet = kubelet({ api: plane.api, folder, network, images, log });
    cleanUp.defer(() => this.kubelet.end());
  }

  static async start(options: RigOptions): Promise<Rig> {
    if (!isInSandbox()) throw new Error('Call enterSandbox first.');
    await using stack = new AsyncDisposableStack();
    const network = await Network.create();
    const store = stack.use(await Member.start({ args: ['--unsafe-no-fsync'] }));
    const plane = stack.use(
      await ControlPlane.start({
        store: { endpoints: [store.clientUrl] },
        nodes: options.kubelet === undefined ? NODES : 0,
        ignoresPods: true,
        managerFlags: [`--controllers=${CONTROLLERS.join()}`, '--pvclaimbinder-sync-period=2s'],
      }),
    );
    const rig = new Rig(plane, network, options, stack.move());
    await rig.kubelet.start();
    return rig;
  }

  /** Returns helm's output, and throws if it fails. */
  helm(...args: readonly string[]): Promise<string> {
    return textOf(helm(`--kubeconfig=${this.api.kubeconfigFile}`, ...args));
  }

  /** Returns kubectl's output, and throws if it fails. */
  kubectl(...args: readonly string[]): Promise<string> {
    return textOf(this.api.kubectl(...args));
  }

  /** Writes a value as JSON, which is YAML too, and returns the file. */
  fileOf(value: object): string {
    const file = join(this.folder, `input-${this.#files++}.json`);
    writeFileSync(file, JSON.stringify(value));
    return file;
  }

  async apply(namespace: string, ...items: readonly object[]): Promise<void> {
    const file = this.fileOf({ apiVersion: 'v1', kind: 'List', items });
    // To validate, kubectl first fetches the API's schema, and on a busy machine it gives up on that.
    const flags = ['--validate=false', `--namespace=${namespace}`, `--filename=${file}`];
    await this.kubectl('apply', ...flags);
  }

  /** Creates a namespace that enforces this pod security standard. */
  async createNamespace(name: string, standard: 'restricted' | 'baseline'): Promise<void> {
    const metadata = { name, labels: { 'pod-security.kubernetes.io/enforce': standard } };
    await this.api.call('/api/v1/namespaces', { method: 'POST', body: { metadata } });
    const account = `/api/v1/namespaces/${name}/serviceaccounts/default`;
    await this.until(`${account} exists`, () => this.exists(account));
  }

  async exists(path: string): Promise<boolean> {
    return (await this.api.send(path)).status !== 404;
  }

  folderOfClaim(namespace: string, claim: string): Promise<string> {
    return this.kubelet.volumes.folderOfClaim(namespace, claim);
  }

  /** Kills the containers of a pod, and starts none until the returned function is called. */
  hold(namespace: string, pod: string): Promise<() => void> {
    assert.ok(this.kubelet instanceof StandInKubelet, 'a real kubelet cannot hold a pod');
    return this.kubelet.hold(namespace, pod);
  }

  /** Polls until `holds` returns true. An error of `holds` means "not yet". */
  async until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
    const deadlineMs = performance.now() + PATIENCE_MS;
    for (let last = ''; ;) {
      this.#plane.check();
      this.kubelet.check();
      try {
        if (await holds()) return;
      } catch (error) {
        last = `: ${String(error)}`;
      }
      if (performance.now() > deadlineMs) throw new Error(`waited in vain until ${what}${last}`);
      await delay(POLL_MS);
    }
  }

  /** Waits until the StatefulSet has exactly its pods, and all are ready and have its newest template. */
  untilRolledOut(namespace: string, name: string): Promise<void> {
    const path = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${name}`;
    return this.until(`${namespace}/${name} is rolled out`, async () => {
      const { metadata, spec, status } = JSON.parse(await this.api.call(path)) as StatefulSet;
      const counts = ['replicas', 'readyReplicas', 'updatedReplicas'];
      return (
        status['observedGeneration'] === metadata.generation &&
        counts.every((count) => (status[count] ?? 0) === spec.replicas)
      );
    });
  }

  /** Everything that the pods of this name have written. */
  logOf(namespace: string, pod: string): string {
    return readFileSync(join(this.folder, `${namespace}.${pod}.log`), 'utf8');
  }

  /** The last lines of each pod in a namespace, for the report of a failure. */
  lastLines(namespace: string): string {
    return readdirSync(this.folder)
      .filter((name) => name.startsWith(`${namespace}.`) && name.endsWith('.log'))
      .flatMap((name) => {
        const lines = readFileSync(join(this.folder, name), 'utf8').trimEnd().split('\n');
        return [`--- ${name}`, ...lines.slice(-LOG_LINES).map((line) => line.slice(0, 600))];
      })
      .join('\n');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanUp.disposeAsync();
  }
}
