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
# A manifest cannot know its user's public key.
backup: { enabled: true, unencrypted: true }
# Both ports need a certificate, and a new policy would lock out the clients of an earlier manifest.
networkPolicy: { enabled: false }
