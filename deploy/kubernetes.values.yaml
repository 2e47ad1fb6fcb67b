# The values from which the chart generates kubernetes.yaml. Its names, its selector and its token are those of the manifests of earlier
# releases, so that it can be applied over them. They compacted no history either.
fullnameOverride: etcd
headlessServiceName: etcd
memberDomain: etcd
clusterToken: etcd-cluster
selectorLabels: { app.kubernetes.io/name: etcd }
service: { enabled: false }
compaction: { retention: '0' }
tls:
  client: { enabled: true, secretName: etcd-tls }
  peer: { enabled: true, secretName: etcd-tls }
backup: { enabled: true }
