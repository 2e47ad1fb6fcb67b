{{- /*
Checks the takeover of a release of Bitnami's chart before anything changes, and names every value that is wrong. It compares the values with
the running pods, because they show what etcd really uses. It renders no object, and sees nothing under `helm template`.
*/ -}}
{{- $name := include "etcd.fullname" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $values := .Values -}}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name -}}
{{- $problems := list -}}
{{- /* Each item has the name of a value, what it is, and what it must be. */ -}}
{{- $wanted := list -}}

{{- $pods := list -}}
{{- $theirs := list -}}
{{- range $number := until 9 -}}
{{- with lookup "v1" "Pod" $namespace (printf "%s-%d" $name $number) -}}
{{- $pods = append $pods . -}}
{{- if include "etcd.isBitnami" .spec }}{{ $theirs = append $theirs . }}{{ end -}}
{{- end -}}
{{- end -}}

{{- range (lookup "apps/v1" "StatefulSet" $namespace "").items -}}
{{- if and (ne .metadata.name $name) (include "etcd.isBitnami" .spec.template.spec) (include "etcd.wouldBeDeleted" (list $ .)) -}}
{{- fail (printf "fullnameOverride: this release has Bitnami's StatefulSet %s, which Helm would delete. Set the value to that name." .metadata.name) -}}
{{- end -}}
{{- end -}}

{{- $isTheirSet := and $set (include "etcd.isBitnami" $set.spec.template.spec) -}}
{{- if and (or $theirs $isTheirSet) (not $values.takeover.enabled) -}}
{{- fail "takeover.enabled: pods of Bitnami's chart still run here. Set it to true until all are replaced." -}}
{{- end -}}

{{- if $values.takeover.enabled -}}
{{- $isConnected := lookup "v1" "ServiceAccount" $namespace "default" -}}
{{- if and $isConnected (not (include "etcd.hasData" .)) -}}
{{- fail (printf "fullnameOverride: there is no claim data-%s-0 to take over. Set the value to the name of Bitnami's StatefulSet." $name) -}}
{{- end -}}

{{- /*
Helm deletes by name what an application's release no longer has, even if this release has adopted it since. A template cannot read what
another release lists. But the guide has the user keep the Services, and the application's upgrade then deletes the two policies.
*/ -}}
{{- $headless := include "etcd.headlessName" . -}}
{{- $signs := list (list "v1" "Service" $name) (list "v1" "Service" $headless) (list "policy/v1" "PodDisruptionBudget" $name) (list "networking.k8s.io/v1" "NetworkPolicy" $name) -}}
{{- range $signs -}}
{{- $annotations := dig "metadata" "annotations" dict (lookup (index . 0) (index . 1) $namespace (index . 2)) -}}
{{- $owner := get $annotations "meta.helm.sh/release-name" -}}
{{- if and $owner (ne $owner $.Release.Name) (ne (get $annotations "helm.sh/resource-policy") "keep") -}}
{{- $problems = append $problems (printf "The release %s still has the %s %s, so its next upgrade could delete this cluster. Do steps 1 and 2 of \"etcd as a subchart\" in docs/guides/bitnami.md first." $owner (index . 1) (index . 2)) -}}
{{- end -}}
{{- end -}}

{{- if $set -}}
{{- $claims := $set.spec.volumeClaimTemplates | default list -}}
{{- $isOwn := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $set) .Release.Name -}}
{{- /* When Helm adopts an object of another release, it keeps the fields that this chart lacks, such as Bitnami's probes and variables. */ -}}
{{- if and $isTheirSet (or (not $isOwn) (ne $set.spec.podManagementPolicy "Parallel") (gt (len $claims) 1)) -}}
{{- $problems = append $problems (printf "Helm cannot change this StatefulSet in place. Delete it, but keep its pods: kubectl -n %s delete statefulset %s --cascade=orphan" $namespace $name) -}}
{{- end -}}
{{- $wanted = append $wanted (list "replicaCount" (int $values.replicaCount) (int $set.spec.replicas)) -}}
{{- $wanted = append $wanted (list "selectorLabels" (include "etcd.selectorLabels" . | fromYaml) $set.spec.selector.matchLabels) -}}
{{- with first $claims -}}
{{- $own := $values.persistence -}}
{{- $wanted = append $wanted (list "persistence.size" $own.size .spec.resources.requests.storage) -}}
{{- $wanted = append $wanted (list "persistence.storageClass" $own.storageClass (.spec.storageClassName | default "")) -}}
{{- $wanted = append $wanted (list "persistence.accessModes" $own.accessModes .spec.accessModes) -}}
{{- $wanted = append $wanted (list "persistence.selector" $own.selector (.spec.selector | default dict)) -}}
{{- $wanted = append $wanted (list "persistence.labels" $own.labels (.metadata.labels | default dict)) -}}
{{- $wanted = append $wanted (list "persistence.annotations" $own.annotations (.metadata.annotations | default dict)) -}}
{{- end -}}
{{- else if $pods -}}
{{- $wanted = append $wanted (list "replicaCount" (int $values.replicaCount) (len $pods)) -}}
{{- range $label, $value := include "etcd.selectorLabels" . | fromYaml -}}
{{- $wanted = append $wanted (list (printf "selectorLabels[%s]" $label) $value (get (first $pods).metadata.labels $label)) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- if and $isTheirSet (or (not $pods) (lt (len $pods) (int $set.spec.replicas))) -}}
{{- $problems = append $problems "Not all of Bitnami's pods exist. Bring the cluster back to health first." -}}
{{- end -}}
{{- range $pod := $theirs -}}
{{- $isReady := false -}}
{{- range $pod.status.conditions }}{{ if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end }}{{ end -}}
{{- /* Once the takeover has begun, an upgrade may be what makes the pods ready again. */ -}}
{{- if and (not $isReady) (eq (len $theirs) (len $pods)) -}}
{{- $problems = append $problems (printf "The pod %s is not ready, so stopping another one could cost the quorum. Bring it back first." $pod.metadata.name) -}}
{{- end -}}
{{- $hook := dig "lifecycle" "preStop" "" (include "etcd.containerOf" $pod.spec | fromJson) -}}
{{- if and $hook (not (dig "metadata" "annotations" "etcd/pre-stop-disarmed" "" $pod)) -}}
{{- $problems = append $problems (printf "The pod %s has a preStop hook that removes its member. Follow \"Disarm the hook\" in docs/guides/bitnami.md." $pod.metadata.name) -}}
{{- end -}}
{{- end -}}

{{- with first $theirs -}}
{{- $found := include "etcd.compareWithBitnami" (list $ .spec) | fromJson -}}
{{- $problems = concat $problems $found.problems -}}
{{- $wanted = concat $wanted $found.wanted -}}
{{- end -}}

{{- /* Our Service replaces Bitnami's, so clients outside Kubernetes would lose their address at once. */ -}}
{{- $service := lookup "v1" "Service" $namespace $name -}}
{{- if and $theirs $service -}}
{{- if $values.service.enabled -}}
{{- $wanted = append $wanted (list "service.type" $values.service.type $service.spec.type) -}}
{{- range $field := list "externalIPs" "loadBalancerIP" "loadBalancerClass" "loadBalancerSourceRanges" -}}
{{- if get $service.spec $field -}}
{{- $problems = append $problems (printf "service.enabled: the Service %s has %s, which this chart cannot set. Set it to false, and keep that Service." $name $field) -}}
{{- end -}}
{{- end -}}
{{- else if include "etcd.wouldBeDeleted" (list . $service) -}}
{{- $problems = append $problems (printf "Helm would delete the Service %s. Keep it: kubectl -n %s annotate service %s helm.sh/resource-policy=keep" $name $namespace $name) -}}
{{- end -}}
{{- end -}}

{{- range $wanted -}}
{{- if ne (toJson (index . 1)) (toJson (index . 2)) -}}
{{- $problems = append $problems (printf "%s is %s, but the running cluster needs %s." (first .) (toJson (index . 1)) (toJson (index . 2))) -}}
{{- end -}}
{{- end -}}
{{- with $problems -}}
{{- fail (printf "The takeover was refused, and nothing has changed.\n- %s" (join "\n- " .)) -}}
{{- end -}}
