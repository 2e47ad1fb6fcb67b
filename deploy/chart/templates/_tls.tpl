{{/* The TLS settings of one port, with those that cert-manager implies. Arguments: the chart's context, and "client" or "peer". */}}
{{- define "etcd.tls" -}}
{{- $root := index . 0 -}}
{{- $port := index . 1 -}}
{{- $tls := deepCopy (index $root.Values.tls $port) -}}
{{- if $root.Values.tls.certManager.enabled -}}
{{- $name := printf "%s-%s" (include "etcd.fullname" $root) $port -}}
{{- $issued := dict "enabled" true "secretName" (printf "%s-tls" $name) "certKey" "tls.crt" "keyKey" "tls.key" "caKey" "ca.crt" -}}
{{- $tls = mergeOverwrite $tls $issued (dict "allowedCommonName" $name) -}}
{{- end -}}
{{- toYaml $tls -}}
{{- end -}}

{{/*
Not empty if the members take a certificate's user on the JSON gateway. That gives rights to an HTTP proxy with a user's certificate, so
ifNew never turns it on in an existing cluster. The members' ConfigMap remembers the decision, and stays with the volumes.
*/}}
{{- define "etcd.gatewayCertAuth" -}}
{{- $client := include "etcd.tls" (list . "client") | fromYaml -}}
{{- $value := toString .Values.gatewayCertAuth -}}
{{- if not (and $client.enabled $client.requireCertificate) -}}
{{- else if eq $value "true" -}}
true
{{- else if eq $value "ifNew" -}}
{{- $mayExist := or .Release.IsUpgrade .Values.takeover.enabled (include "etcd.isOffline" .) (include "etcd.hasData" .) (include "etcd.isRestoredInPlace" .) -}}
{{- if or (not $mayExist) (include "etcd.installed" . | fromYaml).gatewayCertAuth }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* The volume with the certificate of one port, if it has one. The arguments are the same. */}}
{{- define "etcd.tlsVolume" -}}
{{- $tls := include "etcd.tls" . | fromYaml -}}
{{- if and $tls.enabled $tls.secretName -}}
- name: {{ index . 1 }}-tls
  secret:
    secretName: {{ $tls.secretName | quote }}
    defaultMode: 288 # 0440
    items:
      - { key: {{ $tls.certKey | quote }}, path: tls.crt }
      - { key: {{ $tls.keyKey | quote }}, path: tls.key }
      {{- with $tls.caKey }}
      - { key: {{ quote . }}, path: ca.crt }
      {{- end }}
{{- end -}}
{{- end -}}

{{/* The variables with which kvctl reaches the cluster as root, in a member's pod and in that of the Job. */}}
{{- define "etcd.kvctlEnv" -}}
{{- $tls := include "etcd.tls" (list . "client") | fromYaml -}}
{{- if and $tls.enabled $tls.caKey }}
- { name: ETCDCTL_CACERT, value: /tls/client/ca.crt }
{{- end }}
{{- if and $tls.enabled $tls.requireCertificate }}
- { name: ETCDCTL_CERT, value: /tls/client/tls.crt }
- { name: ETCDCTL_KEY, value: /tls/client/tls.key }
{{- end }}
{{- if .Values.auth.enabled }}
- { name: ETCDCTL_USER, value: root }
- name: ETCDCTL_PASSWORD
  valueFrom:
    secretKeyRef: { name: {{ include "etcd.rootSecret" . | quote }}, key: {{ .Values.auth.passwordKey | quote }} }
{{- end }}
{{- end -}}
