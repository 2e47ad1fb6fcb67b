{{- if not .Values.takeover.enabled -}}
{{- /*
An upgrade that does not shrink the cluster runs no Job, so that it can repair a cluster that is down. A rollback uses the hooks that were
stored with its target, which could not know the later size, so it always runs the Job.
*/ -}}
{{- $before := (include "etcd.installed" . | fromYaml).members -}}
{{- $mayShrink := or (not $before) (gt (splitList "," (toString $before) | len) (int .Values.replicaCount)) -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "etcd.fullname" . }}-prune
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "etcd.pruneLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback{{ if $mayShrink }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  # A Job whose pod is stuck must not remove members long after helm has given up.
  activeDeadlineSeconds: {{ add .Values.pruneTimeoutSeconds 45 }}
  template:
    metadata:
      labels: {{- include "etcd.pruneLabels" . | nindent 8 }}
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
            - --keep={{ include "etcd.members" . }}
            - --endpoints={{ include "etcd.clientUrls" . }}
            - --wait={{ int .Values.pruneTimeoutSeconds }}s
            # The defaults of a few seconds are too short for a TLS handshake and a login on a busy node.
            - --dial-timeout=60s
            - --command-timeout=30s
          {{- with include "etcd.kvctlEnv" . | trim }}
          env: {{- nindent 12 . }}
          {{- end }}
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { cpu: '1', memory: 256Mi }
      {{- with include "etcd.tlsVolume" (list . "client") }}
          volumeMounts:
            - { name: client-tls, mountPath: /tls/client, readOnly: true }
      volumes: {{- nindent 8 . }}
      {{- end }}
{{- end }}
