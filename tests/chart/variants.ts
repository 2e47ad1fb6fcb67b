/** Values for each option of the chart, and for all that can be combined. */

/** Any text of this form passes the schema. */
export const POST_QUANTUM_RECIPIENT: string = `age1pq1${'q'.repeat(1952)}`;
export const RECIPIENT: string = `age1${'q'.repeat(58)}`;

const ownTls = {
  client: { enabled: true, secretName: 'client' },
  peer: { enabled: true, secretName: 'peer', allowedCommonName: 'member' },
};
const serviceMonitor = { enabled: true, labels: { release: 'prometheus' } };
const alerts = { enabled: true, manualUrl: 'https://manual.example.test/docs/' };
const s3 = { existingSecret: 'bucket', region: 'north-1' };

const placement = {
  spreadOverNodes: 'required',
  nodeSelector: { disk: 'ssd' },
  nodeAffinity: {
    preferredDuringSchedulingIgnoredDuringExecution: [
      { weight: 1, preference: { matchExpressions: [{ key: 'fast', operator: 'Exists' }] } },
    ],
  },
  tolerations: [{ key: 'storage', operator: 'Exists' }],
  priorityClassName: 'system-cluster-critical',
  serviceAccountName: 'store',
  imagePullSecrets: [{ name: 'registry' }],
  podLabels: { team: 'shop' },
  podAnnotations: { note: 'text' },
};
const extras = {
  extraFlags: ['--quota-backend-bytes=8000000000'],
  extraEnv: [{ name: 'KV_WARM_UP', value: 'off' }],
  extraVolumes: [{ name: 'jwt', secret: { secretName: 'jwt' } }],
  extraVolumeMounts: [{ name: 'jwt', mountPath: '/jwt' }],
};
const persistence = {
  size: '1Gi',
  storageClass: 'fast',
  labels: { team: 'shop' },
  annotations: { note: 'text' },
  selector: { matchLabels: { disk: 'ssd' } },
  mountPath: '/store',
};
const together = {
  ...placement,
  ...extras,
  persistence,
  replicaCount: 5,
  compression: true,
  stepAside: true,
  revisionTimes: '10s',
  idempotencyKeys: '5m',
  auth: { enabled: true, existingSecret: 'root' },
  monitoring: { serviceMonitor, alerts, dashboard: { enabled: true } },
  networkPolicy: { enabled: true },
};

/** By the name of a release. */
export const VARIANTS: Readonly<Record<string, object>> = {
  defaults: {},
  'own-tls': { tls: ownTls },
  'auto-tls': { tls: { peer: { enabled: true, autoTls: true } } },
  'cert-manager': { tls: { certManager: { enabled: true } } },
  issuer: { tls: { certManager: { enabled: true, issuerRef: { name: 'a', kind: 'Issuer' } } } },
  'own-password': { auth: together.auth },
  backup: { backup: { enabled: true, unencrypted: true, storageClass: 'shared' } },
  'backup-s3': { backup: { enabled: true, unencrypted: true, s3Url: 's3://bucket/shop' }, s3 },
  encrypted: { backup: { enabled: true, existingClaim: 'backup', recipients: [RECIPIENT] } },
  restore: { restore: { enabled: true, existingClaim: 'old' } },
  'restore-s3': { restore: { enabled: true, s3Url: 's3://bucket/old' }, s3 },
  recovery: { recovery: { survivor: 'recovery-etcd-1' } },
  monitor: { monitoring: { serviceMonitor } },
  alerts: { monitoring: { alerts } },
  dashboard: { monitoring: { dashboard: { enabled: true } } },
  policy: { networkPolicy: { enabled: true } },
  compression: { compression: true },
  placement,
  extras,
  persistence: { persistence },
  'all-on-volumes': {
    ...together,
    tls: ownTls,
    backup: { enabled: true, recipients: [POST_QUANTUM_RECIPIENT, POST_QUANTUM_RECIPIENT] },
    restore: {
      enabled: true,
      existingClaim: 'old',
      history: '3f9a01c4',
      at: 12_000_000,
      identitySecret: 'age',
    },
  },
  'all-on-s3': {
    ...together,
    tls: { certManager: { enabled: true } },
    backup: {
      enabled: true,
      unencrypted: true,
      s3Url: 's3://bucket/shop?endpoint=https://s3.example.test',
    },
    restore: { enabled: true, at: '2030-01-31T12:00:00Z' },
    s3,
  },
};
