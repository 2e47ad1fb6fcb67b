apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "etcd.metadata" (list . (printf "%s-members" (include "etcd.fullname" .)) nil) | nindent 2 }}
  {{- /* It stays with the volumes, so that a later install can be checked against the cluster that they hold. */}}
  {{- $notice := "Rendered without access to the cluster. Not checked: changes of member URLs and volumes, the size at a reinstall, a recovery, and a takeover. See docs/guides/helm.md." }}
  annotations: { helm.sh/resource-policy: keep{{ if include "etcd.isOffline" . }}, etcd/checks-off: {{ quote $notice }}{{ end }} }
data:
  members: {{ include "etcd.members" . }}
  clientUrls: {{ include "etcd.clientUrls" . }}
  {{- if include "etcd.gatewayCertAuth" . }}
  gatewayCertAuth: 'true'
  {{- end }}
  {{- if include "etcd.isClosedByDefault" . }}
  closedByDefault: 'true'
  {{- end }}
  {{- if .Values.recovery.survivor }}
  forceNewCluster: 'true'
  {{- end }}
