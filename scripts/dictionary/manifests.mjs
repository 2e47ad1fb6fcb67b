// Made-up applications for the samples of the dictionary. Names and values are random, so that the dictionary learns only what
// Kubernetes and its usual tools repeat in every cluster.
let state = 1;
export const below = (limit) => (state = (state * 48_271) % 0x7fff_ffff) % limit;
export const pick = (...choices) => choices[below(choices.length)];
const text = (letters, length) => Array.from({ length }, () => pick(...letters)).join('');
/** Each letter occurs about as often as in English, to which the dictionary's entropy tables are then fitted. */
const LETTERS =
  'eeeeeeeeeeetttttttaaaaaaaaoooooooiiiiiiinnnnnnssssssrrrrrrrrhhlllllddddccccuuummmfpppggwybbvk';
const TERMS =
  `access account address admin agent api app auth backend backup cache client cluster config connection controller data database
default enabled endpoint environment exporter frontend gateway host interval key level limit log manager max metrics mode monitoring name namespace
operator password path port postgres production proxy queue redis region secret server service size storage system timeout token url user version
worker`.split(/\s/);
export const word = () => (below(4) === 0 ? pick(...TERMS) : text(LETTERS, 4 + below(6)));
export const hex = (length) => text('0123456789abcdef', length);
const some = (max, make) => Array.from({ length: below(max + 1) }, (_, n) => make(n));
const maybe = (percent, value) => (below(100) < percent ? value : undefined);
const version = () => `${below(4)}.${below(30)}.${below(12)}`;
export const image = () =>
  `${pick('docker.io/library', 'registry.k8s.io', 'ghcr.io', 'quay.io', 'gcr.io')}/${word()}:v${version()}`;

const setting = () =>
  pick(
    word(),
    pick('true', 'false', 'info'),
    `${below(99_999)}`,
    hex(32),
    `http://${word()}.${word()}.svc.cluster.local:8080`,
    `https://${word()}.${word()}.com/${word()}`,
  );

function variable() {
  const field = pick('metadata.name', 'metadata.namespace', 'status.podIP', 'spec.nodeName');
  const source = pick(
    ...Array.from({ length: 8 }, () => ({ value: setting() })),
    { valueFrom: { fieldRef: { fieldPath: field } } },
    { valueFrom: { secretKeyRef: { name: word(), key: word() } } },
    { valueFrom: { configMapKeyRef: { name: word(), key: word() } } },
    { valueFrom: { resourceFieldRef: { resource: pick('limits.cpu', 'limits.memory') } } },
  );
  return { name: `${word()}_${word()}`.toUpperCase(), ...source };
}

const probe = () => ({
  ...pick(
    { httpGet: { path: pick('/healthz', '/readyz', '/health'), port: pick('http', 8080) } },
    { httpGet: { path: `/${word()}`, port: 1024 + below(9000) } },
    { tcpSocket: { port: 1024 + below(9000) } },
    { exec: { command: ['/bin/sh', '-c', word()] } },
  ),
  initialDelaySeconds: maybe(60, below(60)),
});

const amounts = () => ({ cpu: `${50 * (1 + below(4))}m`, memory: `${32 << below(4)}Mi` });

const container = (volumes) => ({
  name: `${word()}-${word()}`,
  image: image(),
  command: maybe(30, [pick('/bin/sh', `/usr/local/bin/${word()}`)]),
  args: some(4, () => `--${word()}=${word()}`),
  env: some(16, variable).filter(
    ({ name }, n, all) => all.findIndex((each) => each.name === name) === n,
  ),
  envFrom: maybe(25, [pick({ configMapRef: { name: word() } }, { secretRef: { name: word() } })]),
  resources: { requests: maybe(85, amounts()), limits: maybe(65, { cpu: '1', memory: '1Gi' }) },
  volumeMounts: volumes.map(({ name }) => ({
    name,
    mountPath: `${pick('/etc', '/var/lib', '/var/run', '/tmp')}/${name}`,
    readOnly: maybe(40, true),
    subPath: maybe(15, word()),
  })),
  securityContext: maybe(50, {
    allowPrivilegeEscalation: false,
    capabilities: maybe(80, { drop: ['ALL'], add: maybe(20, ['NET_BIND_SERVICE']) }),
    readOnlyRootFilesystem: maybe(60, true),
    runAsNonRoot: maybe(60, true),
    runAsUser: maybe(40, 1000),
  }),
});

const server = (volumes) => ({
  ...container(volumes),
  ports: some(2, (n) => ({ name: ['http', 'metrics'][n], containerPort: 1024 + below(9000) })),
  livenessProbe: maybe(60, probe()),
  readinessProbe: maybe(70, probe()),
  startupProbe: maybe(15, probe()),
  lifecycle: maybe(15, { preStop: { exec: { command: ['sleep', '5'] } } }),
});

const volume = (n) => ({
  name: `${word()}-${n}`,
  ...pick(
    { configMap: { name: word() } },
    { secret: { secretName: word() } },
    { emptyDir: {} },
    { hostPath: { path: `/var/${word()}`, type: 'DirectoryOrCreate' } },
  ),
});

function template(name, labels, matchLabels) {
  const volumes = some(3, volume);
  const labelSelector = { matchLabels };
  const linux = { key: 'kubernetes.io/os', operator: 'In', values: ['linux'] };
  const podAffinityTerm = { labelSelector, topologyKey: 'kubernetes.io/hostname' };
  const annotations = {
    'prometheus.io/scrape': maybe(35, 'true'),
    'prometheus.io/port': maybe(35, `${below(9999)}`),
    'checksum/config': maybe(30, hex(64)),
    'kubectl.kubernetes.io/restartedAt': maybe(15, new Date().toISOString()),
  };
  const spread = { maxSkew: 1, whenUnsatisfiable: 'ScheduleAnyway', labelSelector };
  const spec = {
    containers: [server(volumes), ...(maybe(30, [server([])]) ?? [])],
    initContainers: maybe(25, [container(volumes)]),
    volumes,
    serviceAccountName: maybe(60, name),
    imagePullSecrets: maybe(20, [{ name: word() }]),
    nodeSelector: maybe(30, { 'kubernetes.io/os': 'linux' }),
    tolerations: maybe(25, [{ key: word(), operator: 'Exists', effect: 'NoSchedule' }]),
    securityContext: maybe(40, { fsGroup: 1000, seccompProfile: { type: 'RuntimeDefault' } }),
    topologySpreadConstraints: maybe(20, [
      { ...spread, topologyKey: 'topology.kubernetes.io/zone' },
    ]),
    affinity: {
      nodeAffinity: maybe(20, {
        requiredDuringSchedulingIgnoredDuringExecution: {
          nodeSelectorTerms: [{ matchExpressions: [linux] }],
        },
      }),
      podAntiAffinity: maybe(25, {
        preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }],
      }),
    },
  };
  return { metadata: { labels, annotations }, spec };
}

function workload(name, labels, matchLabels) {
  const pod = template(name, labels, matchLabels);
  const spec = { selector: { matchLabels }, template: pod };
  const job = { template: { ...pod, spec: { ...pod.spec, restartPolicy: 'OnFailure' } } };
  return pick(
    ...Array(7).fill(['apps/v1', 'Deployment', { spec: { ...spec, replicas: 1 } }]),
    ['apps/v1', 'StatefulSet', { spec: { ...spec, replicas: 1, serviceName: name } }],
    ['apps/v1', 'DaemonSet', { spec }],
    ['batch/v1', 'Job', { spec: job }],
    ['batch/v1', 'CronJob', { spec: { schedule: '* * * * *', jobTemplate: { spec: job } } }],
  );
}

/** Returns the objects of one application. The first ones are those that its pods need. */
export function application(namespace) {
  const name = `${word()}-${word()}`;
  const matchLabels = pick(
    { app: name },
    { 'app.kubernetes.io/name': name, 'app.kubernetes.io/instance': word() },
  );
  const helm = maybe(50, {
    'app.kubernetes.io/managed-by': 'Helm',
    'app.kubernetes.io/version': version(),
    'app.kubernetes.io/component': maybe(50, word()),
    'app.kubernetes.io/part-of': maybe(30, word()),
    'helm.sh/chart': `${name}-${version()}`,
  });
  const labels = { ...matchLabels, ...helm };
  const annotations = helm && {
    'meta.helm.sh/release-name': name,
    'meta.helm.sh/release-namespace': namespace,
  };
  const ports = [{ name: 'http', port: pick(80, 443, 8080), targetPort: 1024 + below(9000) }];
  const backend = { service: { name, port: { name: 'http' } } };
  const paths = [{ path: '/', pathType: 'Prefix', backend }];
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '8Gi' } } };
  const conditions = [
    { type: 'Ready', status: 'True', reason: word(), message: word(), observedGeneration: 1 },
  ].map((each) => ({ ...each, lastTransitionTime: new Date().toISOString() }));
  return [
    ['v1', 'ServiceAccount', {}],
    workload(name, labels, matchLabels),
    maybe(70, ['v1', 'Service', { spec: { selector: matchLabels, ports } }]),
    maybe(40, ['v1', 'ConfigMap', { data: { [`${word()}.yaml`]: `${word()}: ${word()}` } }]),
    maybe(40, ['v1', 'Secret', { stringData: { [word()]: hex(32) } }]),
    maybe(20, ['v1', 'PersistentVolumeClaim', { spec: claim }]),
    maybe(20, ['networking.k8s.io/v1', 'Ingress', { spec: { rules: [{ http: { paths } }] } }]),
    maybe(20, ['policy/v1', 'PodDisruptionBudget', { spec: { selector: { matchLabels } } }]),
    maybe(40, [
      'example.test/v1',
      'Sample',
      { spec: { [word()]: word() }, status: { conditions } },
    ]),
  ]
    .filter((each) => each !== undefined)
    .map(([apiVersion, kind, rest]) => {
      const metadata = { name, namespace, labels, annotations };
      return { apiVersion, kind, metadata, ...rest };
    });
}

/** The definition of the custom resource that the applications use. The API server stores such resources as JSON. */
export const customResource = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'samples.example.test' },
  spec: {
    group: 'example.test',
    scope: 'Namespaced',
    names: { plural: 'samples', kind: 'Sample' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
};
