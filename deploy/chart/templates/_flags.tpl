{{/* The flags of a member. They are the same for every pod and at every start, so nothing here depends on whether this is an install. */}}
{{- define "etcd.flags" -}}
{{- $host := printf "$(POD_NAME).%s" (include "etcd.memberDomain" .) -}}
{{- $client := include "etcd.tls" (list . "client") | fromYaml -}}
{{- $peer := include "etcd.tls" (list . "peer") | fromYaml -}}
- --name=$(POD_NAME)
{{- /* Kubernetes would expand $(NAME) in an argument, but not in the path of a mount. */}}
- {{ printf "--data-dir=%s/data" (replace "$" "$$" .Values.persistence.mountPath) | quote }}
- --initial-cluster=$(MEMBERS)
- {{ printf "--initial-cluster-token=%s" (.Values.clusterToken | default (include "etcd.job" .)) | quote }}
- --initial-advertise-peer-urls={{ include "etcd.peerScheme" . }}://{{ $host }}:2380
- --advertise-client-urls={{ include "etcd.clientScheme" . }}://{{ $host }}:2379
- --listen-peer-urls={{ include "etcd.peerScheme" . }}://0.0.0.0:2380
- --listen-client-urls={{ include "etcd.clientScheme" . }}://0.0.0.0:2379
- --listen-metrics-urls=http://0.0.0.0:2381
- --auto-compaction-mode={{ .Values.compaction.mode }}
- --auto-compaction-retention={{ include "etcd.text" .Values.compaction.retention }}
{{- if $client.enabled }}
- --cert-file=/tls/client/tls.crt
- --key-file=/tls/client/tls.key
{{- if $client.requireCertificate }}
- --trusted-ca-file=/tls/client/ca.crt
- --client-cert-auth
{{- end }}
{{- end }}
{{- if and $peer.enabled $peer.autoTls }}
- --peer-auto-tls
{{- else if $peer.enabled }}
- --peer-cert-file=/tls/peer/tls.crt
- --peer-key-file=/tls/peer/tls.key
{{- if $peer.caKey }}
- --peer-trusted-ca-file=/tls/peer/ca.crt
- --peer-client-cert-auth
{{- end }}
{{- with $peer.allowedCommonName }}
- {{ printf "--peer-cert-allowed-cn=%s" . | quote }}
{{- end }}
{{- end }}
{{- with .Values.auth.jwt }}
{{- if .existingSecret }}
- --auth-token=jwt,priv-key=/jwt/key,sign-method={{ .signMethod }},ttl={{ .ttl }}
{{- end }}
{{- end }}
{{- with .Values.backup }}
{{- if .enabled }}
- {{ printf "--backup-dir=%s" (include "etcd.backupTarget" $) | quote }}
- --backup-interval={{ .interval }}
- --backup-keep={{ int64 .keep }}
{{- with .recipients }}
- --backup-recipient={{ join "," . }}
{{- end }}
{{- end }}
{{- end }}
{{- if .Values.takeover.enabled }}
- --initial-cluster-state=existing
{{- else if .Values.recovery.survivor }}
{{- /* A survivor that turns out to have no data exits, and founds no empty cluster. */}}
- --initial-cluster-state=existing
- --autopilot
{{- include "etcd.featureFlags" . }}
{{- else }}
{{- include "etcd.autonomyFlags" . }}
{{- end }}
{{- range .Values.extraFlags }}
- {{ quote . }}
{{- end }}
{{- end -}}

{{/* The optional features that etcd lacks. A takeover leaves them out. */}}
{{- define "etcd.featureFlags" }}
{{- if .Values.compression }}
- --compression
{{- end }}
{{- if .Values.stepAside }}
- --step-aside
{{- end }}
{{- with .Values.revisionTimes }}
- --revision-times={{ . }}
{{- end }}
{{- with .Values.idempotencyKeys }}
- --idempotency-keys={{ . }}
{{- end }}
{{- end -}}

{{/* The flags with which the members found, join and repair the cluster themselves. etcd cannot follow once they are in use. */}}
{{- define "etcd.autonomyFlags" }}
{{- $client := include "etcd.tls" (list . "client") | fromYaml }}
- --autopilot
- --join=$(CLIENT_URLS)
- --instance-id=$(POD_UID)
{{- if and $client.enabled $client.caKey }}
- --join-cacert=/tls/client/ca.crt
{{- end }}
{{- if .Values.auth.enabled }}
- --initial-root-password-file=/auth/password
- --join-user=root
- --join-password-file=/auth/password
{{- end }}
{{- include "etcd.featureFlags" . }}
{{- with .Values.restore }}
{{- if .enabled }}
{{- $source := .existingClaim | empty | ternary (include "etcd.backupTarget" $) "/restore" }}
- {{ printf "--initial-restore-from=%s" (.s3Url | default $source) | quote }}
{{- if not (or (kindIs "string" .bumpRevision) (kindIs "invalid" .bumpRevision)) }}
- --initial-restore-bump-revision={{ int64 .bumpRevision }}
{{- end }}
{{- with .history }}
- --initial-restore-history={{ . }}
{{- end }}
{{- with .at }}
- --initial-restore-at={{ include "etcd.text" . }}
{{- end }}
{{- if .identitySecret }}
- --initial-restore-identity=/identity/identity
{{- end }}
{{- end }}
{{- end }}
{{- end -}}
