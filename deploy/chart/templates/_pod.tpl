{{/* What the pods of the members and of the Job have in common. */}}
{{- define "etcd.podSettings" -}}
automountServiceAccountToken: false
# Kubernetes would otherwise set variables such as ETCD_PORT, which a member takes for its own settings.
enableServiceLinks: false
# If an upgrade left this out, Kubernetes would fill in the previous account from the deprecated field serviceAccount.
serviceAccountName: {{ .Values.serviceAccountName | default "default" | quote }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "priorityClassName" "tolerations" }}
{{- with index $.Values $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- end -}}

{{- define "etcd.containerSettings" -}}
image: {{ include "etcd.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{/* The volumes of a member besides its data. */}}
{{- define "etcd.volumes" -}}
- name: tmp
  emptyDir: {}
{{- range $port := list "client" "peer" }}
{{- with include "etcd.tlsVolume" (list $ $port) }}
{{ . }}
{{- end }}
{{- end }}
{{- if .Values.auth.enabled }}
- name: auth
  secret:
    secretName: {{ include "etcd.rootSecret" . | quote }}
    defaultMode: 288 # 0440
    items: [{ key: {{ .Values.auth.passwordKey | quote }}, path: password }]
{{- end }}
{{- with .Values.auth.jwt }}
{{- if .existingSecret }}
- name: jwt
  secret:
    secretName: {{ quote .existingSecret }}
    defaultMode: 288 # 0440
    items: [{ key: {{ quote .key }}, path: key }]
{{- end }}
{{- end }}
{{- if and .Values.backup.enabled (not .Values.backup.s3Url) }}
- name: backup
  persistentVolumeClaim:
    claimName: {{ .Values.backup.existingClaim | default (printf "%s-backup" (include "etcd.fullname" .)) | quote }}
{{- end }}
{{- with .Values.restore }}
{{- if and .enabled .existingClaim }}
- name: restore
  persistentVolumeClaim: { claimName: {{ quote .existingClaim }}, readOnly: true }
{{- end }}
{{- if and .enabled .identitySecret }}
- name: identity
  secret:
    secretName: {{ quote .identitySecret }}
    defaultMode: 288 # 0440
    items: [{ key: {{ quote .identityKey }}, path: identity }]
    # The private key belongs outside the cluster, so the pods must still start after the operator has deleted it.
    optional: true
{{- end }}
{{- end }}
{{- end -}}

{{/* Each of those volumes is mounted at its name, such as /backup, and a certificate below /tls. */}}
{{- define "etcd.volumeMounts" -}}
- { name: data, mountPath: {{ quote .Values.persistence.mountPath }} }
{{- range include "etcd.volumes" . | fromYamlArray }}
{{- $path := hasSuffix "-tls" .name | ternary (printf "tls/%s" (trimSuffix "-tls" .name)) .name }}
- { name: {{ .name }}, mountPath: /{{ $path }}{{ if not (has .name (list "tmp" "backup")) }}, readOnly: true{{ end }} }
{{- end }}
{{- end -}}
