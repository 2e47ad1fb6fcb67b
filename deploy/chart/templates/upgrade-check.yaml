{{- if and (include "etcd.isOffline" .) (include "etcd.isClosedByDefault" .) -}}
{{- /*
Argo CD renders every sync as an install, so the templates cannot see that the default network policy would lock the clients out of an
existing cluster. This Job runs before the sync changes anything, and therefore still reads the members' former ConfigMap.
*/ -}}
{{- $name := include "etcd.fullname" . -}}
{{- $refusal := printf "networkPolicy.enabled: the cluster %s exists, and the default policy would lock out every client without the label %s=true. Set it to true and list your clients in networkPolicy.clients, or set it to false." $name (include "etcd.clientLabel" .) -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-check
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "etcd.pruneLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: '-2'
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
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
        - name: check
          {{- include "etcd.containerSettings" . | nindent 10 }}
          # The image has no shell.
          command:
            - /usr/local/lib/kv/node
            - --eval
            - if (process.env.MEMBERS && !process.env.CLOSED) console.error(process.env.REFUSAL), process.exit(1);
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            - { name: REFUSAL, value: {{ quote $refusal }} }
            - name: MEMBERS
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-members, key: members, optional: true }
            - name: CLOSED
              valueFrom:
                configMapKeyRef: { name: {{ $name }}-members, key: closedByDefault, optional: true }
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { cpu: '1', memory: 256Mi }
{{- end }}
