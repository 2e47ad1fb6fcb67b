{{- if include "etcd.hasNetworkPolicy" . -}}
{{- $others := include "etcd.isClosedByDefault" . | empty | ternary (list (dict "podSelector" dict)) list -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "etcd.metadata" (list . (include "etcd.fullname" .) nil) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "etcd.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # A member that joins uses the client port too.
    - ports: [{ port: 2379 }, { port: 2380 }]
      from:
        - podSelector:
            matchLabels: {{- include "etcd.selectorLabels" . | nindent 14 }}
    - ports: [{ port: 2379 }]
      from:
        - podSelector:
            matchLabels: {{- include "etcd.pruneLabels" . | nindent 14 }}
        - podSelector:
            matchLabels: { {{ include "etcd.clientLabel" . }}: 'true' }
        {{- with hasKey .Values.networkPolicy "clients" | ternary .Values.networkPolicy.clients $others }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- /* A rule with an empty list would admit everybody. */}}
    {{- with .Values.networkPolicy.scrapers }}
    - ports: [{ port: 2381 }]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
