{{- if not .Values.takeover.enabled -}}
{{- /*
An upgrade that does not shrink the cluster runs no Job, so that it can repair a cluster that is down. A rollback uses the hooks that were
stored with its target, which could not know the later size, so it always runs the Job.

A rollback to a recovery would force a working cluster apart. Its Job therefore first shrinks the cluster to the survivor, which loses no write.

Argo CD renders the chart offline, and runs a pre-upgrade hook before every sync. At the first one, neither the pods nor the chart's Secrets
exist, so the Job must start without the Secrets and succeed without the pods. It cannot run later, because surplus pods would be gone by then.
*/ -}}
{{- $mayBeFirst := include "etcd.isOffline" . -}}
{{- $before := (include "etcd.installed" . | fromYaml).members -}}
{{- $mayShrink := or (not $before) (gt (splitList "," (toString $before) | len) (int .Values.replicaCount)) -}}
{{- $survivor := .Values.recovery.survivor -}}
{{- $host := printf "%s.%s" $survivor (include "etcd.memberDomain" .) -}}
{{- $keep := $survivor | empty | ternary (include "etcd.members" .) (printf "%s=%s://%s:2380" $survivor (include "etcd.peerScheme" .) $host) -}}
{{- $endpoints := $survivor | empty | ternary (include "etcd.clientUrls" .) (printf "%s://%s:2379" (include "etcd.clientScheme" .) $host) -}}
# Helm writes this before it runs the Job. A surplus pod that is created again after its removal reads it, and does not join again.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "etcd.metadata" (list . (printf "%s-allowed" (include "etcd.fullname" .)) nil) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: '-1'
    helm.sh/hook-delete-policy: before-hook-creation
data:
  names: {{ include "etcd.pods" . }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "etcd.fullname" . }}-prune
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "etcd.pruneLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback{{ if and $mayShrink (not $survivor) }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  # A Job whose pod is stuck must not remove members long after helm has given up.
  activeDeadlineSeconds: {{ add .Values.pruneTimeoutSeconds 45 }}
  template:
    metadata:
      labels: {{- merge (include "etcd.pruneLabels" . | fromYaml) (.Values.prunePodLabels | default dict) | toYaml | nindent 8 }}
      {{- with .Values.prunePodAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "etcd.podSettings" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: prune
          {{- include "etcd.containerSettings" . | nindent 10 }}
          command:
            - kvctl
            - member
            - prune
            - --keep={{ $keep }}
            - --endpoints={{ $endpoints }}
            {{- if $mayBeFirst }}
            {{- $domain := include "etcd.memberDomain" . }}
            - --if-resolves={{ $domain }},{{ include "etcd.fullname" . }}-0.{{ $domain }}
            {{- end }}
            - --wait={{ int .Values.pruneTimeoutSeconds }}s
            # The defaults of a few seconds are too short for a TLS handshake and a login on a busy node.
            - --dial-timeout=30s
            - --command-timeout=30s
          {{- with include "etcd.kvctlEnv" . | fromYamlArray }}
          {{- range . }}{{ if and $mayBeFirst .valueFrom }}{{ $_ := set .valueFrom.secretKeyRef "optional" true }}{{ end }}{{ end }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { cpu: '1', memory: 256Mi }
      {{- with include "etcd.tlsVolume" (list . "client") }}
          volumeMounts:
            - { name: client-tls, mountPath: /tls/client, readOnly: true }
      volumes: {{- nindent 8 . }}
            {{- if $mayBeFirst }}
            optional: true
            {{- end }}
      {{- end }}
{{- end }}
