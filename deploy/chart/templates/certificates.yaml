{{- if .Values.tls.certManager.enabled -}}
{{- $name := include "etcd.fullname" . -}}
{{- $issuer := .Values.tls.certManager.issuerRef -}}
{{- if not $issuer -}}
{{- $issuer = dict "name" (printf "%s-ca" $name) "kind" "Issuer" -}}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "etcd.metadata" (list . (printf "%s-self-signed" $name) nil) | nindent 2 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "etcd.metadata" (list . $issuer.name nil) | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $issuer.name }}
  secretName: {{ $issuer.name }}
  duration: 87600h
  # With a new key, the renewed CA would not verify the certificates that are in use.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { name: {{ $name }}-self-signed, kind: Issuer }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "etcd.metadata" (list . $issuer.name nil) | nindent 2 }}
spec:
  ca: { secretName: {{ $issuer.name }} }
{{- end }}
{{- range $port := list "client" "peer" }}
{{- $tls := include "etcd.tls" (list $ $port) | fromYaml }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "etcd.metadata" (list $ (printf "%s-%s" $name $port) nil) | nindent 2 }}
spec:
  secretName: {{ $tls.secretName }}
  {{- if eq $port "peer" }}
  # The peer port accepts only this name, so a client with a certificate from the same CA cannot act as a member.
  commonName: {{ $tls.allowedCommonName }}
  {{- else }}
  # A common name would make the certificate that of a user.
  subject: { organizations: [etcd] }
  {{- end }}
  dnsNames:
    - '*.{{ include "etcd.memberDomain" $ }}'
    {{- with printf "%s.%s" (include "etcd.headlessName" $) (include "etcd.namespaceDomain" $) }}
    {{- if ne . (include "etcd.memberDomain" $) }}
    - '*.{{ . }}'
    {{- end }}
    {{- end }}
    {{- if eq $port "client" }}
    - localhost
    - {{ $name }}
    - {{ $name }}.{{ $.Release.Namespace }}
    - {{ $name }}.{{ $.Release.Namespace }}.svc
    - {{ $name }}.{{ include "etcd.namespaceDomain" $ }}
    {{- end }}
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256 }
  issuerRef: {{- toYaml $issuer | nindent 4 }}
{{- end }}
{{- end }}
