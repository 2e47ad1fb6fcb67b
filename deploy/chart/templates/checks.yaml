{{- /* Refuses values that the schema accepts one by one, but that contradict each other or the existing cluster. It renders no object. */ -}}
{{- $name := include "etcd.fullname" . -}}

{{- if and .Values.service.enabled (eq $name (include "etcd.headlessName" .)) -}}
{{- fail "headlessServiceName: the Service for clients has this name. Choose another one." -}}
{{- end -}}

{{- with .Values.tls -}}
{{- range $port := list "client" "peer" -}}
{{- $tls := index $.Values.tls $port -}}
{{- $hasOwn := or $tls.secretName $tls.autoTls -}}
{{- if and $.Values.tls.certManager.enabled $hasOwn -}}
{{- fail (printf "tls.certManager.enabled: tls.%s has a certificate of its own. Use only one of the two." $port) -}}
{{- else if and $hasOwn (not $tls.enabled) -}}
{{- fail (printf "tls.%s.enabled: the certificate would not be used. Set it to true." $port) -}}
{{- else if and $tls.enabled (not $hasOwn) (not $.Values.tls.certManager.enabled) -}}
{{- fail (printf "tls.%s.secretName: TLS needs a certificate. Name the Secret that holds it." $port) -}}
{{- end -}}
{{- end -}}
{{- if and .peer.autoTls .peer.secretName -}}
{{- fail "tls.peer.autoTls: tls.peer.secretName is set too. Use only one of the two." -}}
{{- else if and .client.secretName .client.requireCertificate (not .client.caKey) -}}
{{- fail "tls.client.caKey: tls.client.requireCertificate needs a CA. Name its key in the Secret." -}}
{{- else if and .peer.allowedCommonName (or (not .peer.secretName) (not .peer.caKey)) -}}
{{- fail "tls.peer.allowedCommonName: it applies only to tls.peer.secretName with a CA. Remove it." -}}
{{- else if and .certManager.issuerRef (not .certManager.enabled) -}}
{{- fail "tls.certManager.enabled: the issuer would not be used. Set it to true." -}}
{{- end -}}
{{- end -}}

{{- if and .Values.auth.existingSecret (not .Values.auth.enabled) -}}
{{- fail "auth.enabled: auth.existingSecret would not be used, and the cluster would need no login. Set it to true." -}}
{{- end -}}

{{- range $part := list "backup" "restore" -}}
{{- with index $.Values $part -}}
{{- if and .s3Url .existingClaim -}}
{{- fail (printf "%s.s3Url: %s.existingClaim is set too. Use only one of the two." $part $part) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- with .Values.backup -}}
{{- if and (not .enabled) (or .s3Url .existingClaim .recipients) -}}
{{- fail "backup.enabled: a target or a recipient is set, but no backup would be written. Set it to true." -}}
{{- else if and .enabled (not .s3Url) (not .existingClaim) (has "ReadWriteOncePod" .accessModes) (gt (int $.Values.replicaCount) 1) -}}
{{- fail "backup.accessModes: all members mount the backup's volume. Use ReadWriteMany." -}}
{{- else if and .enabled (not .recipients) (not .unencrypted) -}}
{{- fail "backup.recipients: without a public key, the backup would hold all values and password hashes as plain text. Add a key of age, or set backup.unencrypted to true." -}}
{{- else if and (regexMatch ",age1pq1" (printf ",%s" (join "," .recipients))) (regexMatch ",age1[a-z0-9]{58}," (printf ",%s," (join "," .recipients))) -}}
{{- fail "backup.recipients: age forbids mixing post-quantum keys (age1pq1...) with X25519 keys. Use one kind: `age-keygen -pq=false` creates an X25519 key." -}}
{{- else if and .recipients .unencrypted -}}
{{- fail "backup.unencrypted: backup.recipients is set too. Use only one of the two." -}}
{{- end -}}
{{- end -}}
{{- with .Values.restore -}}
{{- if and .enabled (not (or .s3Url .existingClaim $.Values.backup.enabled)) -}}
{{- fail "restore.enabled: there is no backup to restore. Name it in restore.s3Url or restore.existingClaim." -}}
{{- else if and .enabled $.Values.takeover.enabled -}}
{{- fail "restore.enabled: a takeover keeps the data of the running cluster. Set it to false." -}}
{{- end -}}
{{- end -}}

{{- if and (eq .Values.compaction.mode "revision") (not (regexMatch "^[0-9]+$" (include "etcd.text" .Values.compaction.retention))) -}}
{{- fail "compaction.retention: with the mode revision, it must be a number of revisions." -}}
{{- end -}}

{{- /* The last of two flags wins, so one of these could make a pod found a second cluster, or lose its data. */ -}}
{{- range .Values.extraFlags -}}
{{- if regexMatch "^--(name|data-dir|initial-cluster(-state|-token)?|initial-advertise-peer-urls|strict-founding|force-new-cluster|config-file|join|join-allowed-names|instance-id)(=|$)" . -}}
{{- fail (printf "extraFlags: the chart decides how a member finds its cluster. Remove %s." .) -}}
{{- end -}}
{{- end -}}

{{- $before := (include "etcd.installed" . | fromYaml).members -}}
{{- if and $before (include "etcd.hasData" .) -}}
{{- $members := splitList "," $before -}}
{{- $first := include "etcd.members" . | splitList "," | first -}}
{{- if ne (first $members) $first -}}
{{- fail (printf "tls.peer, tls.certManager, headlessServiceName, clusterDomain or memberDomain: the existing cluster has the member %s, but these values give %s. Set them back." (first $members) $first) -}}
{{- end -}}
{{- if and (lt (int .Values.replicaCount) (len $members)) (not (lookup "apps/v1" "StatefulSet" .Release.Namespace $name)) -}}
{{- fail (printf "replicaCount: the existing volumes hold a cluster of %d members, which must run before it can shrink. Install with replicaCount=%d." (len $members) (len $members)) -}}
{{- end -}}
{{- /* Kubernetes or the members would refuse these changes only after the Job has removed members, or halfway through the rollout. */ -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if and $set (not .Values.takeover.enabled) -}}
{{- $claim := (first $set.spec.volumeClaimTemplates).spec -}}
{{- $size := $claim.resources.requests.storage -}}
{{- $class := $claim.storageClassName | default "" -}}
{{- $scheme := printf "%s://" (include "etcd.clientScheme" .) -}}
{{- if ne (include "etcd.bytes" $size) (include "etcd.bytes" .Values.persistence.size) -}}
{{- fail (printf "persistence.size: Kubernetes cannot change it in a StatefulSet. Set it back to %s." $size) -}}
{{- else if ne $class .Values.persistence.storageClass -}}
{{- fail (printf "persistence.storageClass: Kubernetes cannot change it in a StatefulSet. Set it back to %q." $class) -}}
{{- else if and (ne (int .Values.replicaCount) (len $members)) (not (hasPrefix $scheme (include "etcd.installed" . | fromYaml).clientUrls)) -}}
{{- fail (printf "replicaCount: it cannot change in the same upgrade as tls.client.enabled. Upgrade with replicaCount=%d first." (len $members)) -}}
{{- end -}}
{{- /*
With server-side apply, Helm cannot change a field that another program owns, as kubectl does after `kubectl scale`. A template cannot see
--force-conflicts, so the remedy is to end that ownership.
*/ -}}
{{- $owners := $set.metadata.managedFields | default list -}}
{{- $isApplied := false -}}
{{- range $owners }}{{ if and (contains "helm" .manager) (eq .operation "Apply") }}{{ $isApplied = true }}{{ end }}{{ end -}}
{{- $count := int .Values.replicaCount -}}
{{- if and $isApplied (lt $count (len $members)) (ne $count (int $set.spec.replicas)) (not .Values.recovery.survivor) -}}
{{- range $index, $owner := $owners -}}
{{- if and (not (contains "helm" .manager)) (hasKey (dig "fieldsV1" "f:spec" dict $owner) "f:replicas") -}}
{{- $path := printf "/metadata/managedFields/%d" $index -}}
{{- $patch := list (dict "op" "test" "path" (print $path "/manager") "value" .manager) (dict "op" "remove" "path" $path) -}}
{{- fail (printf "replicaCount: %s has set the replicas of the StatefulSet, so Helm would fail after it has removed members. Give the field back to Helm, and repeat the upgrade: kubectl -n %s patch statefulset %s --type=json --patch='%s'" .manager $.Release.Namespace $name (toJson $patch)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- with .Values.recovery.survivor -}}
{{- $set := lookup "apps/v1" "StatefulSet" $.Release.Namespace $name -}}
{{- $isRecovering := (include "etcd.installed" $ | fromYaml).forceNewCluster -}}
{{- if not (contains (printf ",%s=" .) (printf ",%s" (include "etcd.members" $))) -}}
{{- fail (printf "recovery.survivor: %s is not a pod of this release. Name one such as %s-0." . $name) -}}
{{- else if $.Values.takeover.enabled -}}
{{- fail "recovery.survivor: with takeover.enabled, no member could join the survivor. Set takeover.enabled to false, which gives up the way back to etcd." -}}
{{- else if and (ne . (printf "%s-0" $name)) (semverCompare "<1.27.0-0" $.Capabilities.KubeVersion.Version) -}}
{{- fail "recovery.survivor: before Kubernetes 1.27, a StatefulSet can run only its first pod alone. Restore a backup instead." -}}
{{- else if and $before (not (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s" .))) -}}
{{- fail (printf "recovery.survivor: the claim data-%s does not exist. Name a pod that has its data." .) -}}
{{- else if and (not $isRecovering) (gt (mul 2 (dig "status" "readyReplicas" 0 $set)) (splitList "," (toString $before) | len)) -}}
{{- fail "recovery.survivor: most pods are ready, so the cluster has a quorum and needs no recovery. Remove this value." -}}
{{- end -}}
{{- end -}}
