{{- $name := include "etcd.fullname" . -}}
{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "etcd.metadata" (list $ $name .labels) | nindent 2 }}
spec:
  # This is the headless Service, which also lists the members that are not ready.
  selector:
    matchLabels: {{- merge (dict "app.kubernetes.io/component" "members") (include "etcd.selectorLabels" $ | fromYaml) | toYaml | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ .interval }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ include "etcd.job" $ | quote }} }
{{- end }}
{{- end }}
{{- with .Values.monitoring.alerts }}
{{- if .enabled }}
{{- $rules := $.Files.Get "files/alerts.yaml" | replace `job=~".*etcd.*"` (printf "job=%q" (include "etcd.job" $)) }}
{{- with .manualUrl }}
{{- $rules = replace "runbook_url: docs/" (printf "runbook_url: %s/" (trimSuffix "/" .)) $rules }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "etcd.metadata" (list $ $name .labels) | nindent 2 }}
spec: {{- fromYaml $rules | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- with .Values.monitoring.dashboard }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "etcd.metadata" (list $ (printf "%s-dashboard" $name) .labels) | nindent 2 }}
data:
  kv-cluster.json: {{ $.Files.Get "files/dashboard.json" | quote }}
{{- end }}
{{- end }}
