# docs/guides/helm.md in the manual shows how to use these values, and docs/reference/chart.md describes each of them.

# The number of members. Change it with `helm upgrade`, never with `kubectl scale`.
replicaCount: 3

image:
  repository: localhost/etcd
  # If empty, the chart's appVersion is used.
  tag: ''
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The volume of each member. Kubernetes does not let you change the claims' settings after the install.
persistence:
  size: 10Gi
  storageClass: ''
  accessModes: [ReadWriteOnce]
  labels: {}
  annotations: {}
  selector: {}
  # The data directory is the folder `data` below this path.
  mountPath: /var/lib/etcd

# How much history is kept. With the retention '0', history is only compacted when the store nears its quota.
compaction:
  mode: periodic
  retention: 1h
compression: false

# production.values.yaml turns these on. The last two are durations.
stepAside: false
revisionTimes: ''
idempotencyKeys: ''

# Whether a client certificate names its user on the JSON gateway too: true, false, or ifNew, which production.values.yaml has.
gatewayCertAuth: false

# The user root is created when the cluster is founded. Without existingSecret, `helm install` generates its password.
auth:
  enabled: false
  existingSecret: ''
  passwordKey: password
  # With existingSecret, the members sign their tokens with the private key in it, so that tokens outlive restarts.
  jwt:
    existingSecret: ''
    key: jwt-token.pem
    signMethod: RS256
    ttl: 10m

tls:
  client:
    enabled: false
    secretName: ''
    certKey: tls.crt
    keyKey: tls.key
    caKey: ca.crt
    requireCertificate: true
  peer:
    enabled: false
    secretName: ''
    certKey: tls.crt
    keyKey: tls.key
    caKey: ca.crt
    allowedCommonName: ''
    # Encrypts without a Secret, but does not verify the other members.
    autoTls: false
  # Turns on TLS for clients and between members, with certificates from cert-manager. Without issuerRef, the chart creates a CA.
  certManager:
    enabled: false
    issuerRef: {}

# A continuous backup, to s3Url, to existingClaim, or else to a new claim that all members mount.
backup:
  enabled: false
  s3Url: ''
  existingClaim: ''
  size: 20Gi
  storageClass: ''
  accessModes: [ReadWriteMany]
  interval: 1m
  keep: 7
  # Public keys of age, for which the backup is encrypted. Without any, set unencrypted.
  recipients: []
  unencrypted: false

# Founds the cluster from a continuous backup: that in s3Url, that in existingClaim, or else this release's own.
restore:
  enabled: false
  s3Url: ''
  existingClaim: ''
  history: ''
  # A revision or a time. If empty, the newest state is restored.
  at: ''
  # The number of revisions to skip. If empty, the members skip as many billions as it takes to pass every history in the backup.
  bumpRevision: ''
  # For an encrypted backup: a Secret with a file of age-keygen.
  identitySecret: ''
  identityKey: identity

# After the loss of the quorum: the pod that goes on alone. Follow "Recover a lost quorum" in the guide, because writes can be lost.
recovery:
  survivor: ''

# Access to the buckets of backup and restore. Each key of the Secret becomes a variable, such as AWS_ACCESS_KEY_ID.
s3:
  existingSecret: ''
  region: ''

monitoring:
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  alerts:
    enabled: false
    labels: {}
    # The URL at which you serve the manual's folder docs, for the alerts' links.
    manualUrl: ''
  dashboard:
    enabled: false
    # Grafana's sidecar finds the ConfigMap by this label.
    labels: { grafana_dashboard: '1' }

# Only members may reach the peer port, and pods of the namespace with the label FULLNAME-client=true may reach the client port.
# The two lists have the form of `from` in a NetworkPolicy.
networkPolicy:
  # true, false, or ifNew, which closes a new release and leaves an existing one as it is.
  enabled: ifNew
  # Further clients. By default there are none with ifNew, and all pods of the namespace with true:
  # clients: [{ podSelector: {} }]
  scrapers: [{ namespaceSelector: {} }]

# The Service for clients. It leads only to members that are ready.
service:
  enabled: true
  type: ClusterIP
  annotations: {}

podDisruptionBudget:
  enabled: true

# With required, two members never share a node, and a member waits until a node is free.
spreadOverNodes: preferred
nodeAffinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ''
serviceAccountName: ''
resources:
  requests: { cpu: 500m, memory: 512Mi }
podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65534
  runAsGroup: 65534
  fsGroup: 65534
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
updateStrategy:
  type: RollingUpdate

# How long the Job that removes surplus members may wait for the cluster. Keep it below helm's --timeout.
pruneTimeoutSeconds: 240
# For the pod of that Job, for example to keep out the sidecar of a service mesh, with which the Job may never finish.
prunePodLabels: {}
prunePodAnnotations: {}

extraFlags: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The names by which the members know each other. Do not change them after the install.
fullnameOverride: ''
headlessServiceName: ''
clusterDomain: cluster.local
# What follows a pod's name in its host name. If empty, it is the full name of the headless Service.
memberDomain: ''
# If empty, it is NAMESPACE/FULLNAME.
clusterToken: ''
# Replaces the labels by which the StatefulSet selects its pods.
selectorLabels: {}

# Runs on the volumes of a cluster of etcd, and turns on nothing that would prevent the way back.
takeover:
  enabled: false
  # The settings of Bitnami's pods that the check may ignore: names of variables, envFrom, configuration or args.
  ignoredSettings: []
