{{/* The container etcd in the spec of a pod, as JSON. */}}
{{- define "etcd.containerOf" -}}
{{- $found := dict -}}
{{- range .containers }}{{ if eq .name "etcd" }}{{ $found = . }}{{ end }}{{ end -}}
{{- toJson $found -}}
{{- end -}}

{{/* Not empty if Bitnami's chart has made this spec of a pod. The image may be any, such as that of Milvus. */}}
{{- define "etcd.isBitnami" -}}
{{- range (include "etcd.containerOf" . | fromJson).env }}{{ if eq .name "BITNAMI_DEBUG" }}true{{ end }}{{ end -}}
{{- end -}}

{{/* Not empty if Helm deletes an object once this release no longer has it. Arguments: the chart's context, and the object. */}}
{{- define "etcd.wouldBeDeleted" -}}
{{- $annotations := dig "metadata" "annotations" dict (last .) -}}
{{- $isOwn := eq (get $annotations "meta.helm.sh/release-name") (first .).Release.Name -}}
{{- if and $isOwn (ne (get $annotations "helm.sh/resource-policy") "keep") }}true{{ end -}}
{{- end -}}

{{/* The objects to which the spec of a pod refers, as a JSON list. Each item has `kind`, `name`, and `optional` if the pod starts without it. */}}
{{- define "etcd.objectsOfPod" -}}
{{- $sources := list (dict "serviceAccount" (dict "name" .serviceAccountName)) -}}
{{- range .imagePullSecrets }}{{ $sources = append $sources (dict "secret" (dict "name" .name "optional" true)) }}{{ end -}}
{{- range .volumes }}{{ $sources = concat $sources (list .) (dig "projected" "sources" list . | default list) }}{{ end -}}
{{- range concat .containers (.initContainers | default list) -}}
{{- $sources = concat $sources (.envFrom | default list) -}}
{{- range .env }}{{ with .valueFrom }}{{ $sources = append $sources . }}{{ end }}{{ end -}}
{{- end -}}
{{- $kinds := dict "serviceAccount" "ServiceAccount" "secret" "Secret" "configMap" "ConfigMap" "persistentVolumeClaim" "PersistentVolumeClaim" -}}
{{- $objects := list -}}
{{- range $sources -}}
{{- range $field, $reference := . -}}
{{- with get $kinds (regexReplaceAll "(Key)?Ref$" $field "") -}}
{{- $name := coalesce $reference.name $reference.secretName $reference.claimName -}}
{{- if $name }}{{ $objects = append $objects (dict "kind" . "name" $name "optional" ($reference.optional | default false)) }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- uniq $objects | toJson -}}
{{- end -}}

{{/*
Compares the values with a pod of Bitnami's chart. Arguments: the chart's context, and the pod's spec. The result is JSON with the lists
`problems` and `wanted`, as takeover.yaml uses them.
*/}}
{{- define "etcd.compareWithBitnami" -}}
{{- $root := first . -}}
{{- $spec := last . -}}
{{- $values := $root.Values -}}
{{- $namespace := $root.Release.Namespace -}}
{{- $problems := list -}}
{{- $wanted := list -}}
{{- $container := include "etcd.containerOf" $spec | fromJson -}}
{{- $env := dict -}}
{{- $sources := dict -}}
{{- range $container.env -}}
{{- $_ := set $env .name (.value | default "") -}}
{{- $_ := set $sources .name (.valueFrom | default dict) -}}
{{- end -}}
{{- $volumes := dict -}}
{{- range $spec.volumes }}{{ $_ := set $volumes .name . }}{{ end -}}

{{- $peerUrl := printf "%s://$(MY_POD_NAME).%s:2380" (include "etcd.peerScheme" $root) (include "etcd.memberDomain" $root) -}}
{{- $wanted = append $wanted (list "The peer URL, which follows from tls.peer.enabled, headlessServiceName and clusterDomain," $peerUrl $env.ETCD_INITIAL_ADVERTISE_PEER_URLS) -}}
{{- $wanted = append $wanted (list "headlessServiceName" (include "etcd.headlessName" $root) $spec.subdomain) -}}
{{- $wanted = append $wanted (list "clusterToken" $values.clusterToken ($env.ETCD_INITIAL_CLUSTER_TOKEN | default "etcd-cluster")) -}}
{{- /* Without a security context, the pods run as the user of Bitnami's image. */ -}}
{{- $user := dig "securityContext" "runAsUser" (dig "securityContext" "runAsUser" 1001 $spec) $container -}}
{{- $wanted = append $wanted (list "podSecurityContext.runAsUser" (int $values.podSecurityContext.runAsUser) (int $user)) -}}
{{- with dig "securityContext" "fsGroup" 0 $spec -}}
{{- $wanted = append $wanted (list "podSecurityContext.fsGroup" (int $values.podSecurityContext.fsGroup) (int .)) -}}
{{- end -}}
{{- $wanted = append $wanted (list "compaction.retention" (include "etcd.text" $values.compaction.retention) ($env.ETCD_AUTO_COMPACTION_RETENTION | default "0")) -}}
{{- $wanted = append $wanted (list "compaction.mode" $values.compaction.mode ($env.ETCD_AUTO_COMPACTION_MODE | default "periodic")) -}}
{{- if or (not (dig "data" "persistentVolumeClaim" "" $volumes)) (ne (get $env "ETCD_DATA_DIR") "/bitnami/etcd/data") -}}
{{- $problems = append $problems "These pods do not keep their data in the folder data of their claim, so they cannot be taken over." -}}
{{- end -}}
{{- if not (hasSuffix ":2379" (get $env "ETCD_LISTEN_CLIENT_URLS")) -}}
{{- $problems = append $problems "These pods serve clients on another port than 2379, which this chart cannot do." -}}
{{- end -}}

{{- range $port, $prefix := dict "client" "ETCD_" "peer" "ETCD_PEER_" -}}
{{- $own := index $values.tls $port -}}
{{- $value := printf "tls.%s." $port -}}
{{- $certificate := get $env (print $prefix "CERT_FILE") -}}
{{- $isAuto := eq (get $env (print $prefix "AUTO_TLS")) "true" -}}
{{- $wanted = append $wanted (list (print $value "enabled") $own.enabled (or $isAuto (not (empty $certificate)))) -}}
{{- if eq $port "peer" }}{{ $wanted = append $wanted (list "tls.peer.autoTls" $own.autoTls $isAuto) }}{{ end -}}
{{- if $certificate -}}
{{- $secret := dig (printf "etcd-%s-certs" $port) "secret" "secretName" "" $volumes -}}
{{- $ca := get $env (print $prefix "TRUSTED_CA_FILE") -}}
{{- $wanted = append $wanted (list (print $value "secretName") $own.secretName $secret) -}}
{{- $wanted = append $wanted (list (print $value "certKey") $own.certKey (base $certificate)) -}}
{{- $wanted = append $wanted (list (print $value "keyKey") $own.keyKey (base (get $env (print $prefix "KEY_FILE")))) -}}
{{- /* kvctl and --join may use a CA in the clients' Secret even if etcd does not. */ -}}
{{- $hasOwnCa := and (eq $port "client") (hasKey ((lookup "v1" "Secret" $namespace $secret).data | default dict) $own.caKey) -}}
{{- if or $ca (not $hasOwnCa) -}}
{{- $wanted = append $wanted (list (print $value "caKey") $own.caKey (empty $ca | ternary "" (base $ca))) -}}
{{- end -}}
{{- /* etcd requires a certificate whenever it has a CA. */ -}}
{{- if eq $port "client" }}{{ $wanted = append $wanted (list "tls.client.requireCertificate" $own.requireCertificate (not (empty $ca))) }}{{ end -}}
{{- end -}}
{{- end -}}

{{- $password := dig "ETCD_ROOT_PASSWORD" "secretKeyRef" dict $sources -}}
{{- with $env.ETCD_ROOT_PASSWORD_FILE -}}
{{- $password = dict "name" (first (dig "etcd-secrets" "projected" "sources" list $volumes)).secret.name "key" (base .) -}}
{{- end -}}
{{- if $password -}}
{{- $wanted = append $wanted (list "auth.enabled" $values.auth.enabled true) -}}
{{- $wanted = append $wanted (list "auth.existingSecret" $values.auth.existingSecret $password.name) -}}
{{- $wanted = append $wanted (list "auth.passwordKey" $values.auth.passwordKey $password.key) -}}
{{- else if $values.auth.enabled -}}
{{- /* The user may have created root by hand, and keep its password in a Secret that these pods do not know. */ -}}
{{- if not (hasKey ((lookup "v1" "Secret" $namespace (include "etcd.rootSecret" $root)).data | default dict) $values.auth.passwordKey) -}}
{{- $wanted = append $wanted (list "auth.enabled" true false) -}}
{{- $wanted = append $wanted (list "auth.existingSecret" $values.auth.existingSecret "") -}}
{{- end -}}
{{- end -}}

{{- /* A client keeps its token when it moves to another member, so both kinds of members must sign with the same key. */ -}}
{{- $jwtSecret := dig "etcd-jwt-token" "secret" "secretName" "" $volumes -}}
{{- $wanted = append $wanted (list "auth.jwt.existingSecret" $values.auth.jwt.existingSecret $jwtSecret) -}}
{{- if $jwtSecret -}}
{{- range $value, $option := dict "key" "priv-key" "signMethod" "sign-method" "ttl" "ttl" -}}
{{- $text := regexFind (printf ",%s=[^,]*" $option) (get $env "ETCD_AUTH_TOKEN") | splitList "=" | last | base -}}
{{- $wanted = append $wanted (list (print "auth.jwt." $value) (get $values.auth.jwt $value) $text) -}}
{{- end -}}
{{- end -}}

{{- /* Until its turn comes, a pod that is evicted or deleted is created again from Bitnami's template. */ -}}
{{- range include "etcd.objectsOfPod" $spec | fromJsonArray -}}
{{- $object := lookup "v1" .kind $namespace .name -}}
{{- if and (not $object) (not .optional) -}}
{{- $problems = append $problems (printf "The %s %s of these pods no longer exists. Put it back." .kind .name) -}}
{{- else if include "etcd.wouldBeDeleted" (list $root $object) -}}
{{- $problems = append $problems (printf "Helm would delete the %s %s. Keep it: kubectl -n %s annotate %s %s helm.sh/resource-policy=keep" .kind .name $namespace (lower .kind) .name) -}}
{{- end -}}
{{- end -}}

{{- /* The variables that Bitnami's chart sets itself are compared above, or mean nothing to etcd. */ -}}
{{- $usual := "^ETCD_(NAME|DATA_DIR|LOG_LEVEL|ON_K8S|START_FROM_SNAPSHOT|INIT_SNAPSHOT.*|DISASTER_RECOVERY|DISABLE_.*|CLUSTER_DOMAIN|ROOT_PASSWORD(_FILE)?|AUTH_TOKEN|AUTO_COMPACTION_.*|INITIAL_(CLUSTER.*|ADVERTISE_PEER_URLS)|(LISTEN|ADVERTISE)_.*_URLS|(PEER_)?(CERT_FILE|KEY_FILE|TRUSTED_CA_FILE|CLIENT_CERT_AUTH|AUTO_TLS))$" -}}
{{- $handled := $values.takeover.ignoredSettings -}}
{{- range $values.extraEnv }}{{ $handled = append $handled .name }}{{ end -}}
{{- range $variable := keys $env | sortAlpha -}}
{{- if and (hasPrefix "ETCD_" $variable) (not (regexMatch $usual $variable)) (not (has $variable $handled)) -}}
{{- $problems = append $problems (printf "extraEnv: these pods set %s to %q. Add that variable." $variable (get $env $variable)) -}}
{{- end -}}
{{- end -}}
{{- $file := or (get $volumes "configuration") (get $volumes "etcd-config") -}}
{{- range $setting, $isUsed := dict "envFrom" $container.envFrom "configuration" $file "args" $container.args -}}
{{- if and $isUsed (not (has $setting $handled)) -}}
{{- $problems = append $problems (printf "takeover.ignoredSettings: these pods have settings in %s, which this check cannot read. Copy them to extraEnv, and then list %s here." $setting $setting) -}}
{{- end -}}
{{- end -}}
{{- dict "problems" $problems "wanted" $wanted | toJson -}}
{{- end -}}
