# Runs a cluster of three members inside Kubernetes, with TLS and a continuous backup. It is generated from the Helm chart and
# kubernetes.values.yaml. For other settings or another size, use the chart: see docs/guides/helm.md. To store the state of Kubernetes
# itself, see docs/guides/kubernetes.md instead. Before you run `kubectl apply -f kubernetes.yaml`:
#
# - Push the image to a registry or import it on every node, and set `image` below to its name.
# - Create the Secret etcd-tls with the keys ca.crt, tls.crt and tls.key, for example with cert-manager. The certificate must allow both
#   server and client authentication, and be valid for etcd, etcd-0.etcd, etcd-1.etcd and etcd-2.etcd.
# - Give each client a certificate from the same CA. The peer port trusts that CA too, so keep clients away from it: add
#   --peer-cert-allowed-cn with the common name of the members' certificate.
# - Provide a volume for the backup that all members can write (ReadWriteMany), or use a bucket: --backup-dir=s3://bucket/prefix.
#   The backup is plain text unless you add --backup-recipient with a public key of age.
#
# The first start needs all three Pods. After it, members that have lost their volumes do not found the cluster again while another has the data.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
  labels:
    app.kubernetes.io/name: etcd
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd-members
  labels:
    app.kubernetes.io/name: etcd
data:
  members: etcd-0=https://etcd-0.etcd:2380,etcd-1=https://etcd-1.etcd:2380,etcd-2=https://etcd-2.etcd:2380
  clientUrls: https://etcd-0.etcd:2379,https://etcd-1.etcd:2379,https://etcd-2.etcd:2379
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: etcd-backup
  # The labels differ from those of the members' claims, so that deleting those by their labels spares the backup.
  labels:
    app.kubernetes.io/name: etcd-backup
    app.kubernetes.io/instance: etcd
spec:
  accessModes: ["ReadWriteMany"]
  resources:
    requests: { storage: 20Gi }
---
apiVersion: v1
kind: Service
metadata:
  name: etcd
  labels:
    app.kubernetes.io/component: members
    app.kubernetes.io/name: etcd
spec:
  clusterIP: None
  # Members become ready only after they have found each other, so their DNS names must exist before that.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: etcd
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
  labels:
    app.kubernetes.io/name: etcd
spec:
  serviceName: etcd
  replicas: 3
  # All pods start together, because no member becomes ready until the others are running.
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate:
      partition: 0
    type: RollingUpdate
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: etcd
    spec:
      automountServiceAccountToken: false
      # Kubernetes would otherwise set variables such as ETCD_PORT, which a member takes for its own settings.
      enableServiceLinks: false
      # If an upgrade left this out, Kubernetes would fill in the previous account from the deprecated field serviceAccount.
      serviceAccountName: "default"
      securityContext:
        fsGroup: 65534
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65534
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: etcd
                topologyKey: kubernetes.io/hostname
            - weight: 50
              podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: etcd
                topologyKey: topology.kubernetes.io/zone
      containers:
        - name: etcd
          image: "localhost/etcd:3.7.1-0.9.0"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          command:
            - etcd
            - --name=$(POD_NAME)
            - "--data-dir=/var/lib/etcd/data"
            - --initial-cluster=$(MEMBERS)
            - "--initial-cluster-token=etcd-cluster"
            - --initial-advertise-peer-urls=https://$(POD_NAME).etcd:2380
            - --advertise-client-urls=https://$(POD_NAME).etcd:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=0
            - --cert-file=/tls/client/tls.crt
            - --key-file=/tls/client/tls.key
            - --trusted-ca-file=/tls/client/ca.crt
            - --client-cert-auth
            - --peer-cert-file=/tls/peer/tls.crt
            - --peer-key-file=/tls/peer/tls.key
            - --peer-trusted-ca-file=/tls/peer/ca.crt
            - --peer-client-cert-auth
            - "--backup-dir=/backup"
            - --backup-interval=1m
            - --backup-keep=7
            - --autopilot
            - --join=$(CLIENT_URLS)
            - --instance-id=$(POD_UID)
            - --join-cacert=/tls/client/ca.crt
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: POD_UID
              valueFrom:
                fieldRef: { fieldPath: metadata.uid }
            # The lists of members are not part of this template, so a change of their number restarts no pod.
            - name: MEMBERS
              valueFrom:
                configMapKeyRef: { name: etcd-members, key: members }
            - name: CLIENT_URLS
              valueFrom:
                configMapKeyRef: { name: etcd-members, key: clientUrls }
            - name: ETCD_JOIN_ALLOWED_NAMES
              valueFrom:
                configMapKeyRef: { name: etcd-allowed, key: names, optional: true }
            # These configure kvctl in the container, as in `kubectl exec etcd-0 -- kvctl endpoint health --cluster`.
            - name: ETCDCTL_ENDPOINTS
              value: https://$(POD_NAME).etcd:2379
            - { name: ETCDCTL_CACERT, value: /tls/client/ca.crt }
            - { name: ETCDCTL_CERT, value: /tls/client/tls.crt }
            - { name: ETCDCTL_KEY, value: /tls/client/tls.key }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          # A member answers /livez while it waits for the others, for its repair or for a large snapshot, however long that takes. A startup
          # probe of /readyz would kill it meanwhile. A restart would also destroy the open store of a member whose files were deleted.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            timeoutSeconds: 15
            failureThreshold: 8
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 15
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
          volumeMounts:
            - { name: data, mountPath: "/var/lib/etcd" }
            - { name: tmp, mountPath: /tmp }
            - { name: client-tls, mountPath: /tls/client, readOnly: true }
            - { name: peer-tls, mountPath: /tls/peer, readOnly: true }
            - { name: backup, mountPath: /backup }
      volumes:
        - name: tmp
          emptyDir: {}
        - name: client-tls
          secret:
            secretName: "etcd-tls"
            defaultMode: 288 # 0440
            items:
              - { key: "tls.crt", path: tls.crt }
              - { key: "tls.key", path: tls.key }
              - { key: "ca.crt", path: ca.crt }
        - name: peer-tls
          secret:
            secretName: "etcd-tls"
            defaultMode: 288 # 0440
            items:
              - { key: "tls.crt", path: tls.crt }
              - { key: "tls.key", path: tls.key }
              - { key: "ca.crt", path: ca.crt }
        - name: backup
          persistentVolumeClaim:
            claimName: "etcd-backup"
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests: { storage: 10Gi }
