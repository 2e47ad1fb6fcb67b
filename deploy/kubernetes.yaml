# Runs a cluster of three members inside Kubernetes, with TLS and a continuous backup. To store the state of Kubernetes itself, see
# docs/guides/kubernetes.md instead. Before you run `kubectl apply -f kubernetes.yaml`:
#
# - Push the image to a registry or import it on every node, and set `image` below to its name.
# - Create the Secret etcd-tls with the keys ca.crt, tls.crt and tls.key, for example with cert-manager. The certificate must allow both
#   server and client authentication, and be valid for localhost, etcd, etcd-0.etcd, etcd-1.etcd and etcd-2.etcd.
# - Give each client a certificate from the same CA. The peer port trusts that CA too, so keep clients away from it: add
#   --peer-cert-allowed-cn with the common name of the members' certificate.
# - Provide a volume for the backup that all members can write (ReadWriteMany), or use a bucket: --backup-dir=s3://bucket/prefix.
#
# The first start needs all three Pods. After it, --strict-founding keeps members that have lost their volumes from founding the cluster again.
apiVersion: v1
kind: Service
metadata:
  name: etcd
  labels: &labels { app.kubernetes.io/name: etcd }
spec:
  clusterIP: None
  # Members become ready only after they have found each other, so their DNS names must exist before that.
  publishNotReadyAddresses: true
  selector: *labels
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: etcd }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: etcd-backup
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: { storage: 20Gi }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  serviceName: etcd
  replicas: 3
  # Start all Pods together, because no member becomes ready until a majority is running.
  podManagementPolicy: Parallel
  selector:
    matchLabels: &labels { app.kubernetes.io/name: etcd }
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        fsGroup: 65534
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: *labels
      containers:
        - name: etcd
          image: localhost/etcd:3.7.1-0.3.0
          command:
            - etcd
            - --name=$(NAME)
            - --data-dir=/var/lib/etcd/data
            - --initial-cluster=etcd-0=https://etcd-0.etcd:2380,etcd-1=https://etcd-1.etcd:2380,etcd-2=https://etcd-2.etcd:2380
            - --initial-advertise-peer-urls=https://$(NAME).etcd:2380
            - --advertise-client-urls=https://$(NAME).etcd:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --cert-file=/tls/tls.crt
            - --key-file=/tls/tls.key
            - --trusted-ca-file=/tls/ca.crt
            - --client-cert-auth
            - --peer-cert-file=/tls/tls.crt
            - --peer-key-file=/tls/tls.key
            - --peer-trusted-ca-file=/tls/ca.crt
            - --peer-client-cert-auth
            - --backup-dir=/backup
            - --autopilot
            - --strict-founding
          env:
            - name: NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # These configure etcdctl in the container, as in `kubectl exec etcd-0 -- etcdctl endpoint health --cluster`.
            - { name: ETCDCTL_ENDPOINTS, value: 'https://localhost:2379' }
            - { name: ETCDCTL_CACERT, value: /tls/ca.crt }
            - { name: ETCDCTL_CERT, value: /tls/tls.crt }
            - { name: ETCDCTL_KEY, value: /tls/tls.key }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          # A member answers /livez while it waits for the others, for its repair or for a large snapshot, however long that takes. A startup
          # probe of /readyz would kill it meanwhile. A restart would also destroy the open store of a member whose files were deleted.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            timeoutSeconds: 15
            failureThreshold: 8
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            timeoutSeconds: 15
          resources:
            requests: { cpu: 500m, memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/etcd }
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: backup, mountPath: /backup }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tls
          secret: { secretName: etcd-tls, defaultMode: 0440 }
        - name: backup
          persistentVolumeClaim: { claimName: etcd-backup }
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
