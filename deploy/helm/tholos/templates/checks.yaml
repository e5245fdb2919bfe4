{{- /* Refuses what a forgotten value would do to a cluster that has data. It renders nothing. */}}
{{- $name := include "tholos.name" . }}
{{- $secret := include "tholos.secret" . }}
{{- $running := include "tholos.running" . | fromJson }}
{{- $annotations := dig "metadata" "annotations" dict $running }}
{{- $nodes := int (include "tholos.nodes" .) }}
{{- $before := dig "metadata" "annotations" "tholos/other-values" "" $running }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace (printf "%s-security" $name) }}
{{- $pods := lookup "v1" "Pod" .Release.Namespace "" }}
{{- $reinstalled := and (not $running) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name)) }}

{{- /* After a rollback to fewer nodes, the pods beyond the set wait. Any upgrade would put them on the list of those that may
leave. Pods of earlier charts do not wait. */}}
{{- $waiting := 0 }}
{{- range $pods.items }}
{{- $number := int (include "tholos.ordinal" (list $ .)) }}
{{- if and $running (ge $number (int $running.spec.replicas)) (contains "THOLOS_POD_UID" (toJson .spec)) }}
{{- if not (contains .metadata.uid (get $annotations "tholos/leaving")) }}{{ $waiting = max $waiting (add1 $number) }}{{ end }}
{{- end }}
{{- end }}
{{- if lt $nodes $waiting }}
{{- fail (printf "a rollback or `kubectl scale` has made the set smaller than the cluster. Set nodes=%d alone, with --reuse-values, or undo the rollback with `helm rollback`" $waiting) }}
{{- end }}

{{- /* `helm upgrade --set` without --reuse-values resets all other values to their defaults. */}}
{{- if and $running (ne $before (include "tholos.otherValues" .)) }}
{{- if ne (int $running.spec.replicas) $nodes }}
{{- fail (printf "this upgrade changes the number of nodes from %d to %d, and the image or the settings too. Add --reuse-values, and change the number of nodes alone" (int $running.spec.replicas) $nodes) }}
{{- end }}
{{- end }}

{{- /* The set can also be larger than `nodes` because of `kubectl scale`, or because of an upgrade that has failed, whose
values --reuse-values does not take. */}}
{{- if and $running (lt $nodes (int $running.spec.replicas)) }}
{{- $record := lookup "v1" "Secret" .Release.Namespace (printf "sh.helm.release.v1.%s.v%v" .Release.Name (get $annotations "tholos/revision")) }}
{{- $failed := not (has (dig "metadata" "labels" "status" "deployed" $record) (list "deployed" "superseded")) }}
{{- if or $failed (ne (get $annotations "tholos/all-values") (include "tholos.allValues" .)) (eq (get $annotations "tholos/nodes") (toString $nodes)) }}
{{- fail (printf "this upgrade would shrink the cluster from %d to %d nodes. Set nodes=%[1]d. To shrink it, then change the number of nodes alone, with --reuse-values" (int $running.spec.replicas) $nodes) }}
{{- end }}
{{- end }}

{{- if and $reinstalled (not (include "tholos.text" .Values.nodes)) }}
{{- fail "this release has the volumes of an earlier installation. Set `nodes` to the number of nodes that it had" }}
{{- end }}

{{- $known := .Files.Lines "files/setting-names" }}
{{- range $key, $value := .Values.settings }}
{{- if not (or (has $key $known) (kindIs "invalid" $value)) }}
{{- fail (printf "settings.%s is no setting of Tholos %s (docs/reference/settings.md)" $key $.Chart.AppVersion) }}
{{- end }}
{{- end }}

{{- if and (not .Values.masterKeySecret) (not (.Values.settings).master_key) (get $annotations "tholos/master-key-secret") }}
{{- fail "this upgrade would take the master key from nodes that need it. Add --reuse-values, or set masterKeySecret again" }}
{{- end }}
{{- if and .Values.zonesAsRacks (.Values.settings).rack }}
{{- fail "set either zonesAsRacks or settings.rack" }}
{{- end }}
{{- if and $running (ne (empty .Values.zonesAsRacks) (empty (get $annotations "tholos/racks"))) }}
{{- fail (printf "a node cannot change its rack, so zonesAsRacks must stay %t" (empty .Values.zonesAsRacks)) }}
{{- end }}
{{- range dig "spec" "volumeClaimTemplates" list $running }}
{{- if ne (.spec.storageClassName | default "") ($.Values.storage.class | default "") }}
{{- fail (printf "volumes cannot change their class, so storage.class must stay %q" (.spec.storageClassName | default "")) }}
{{- end }}
{{- end }}

{{- /* The default must not secure a cluster that is open: that would lock its clients out. */}}
{{- if not (or .Values.secret (include "tholos.text" .Values.secure)) }}
{{- if not $pods }}
{{- fail "the chart cannot see the cluster, as under `helm template` or Argo CD. Set `secret` to a Secret of your own, or secure=true to generate one at each rendering, or secure=false for an open cluster (docs/guides/kubernetes.md)" }}
{{- end }}
{{- if and $reinstalled (not $kept) }}
{{- fail "this release has the volumes of an earlier installation. Set secure=false if it was open, or `secret` if it had one" }}
{{- end }}
{{- end }}
{{- if and $secret $running (not $kept) (not (get $annotations "tholos/secret")) (gt (int $running.spec.replicas) 1) }}
{{- if not (or (.Values.settings).internode_tls (.Values.settings).certificates) }}
{{- fail "turning on TLS in one step would split the cluster while its pods restart. Begin with settings.internode_tls=optional (docs/guides/kubernetes.md)" }}
{{- end }}
{{- end }}
{{- if and (not $secret) (dig "metadata" "annotations" "tholos/secret" "" $running) }}
{{- fail "this upgrade would turn off TLS and passwords. Add --reuse-values, or set `secure` or `secret` as before" }}
{{- end }}
{{- if and (not $secret) $kept }}
{{- fail (printf "this release was secure, and its volumes may still have data. Set secure=true, or delete them and the Secret %s-security" $name) }}
{{- end }}
