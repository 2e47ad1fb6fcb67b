/** Stands in for Bitnami's chart and image: the same names, labels, paths, variables and user, around the real etcd. */
import { generateKeyPairSync } from 'node:crypto';
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { succeed } from '@kv/harness';
import type { Image } from '../rig/images.js';

export const RELEASE = 'shop';
export const NAME = 'shop-etcd';
export const PASSWORD = 'the password of root';
export const IMAGE = 'docker.io/bitnami/etcd:stand-in';
/** The members share two cores with the control plane. The takeover must also carry these over. */
export const VARIABLES: readonly { readonly name: string; readonly value: string }[] = [
  { name: 'ETCD_HEARTBEAT_INTERVAL', value: '250' },
  { name: 'ETCD_ELECTION_TIMEOUT', value: '2500' },
  { name: 'ETCD_BCRYPT_COST', value: '4' },
];

const SCRIPTS = '/opt/bitnami/scripts/etcd';
const CERTIFICATES = '/opt/bitnami/etcd/certs';

export interface Layout {
  /** The major version of Bitnami's chart. */
  readonly version: 8 | 12;
  readonly namespace: string;
  /** With TLS, clients use the Secret `client`, and the members make their own certificates for each other. */
  readonly hasTls: boolean;
}

/** Writes a chart that installs these objects, and returns its folder. */
export function chartOf(parent: string, objects: readonly object[]): string {
  const folder = mkdtempSync(join(parent, 'chart-'));
  mkdirSync(join(folder, 'templates'));
  writeFileSync(join(folder, 'Chart.yaml'), 'apiVersion: v2\nname: etcd\nversion: 1.0.0\n');
  const text = objects.map((object) => JSON.stringify(object)).join('\n---\n');
  writeFileSync(join(folder, 'templates', 'all.yaml'), text);
  return folder;
}

function variablesOf({ version, namespace, hasTls }: Layout): readonly object[] {
  const scheme = hasTls ? 'https' : 'http';
  const urlOf = (pod: string, port: number): string =>
    `${scheme}://${pod}.${NAME}-headless.${namespace}.svc.cluster.local:${port}`;
  const pods = [0, 1, 2].map((number) => `${NAME}-${number}`);
  const values = {
    BITNAMI_DEBUG: 'false',
    ETCD_NAME: '$(MY_POD_NAME)',
    ETCD_DATA_DIR: '/bitnami/etcd/data',
    ETCD_AUTH_TOKEN: `jwt,priv-key=${CERTIFICATES}/token/jwt-token.pem,sign-method=RS256,ttl=10m`,
    ETCD_ADVERTISE_CLIENT_URLS: `${urlOf('$(MY_POD_NAME)', 2379)},${scheme}://${NAME}.${namespace}.svc.cluster.local:2379`,
    ETCD_LISTEN_CLIENT_URLS: `${scheme}://0.0.0.0:2379`,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: urlOf('$(MY_POD_NAME)', 2380),
    ETCD_LISTEN_PEER_URLS: `${scheme}://0.0.0.0:2380`,
    ETCD_INITIAL_CLUSTER_TOKEN: 'etcd-cluster-k8s',
    ETCD_INITIAL_CLUSTER: pods.map((pod) => `${pod}=${urlOf(pod, 2380)}`).join(),
    ...(version === 8 && { ETCD_INITIAL_CLUSTER_STATE: 'new' }),
    ...(hasTls && {
      ETCD_CERT_FILE: `${CERTIFICATES}/client/cert.pem`,
      ETCD_KEY_FILE: `${CERTIFICATES}/client/key.pem`,
      ETCD_TRUSTED_CA_FILE: `${CERTIFICATES}/client/ca.crt`,
      ETCD_CLIENT_CERT_AUTH: 'true',
      ETCD_PEER_AUTO_TLS: 'true',
    }),
  };
  return [
    { name: 'MY_POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
    {
      name: 'ETCD_ROOT_PASSWORD',
      valueFrom: { secretKeyRef: { name: NAME, key: 'etcd-root-password' } },
    },
    ...Object.entries(values).map(([name, value]) => ({ name, value })),
    ...VARIABLES,
  ];
}

function podOf(layout: Layout): object {
  const secrets = [
    { name: 'etcd-jwt-token', secretName: `${NAME}-jwt-token`, folder: 'token' },
    ...(layout.hasTls
      ? [{ name: 'etcd-client-certs', secretName: 'client', folder: 'client' }]
      : []),
  ];
  const isOld = layout.version === 8;
  const container = {
    name: 'etcd',
    image: IMAGE,
    securityContext: { runAsUser: 1001, ...(!isOld && { runAsGroup: 1001 }) },
    env: variablesOf(layout),
    ports: [
      { name: 'client', containerPort: 2379 },
      { name: 'peer', containerPort: 2380 },
    ],
    readinessProbe: { exec: { command: [`${SCRIPTS}/healthcheck.sh`] }, timeoutSeconds: 30 },
    ...(isOld && { lifecycle: { preStop: { exec: { command: [`${SCRIPTS}/prestop.sh`] } } } }),
    volumeMounts: [
      { name: 'data', mountPath: '/bitnami/etcd' },
      ...secrets.map(({ name, folder }) => ({ name, mountPath: `${CERTIFICATES}/${folder}` })),
    ],
  };
  return {
    serviceAccountName: NAME,
    securityContext: { fsGroup: 1001 },
    containers: [container],
    volumes: secrets.map(({ name, secretName }) => ({ name, secret: { secretName } })),
  };
}

/**
 * The objects of a release with three pods and Bitnami's defaults: root with a password, and signed tokens. Both layouts have the
 * ServiceAccount of chart 12, so that both ways to take over a release meet it.
 */
export function objectsOf(layout: Layout): readonly object[] {
  const labels = {
    'app.kubernetes.io/name': 'etcd',
    'app.kubernetes.io/instance': RELEASE,
    ...(layout.version > 8 && { 'app.kubernetes.io/component': 'etcd' }),
  };
  const object = (kind: string, name: string, rest: object): object => ({
    ...{ apiVersion: 'v1', kind, metadata: { name, labels } },
    ...rest,
  });
  const ports = [
    { name: 'client', port: 2379, targetPort: 'client' },
    { name: 'peer', port: 2380, targetPort: 'peer' },
  ];
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const key = privateKey.export({ type: 'pkcs1', format: 'pem' });
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '8Gi' } } };
  return [
    object('ServiceAccount', NAME, { automountServiceAccountToken: false }),
    object('Secret', NAME, { stringData: { 'etcd-root-password': PASSWORD } }),
    object('Secret', `${NAME}-jwt-token`, { stringData: { 'jwt-token.pem': key } }),
    object('Service', NAME, { spec: { selector: labels, ports } }),
    object('Service', `${NAME}-headless`, {
      spec: { selector: labels, ports, clusterIP: 'None', publishNotReadyAddresses: true },
    }),
    object('StatefulSet', NAME, {
      apiVersion: 'apps/v1',
      spec: {
        ...{ replicas: 3, serviceName: `${NAME}-headless`, podManagementPolicy: 'Parallel' },
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: podOf(layout) },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
      },
    }),
  ];
}

/** The values that give Bitnami's own chart the same layout. */
export function valuesOf({ hasTls }: Layout): object {
  const client = { secureTransport: true, enableAuthentication: true, existingSecret: 'client' };
  const tls = hasTls && { client, peer: { secureTransport: true, useAutoTLS: true } };
  return {
    global: { security: { allowInsecureImages: true } },
    image: { repository: 'bitnami/etcd', tag: 'stand-in' },
    replicaCount: 3,
    usePasswordFiles: false,
    serviceAccount: { create: true },
    auth: { rbac: { rootPassword: PASSWORD }, ...tls },
    readinessProbe: { initialDelaySeconds: 1, timeoutSeconds: 30 },
    livenessProbe: { enabled: false },
    extraEnvVars: VARIABLES,
  };
}

/** `admin` runs etcdctl as root against the pod's own member. The hook has the one property of Bitnami's on which the guide relies: its log. */
const SHELL_SCRIPTS: Readonly<Record<string, string>> = {
  '/bin/admin': `exec etcdctl --endpoints="\${ETCD_ADVERTISE_CLIENT_URLS%%,*}" --command-timeout=60s --dial-timeout=60s --user="root:$ETCD_ROOT_PASSWORD" \\
    \${ETCD_CERT_FILE:+--cert=$ETCD_CERT_FILE --key=$ETCD_KEY_FILE --cacert=$ETCD_TRUSTED_CA_FILE} "$@"`,
  [`${SCRIPTS}/healthcheck.sh`]: 'exec admin endpoint health',
  [`${SCRIPTS}/prestop.sh`]: `read -r id <"$ETCD_DATA_DIR/member_id"
    admin member remove "$id" >/bitnami/etcd/member_removal.log`,
};

/** Builds a root file system with the etcd in the folder `programs`, and with this machine's shell. */
export async function imageOf(parent: string, programs: string): Promise<Image> {
  const root = mkdtempSync(join(parent, 'bitnami-'));
  chmodSync(root, 0o755);
  const placeOf = (path: string): string => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    return join(root, path);
  };
  const files = new Map<string, string>([
    ...['etcd', 'etcdctl'].map((name) => [`/bin/${name}`, join(programs, name)] as const),
    ...['sh', 'rm', 'mkdir'].map((name) => [`/bin/${name}`, `/bin/${name}`] as const),
  ]);
  // ldd fails for a program that is linked statically.
  const listing = ['-c', 'ldd "$@" || true', 'sh', ...files.values()];
  const libraries = await succeed('sh', listing, { timeoutMs: 600_000 });
  for (const path of libraries.match(/\/\S+(?= \(0x)/g) ?? []) files.set(path, path);
  for (const [path, source] of files) copyFileSync(source, placeOf(path));
  for (const [path, text] of Object.entries(SHELL_SCRIPTS)) {
    writeFileSync(placeOf(path), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  return { root, env: ['PATH=/bin'], command: ['etcd'] };
}
