{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) -}}
{{- $name := include "etcd.rootSecret" . -}}
{{- $kept := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict -}}
{{- $password := get $kept .Values.auth.passwordKey -}}
{{- if and $kept (not $password) -}}
{{- fail (printf "auth.passwordKey: the Secret %s has no key %s. Set it back to %s." $name .Values.auth.passwordKey (keys $kept | first)) -}}
{{- end -}}
{{- if and .Values.restore.enabled (not $password) -}}
{{- fail "auth.existingSecret: a restored cluster keeps the users of its backup, so a generated password would be wrong. Name a Secret with root's password." -}}
{{- end -}}
{{- if and (include "etcd.hasData" .) (not $password) -}}
{{- fail "auth.existingSecret: root is created only when the cluster is founded, so a password that is generated now would be wrong. Follow \"Give clients access\" in docs/guides/helm.md, which turns authentication on by hand first." -}}
{{- end -}}
{{- if include "etcd.isOffline" . -}}
{{- fail (printf "auth.existingSecret: Helm cannot read the cluster here, as under Argo CD or helm template, so each rendering would generate another password while root keeps the first. Name a Secret with root's password. An existing release has it in %s." $name) -}}
{{- end -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "etcd.metadata" (list . $name nil) | nindent 2 }}
  annotations: { {{ include "etcd.kept" $ }} }
data:
  {{ quote .Values.auth.passwordKey }}: {{ $password | default (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
