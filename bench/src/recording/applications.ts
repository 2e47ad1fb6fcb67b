/** Makes up varied applications, with what Helm charts and service meshes usually put into a deployment. */
import type { Manifest } from '@kv/harness/kubernetes';
import type { Random } from '../kubernetes/random.js';
import { WORDS } from './vocabulary.js';

const APPLICATIONS_PER_NAMESPACE = 4;

export interface Application {
  readonly namespace: string;
  readonly image: string;
  /** The objects that the pods refer to. */
  readonly companions: readonly Manifest[];
  readonly deploymentOf: (replicas: number) => Manifest;
}

const fieldOf = (name: string, fieldPath: string): object => ({
  name,
  valueFrom: { fieldRef: { fieldPath } },
});

/** Sidecars are the same in every application that has them, as in a real cluster. */
const PROXY = {
  name: 'mesh-proxy',
  image: 'registry.example.test/mesh/proxy:1.27.3',
  args: ['proxy', 'sidecar', '--domain=$(POD_NAMESPACE).svc.cluster.local', '--log-level=warning'],
  ports: [{ name: 'proxy-metrics', containerPort: 15_090 }],
  env: [
    fieldOf('POD_NAME', 'metadata.name'),
    fieldOf('POD_NAMESPACE', 'metadata.namespace'),
    fieldOf('INSTANCE_IP', 'status.podIP'),
    { name: 'CA_ADDRESS', value: 'mesh-control.mesh-system.svc:15012' },
    { name: 'TRUST_DOMAIN', value: 'cluster.local' },
  ],
  resources: { requests: { cpu: '10m', memory: '40Mi' }, limits: { cpu: '2', memory: '1Gi' } },
  readinessProbe: { httpGet: { path: '/healthz/ready', port: 15_021 }, periodSeconds: 15 },
  securityContext: {
    runAsUser: 1337,
    readOnlyRootFilesystem: true,
    capabilities: { drop: ['ALL'] },
  },
};
const LOG_FORWARDER = {
  name: 'log-forwarder',
  image: 'registry.example.test/observability/forwarder:4.1.1',
  env: [fieldOf('NODE_NAME', 'spec.nodeName')],
  resources: { requests: { cpu: '5m', memory: '24Mi' } },
};

export class ApplicationMaker {
  readonly #random: Random;
  readonly #names = new Set<string>();
  #namespace = '';

  constructor(random: Random) {
    this.#random = random;
  }

  next(): Application {
    if (this.#names.size % APPLICATIONS_PER_NAMESPACE === 0) this.#namespace = this.#words(2, '-');
    let name = this.#words(2, '-');
    while (this.#names.has(name)) name = this.#words(2, '-');
    this.#names.add(name);
    const namespace = this.#namespace;
    const version = this.#pick([this.#version(), this.#hex(12), this.#hex(40)]);
    const image = `registry.example.test/${this.#words(1)}/${name}:${version}`;
    const selector = { [this.#pick(['app', 'app.kubernetes.io/name'])]: name };
    const labels = {
      ...selector,
      ...this.#maybe(60, {
        'app.kubernetes.io/instance': `${name}-${this.#words(1)}`,
        'app.kubernetes.io/managed-by': 'Helm',
        'app.kubernetes.io/version': version,
        'helm.sh/chart': `${name}-${this.#version()}`,
      }),
      ...this.#record(this.#random.below(4), () => [this.#words(1), this.#words(2, '-')]),
    };
    const port = this.#pick([80, 3000, 8000, 8080, 8443, 9000 + this.#random.below(1000)]);
    const template = {
      metadata: { labels, annotations: this.#annotations(port) },
      spec: this.#podSpec(name, image, port, selector),
    };
    const metadata = { name, namespace, labels };
    const settings = this.#record(1 + this.#random.below(20), () => [
      this.#words(2, '.'),
      this.#value(),
    ]);
    const secrets = this.#record(1 + this.#random.below(4), () => [this.#words(1), this.#hex(48)]);
    return {
      namespace,
      image,
      companions: [
        { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
        { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: settings },
        { apiVersion: 'v1', kind: 'Secret', metadata, stringData: secrets },
        { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector, ports: [{ port }] } },
      ],
      deploymentOf: (replicas) => ({
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        metadata,
        spec: { replicas, selector: { matchLabels: selector }, template },
      }),
    };
  }

  #annotations(port: number): object {
    return {
      ...this.#maybe(50, { 'checksum/config': this.#hex(64) }),
      ...this.#maybe(25, { 'checksum/secret': this.#hex(64) }),
      ...this.#maybe(50, { 'prometheus.io/scrape': 'true', 'prometheus.io/port': String(port) }),
      ...this.#record(this.#random.below(3), () => [
        `${this.#words(1)}.example.test/${this.#words(1)}`,
        this.#value(),
      ]),
    };
  }

  #podSpec(name: string, image: string, port: number, matchLabels: object): object {
    const volumes = this.#list(this.#random.below(4), (n) => ({
      name: `${this.#words(1)}-${n}`,
      ...this.#pick([{ configMap: { name } }, { secret: { secretName: name } }, { emptyDir: {} }]),
    }));
    const volumeMounts = volumes.map((volume) => ({
      name: volume.name,
      mountPath: `${this.#pick(['/etc', '/var/lib', '/opt'])}/${volume.name}`,
      ...this.#maybe(50, { readOnly: true }),
    }));
    const labelSelector = { matchLabels };
    const podAffinityTerm = { labelSelector, topologyKey: 'kubernetes.io/hostname' };
    const spread = { maxSkew: 1, topologyKey: 'topology.kubernetes.io/zone', labelSelector };
    const setUp = {
      name: this.#words(2, '-'),
      image,
      command: ['/bin/sh', '-c', this.#words(5, ' ')],
    };
    return {
      containers: [
        { ...this.#container(name, port), image, volumeMounts },
        ...(this.#chance(25) ? [PROXY] : []),
        ...(this.#chance(15) ? [LOG_FORWARDER] : []),
      ],
      volumes,
      ...this.#maybe(20, { initContainers: [setUp] }),
      ...this.#maybe(60, { serviceAccountName: name }),
      ...this.#maybe(30, { imagePullSecrets: [{ name: this.#words(2, '-') }] }),
      ...this.#maybe(40, {
        securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000 },
      }),
      ...this.#maybe(30, { nodeSelector: { 'kubernetes.io/os': 'linux' } }),
      ...this.#maybe(20, { tolerations: [{ key: this.#words(1), operator: 'Exists' }] }),
      ...this.#maybe(20, {
        topologySpreadConstraints: [{ ...spread, whenUnsatisfiable: 'ScheduleAnyway' }],
      }),
      ...this.#maybe(25, {
        affinity: {
          podAntiAffinity: {
            preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }],
          },
        },
      }),
    };
  }

  #container(name: string, port: number): object {
    const probe = (): object => ({
      ...this.#pick([{ httpGet: { path: `/${this.#words(1)}`, port } }, { tcpSocket: { port } }]),
      initialDelaySeconds: this.#random.below(60),
      periodSeconds: 5 + this.#random.below(25),
    });
    const memory = `${32 * (1 + this.#random.below(32))}Mi`;
    const variables = this.#record(this.#random.below(this.#pick([6, 15, 40])), () => [
      this.#words(2 + this.#random.below(2), '_').toUpperCase(),
      this.#chance(75)
        ? { value: this.#value() }
        : {
            valueFrom: {
              [this.#pick(['secretKeyRef', 'configMapKeyRef'])]: { name, key: this.#words(1) },
            },
          },
    ]);
    return {
      name: this.#pick([name, 'app', 'main']),
      args: this.#list(
        this.#random.below(this.#pick([1, 8])),
        () => `--${this.#words(2, '-')}=${this.#value()}`,
      ),
      ports: [{ name: 'http', containerPort: port }],
      env: Object.entries(variables).map(([variable, source]) => ({ name: variable, ...source })),
      resources: {
        requests: { cpu: `${10 * (1 + this.#random.below(50))}m`, memory },
        ...this.#maybe(60, { limits: { memory } }),
      },
      ...this.#maybe(80, { readinessProbe: probe() }),
      ...this.#maybe(60, { livenessProbe: probe() }),
      ...this.#maybe(15, { startupProbe: probe() }),
      ...this.#maybe(25, { envFrom: [{ configMapRef: { name } }] }),
      ...this.#maybe(15, { lifecycle: { preStop: { exec: { command: ['sleep', '5'] } } } }),
      ...this.#maybe(40, {
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
      }),
    };
  }

  #value(): string {
    return this.#pick([
      this.#pick(['true', 'false', 'info', 'production']),
      String(100 + this.#random.below(100_000)),
      this.#words(1 + this.#random.below(3), '-'),
      this.#hex(32),
      `http://${this.#words(2, '-')}.${this.#words(2, '-')}.svc.cluster.local:8080`,
      `https://${this.#words(2, '.')}.example.test/${this.#words(2, '/')}`,
    ]);
  }

  #version(): string {
    return [4, 40, 20].map((bound) => this.#random.below(bound)).join('.');
  }

  #words(count: number, separator = ''): string {
    return this.#list(count, () => this.#pick(WORDS)).join(separator);
  }

  #hex(length: number): string {
    return this.#list(length, () => this.#random.below(16).toString(16)).join('');
  }

  #list<T>(length: number, make: (n: number) => T): T[] {
    return Array.from({ length }, (_, n) => make(n));
  }

  #record<T>(length: number, make: () => [string, T]): Record<string, T> {
    return Object.fromEntries(this.#list(length, make));
  }

  #pick<T>(choices: readonly T[]): T {
    return this.#random.pick(choices);
  }

  #chance(percent: number): boolean {
    return this.#random.below(100) < percent;
  }

  #maybe(percent: number, fields: object): object {
    return this.#chance(percent) ? fields : {};
  }
}
