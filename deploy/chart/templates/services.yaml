apiVersion: v1
kind: Service
metadata: {{- include "etcd.metadata" (list . (include "etcd.headlessName" .) (dict "app.kubernetes.io/component" "members")) | nindent 2 }}
spec:
  clusterIP: None
  # Members become ready only after they have found each other, so their DNS names must exist before that.
  publishNotReadyAddresses: true
  selector: {{- include "etcd.selectorLabels" . | nindent 4 }}
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
{{- if .Values.service.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "etcd.metadata" (list . (include "etcd.fullname" .) nil) | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "etcd.selectorLabels" . | nindent 4 }}
  ports:
    - { name: client, port: 2379 }
{{- end }}
