{{- $name := include "etcd.fullname" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "etcd.metadata" (list . $name nil) | nindent 2 }}
spec:
  serviceName: {{ include "etcd.headlessName" . }}
  {{- with .Values.recovery.survivor }}
  # Only the survivor runs, so that no other member can go on with the old membership.
  replicas: 1
  {{- $number := splitList "-" . | last | atoi }}
  {{- if $number }}
  ordinals: { start: {{ $number }} }
  {{- end }}
  {{- else }}
  replicas: {{ int .Values.replicaCount }}
  {{- end }}
  # All pods start together, because no member becomes ready until the others are running.
  podManagementPolicy: Parallel
  {{- $strategy := deepCopy .Values.updateStrategy }}
  {{- /*
  Without a partition, Kubernetes creates a missing pod from the previous template if its number is below the count of pods that still have that
  template. At the end of a recovery, the first pod would get the survivor's flags and exit, which fails `helm upgrade --wait`.
  `kubectl rollout status` would also compare only revisions, and a StatefulSet that has adopted its pods in a takeover has no older one.
  */}}
  {{- if eq $strategy.type "RollingUpdate" }}
  {{- $strategy = merge $strategy (dict "rollingUpdate" (dict "partition" 0)) }}
  {{- end }}
  updateStrategy: {{- toYaml $strategy | nindent 4 }}
  selector:
    matchLabels: {{- include "etcd.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "etcd.selectorLabels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "etcd.podSettings" . | nindent 6 }}
      terminationGracePeriodSeconds: 30
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- $members := dict "matchLabels" (include "etcd.selectorLabels" . | fromYaml) }}
        {{- $sameNode := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $members }}
        podAntiAffinity:
          {{- if eq .Values.spreadOverNodes "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $sameNode | toYaml | nindent 12 }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{- toYaml $sameNode | nindent 16 }}
            - weight: 50
              podAffinityTerm: {{- dict "topologyKey" "topology.kubernetes.io/zone" "labelSelector" $members | toYaml | nindent 16 }}
      containers:
        - name: etcd
          {{- include "etcd.containerSettings" . | nindent 10 }}
          command:
            - etcd
            {{- include "etcd.flags" . | nindent 12 }}
          {{- with .Values.s3.existingSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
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
                configMapKeyRef: { name: {{ $name }}-members, key: members }
            - name: CLIENT_URLS
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-members, key: clientUrls }
            {{- if .Values.recovery.survivor }}
            # The key goes before other members start, so that no later restart of this container removes them again.
            - name: ETCD_FORCE_NEW_CLUSTER
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-members, key: forceNewCluster, optional: true }
            {{- else if not .Values.takeover.enabled }}
            - name: ETCD_JOIN_ALLOWED_NAMES
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-allowed, key: names, optional: true }
            {{- end }}
            {{- if include "etcd.gatewayCertAuth" . }}
            - { name: ETCD_GATEWAY_CERT_AUTH, value: 'true' }
            {{- end }}
            {{- with .Values.s3.region }}
            - { name: AWS_REGION, value: {{ quote . }} }
            {{- end }}
            # These configure kvctl in the container, as in `kubectl exec {{ $name }}-0 -- kvctl endpoint health --cluster`.
            - name: ETCDCTL_ENDPOINTS
              value: {{ include "etcd.clientScheme" . }}://$(POD_NAME).{{ include "etcd.memberDomain" . }}:2379
            {{- with include "etcd.kvctlEnv" . | trim }}
            {{- nindent 12 . }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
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
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            {{- include "etcd.volumeMounts" . | nindent 12 }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- include "etcd.volumes" . | nindent 8 }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- with .Values.persistence }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- with .labels }}
        labels: {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: {{ toJson .accessModes }}
        {{- with .storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        {{- with .selector }}
        selector: {{- toYaml . | nindent 10 }}
        {{- end }}
        resources:
          requests: { storage: {{ .size }} }
  {{- end }}
