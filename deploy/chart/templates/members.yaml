apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "etcd.metadata" (list . (printf "%s-members" (include "etcd.fullname" .)) nil) | nindent 2 }}
  {{- /* It stays with the volumes, so that a later install can be checked against the cluster that they hold. */}}
  annotations: { helm.sh/resource-policy: keep }
data:
  members: {{ include "etcd.members" . }}
  clientUrls: {{ include "etcd.clientUrls" . }}
  {{- if .Values.recovery.survivor }}
  forceNewCluster: 'true'
  {{- end }}
