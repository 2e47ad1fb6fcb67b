{{/* The name of the StatefulSet and of the Service for clients. Kubernetes appends a hash to it in a label, which leaves 52 characters. */}}
{{- define "etcd.fullname" -}}
{{- $default := ternary .Release.Name (printf "%s-etcd" .Release.Name) (contains "etcd" .Release.Name) -}}
{{- .Values.fullnameOverride | default $default | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "etcd.headlessName" -}}
{{- .Values.headlessServiceName | default (printf "%s-headless" (include "etcd.fullname" .)) -}}
{{- end -}}

{{- define "etcd.namespaceDomain" -}}
{{- .Release.Namespace }}.svc.{{ .Values.clusterDomain -}}
{{- end -}}

{{/* What follows the name of a pod in its host name. */}}
{{- define "etcd.memberDomain" -}}
{{- .Values.memberDomain | default (printf "%s.%s" (include "etcd.headlessName" .) (include "etcd.namespaceDomain" .)) -}}
{{- end -}}

{{- define "etcd.selectorLabels" -}}
{{- .Values.selectorLabels | default (dict "app.kubernetes.io/name" "etcd" "app.kubernetes.io/instance" .Release.Name) | toYaml -}}
{{- end -}}

{{/* The pod of the Job must match neither the Services nor the disruption budget. */}}
{{- define "etcd.pruneLabels" -}}
app.kubernetes.io/name: etcd-prune
app.kubernetes.io/instance: {{ include "etcd.fullname" . }}
{{- end -}}

{{/* The metadata of an object. Arguments: the chart's context, the object's name, and further labels. */}}
{{- define "etcd.metadata" -}}
{{- $root := index . 0 -}}
name: {{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels: {{- merge (dict) (index . 2 | default dict) (include "etcd.selectorLabels" $root | fromYaml) | toYaml | nindent 2 }}
{{- end -}}

{{- define "etcd.image" -}}
{{- .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion -}}
{{- end -}}

{{- define "etcd.clientScheme" -}}
{{- or .Values.tls.client.enabled .Values.tls.certManager.enabled | ternary "https" "http" -}}
{{- end -}}

{{- define "etcd.peerScheme" -}}
{{- or .Values.tls.peer.enabled .Values.tls.certManager.enabled | ternary "https" "http" -}}
{{- end -}}

{{/* The value of --initial-cluster. */}}
{{- define "etcd.members" -}}
{{- range $number := until (int .Values.replicaCount) -}}
{{- $pod := printf "%s-%d" (include "etcd.fullname" $) $number -}}
{{- if $number }},{{ end }}{{ $pod }}={{ include "etcd.peerScheme" $ }}://{{ $pod }}.{{ include "etcd.memberDomain" $ }}:2380
{{- end -}}
{{- end -}}

{{- define "etcd.clientUrls" -}}
{{- range $number := until (int .Values.replicaCount) -}}
{{- if $number }},{{ end }}{{ include "etcd.clientScheme" $ }}://{{ include "etcd.fullname" $ }}-{{ $number }}.{{ include "etcd.memberDomain" $ }}:2379
{{- end -}}
{{- end -}}

{{/* The data of the members' ConfigMap as it is before this install or upgrade. It is empty under `helm template`. */}}
{{- define "etcd.installed" -}}
{{- (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-members" (include "etcd.fullname" .))).data | default dict | toYaml -}}
{{- end -}}

{{/* Not empty if Helm cannot read the cluster, as under `helm template`. With a cluster, even a list without items has fields. */}}
{{- define "etcd.isOffline" -}}
{{- if not (lookup "apps/v1" "StatefulSet" .Release.Namespace "") }}true{{ end -}}
{{- end -}}

{{/* The annotations of an object that outlives the release. Argo CD would prune it in spite of Helm's annotation. */}}
{{- define "etcd.kept" -}}
helm.sh/resource-policy: keep, argocd.argoproj.io/sync-options: 'Prune=false,Delete=false'
{{- end -}}

{{- define "etcd.rootSecret" -}}
{{- .Values.auth.existingSecret | default (printf "%s-root" (include "etcd.fullname" .)) -}}
{{- end -}}

{{- define "etcd.backupTarget" -}}
{{- .Values.backup.s3Url | default "/backup" -}}
{{- end -}}

{{/* The label job of the metrics. The alerts and the dashboard take each job for one cluster. */}}
{{- define "etcd.job" -}}
{{- .Release.Namespace }}/{{ include "etcd.fullname" . -}}
{{- end -}}

{{/* Helm reads every number in a file of values as a float, and would print a million as 1e+06. */}}
{{- define "etcd.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else }}{{ int64 . }}{{ end -}}
{{- end -}}

{{/* Not empty if a member's claim exists, so that the cluster has probably been founded. */}}
{{- define "etcd.hasData" -}}
{{- range $number := until 9 -}}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" (include "etcd.fullname" $) $number) }}true{{ break }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Not empty if this install restores a release whose volumes were deleted. Its ConfigMap has stayed, and its clients are the same. */}}
{{- define "etcd.isRestoredInPlace" -}}
{{- if and .Values.restore.enabled (include "etcd.installed" . | fromYaml).members }}true{{ end -}}
{{- end -}}

{{/* The names of the pods that run after this install or upgrade. */}}
{{- define "etcd.pods" -}}
{{- $pods := list -}}
{{- range until (int .Values.replicaCount) }}{{ $pods = printf "%s-%d" (include "etcd.fullname" $) . | append $pods }}{{ end -}}
{{- .Values.recovery.survivor | default (join "," $pods) -}}
{{- end -}}

{{/* A size such as 1.5Gi in bytes. Kubernetes may store it in another unit than it was given in. */}}
{{- define "etcd.bytes" -}}
{{- $units := dict "" 1 "k" 1000 "M" 1000000 "G" 1000000000 "T" 1000000000000 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "m" 0.001 -}}
{{- round (mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[a-zA-Z]*$" .))) 0 | int64 -}}
{{- end -}}

{{/*
Not empty if networkPolicy.enabled is ifNew, and that means a policy here. A policy would lock the clients out of an existing cluster, so
only a new one gets it, and the members' ConfigMap remembers that. Without access to the cluster, every install looks new, and the Job in
upgrade-check.yaml stops one that is not.
*/}}
{{- define "etcd.isClosedByDefault" -}}
{{- if eq (toString .Values.networkPolicy.enabled) "ifNew" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "etcd.fullname" .) -}}
{{- $exists := or $set (include "etcd.hasData" .) (include "etcd.isRestoredInPlace" .) .Values.takeover.enabled (and .Release.IsUpgrade (include "etcd.isOffline" .)) -}}
{{- if or (not $exists) (include "etcd.installed" . | fromYaml).closedByDefault }}true{{ end -}}
{{- end -}}
{{- end -}}

{{- define "etcd.hasNetworkPolicy" -}}
{{- if or (eq (toString .Values.networkPolicy.enabled) "true") (include "etcd.isClosedByDefault" .) }}true{{ end -}}
{{- end -}}

{{- define "etcd.clientLabel" -}}
{{- include "etcd.fullname" . }}-client
{{- end -}}
