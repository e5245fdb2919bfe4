{{- /* Refuses what a forgotten value would do to a cluster that has data. It renders nothing. */}}
{{- $name := include "tholos.name" . }}
{{- $secret := include "tholos.secret" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $before := dig "metadata" "annotations" "tholos/other-values" "" $running }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace (printf "%s-security" $name) }}

{{- /* `helm upgrade --set` without --reuse-values resets all other values to their defaults. */}}
{{- if and $running (ne $before (include "tholos.otherValues" .)) }}
{{- if ne (int $running.spec.replicas) (int .Values.nodes) }}
{{- fail (printf "this upgrade changes the number of nodes from %d to %d, and the image or the settings too. Add --reuse-values, and change the number of nodes alone" (int $running.spec.replicas) (int .Values.nodes)) }}
{{- end }}
{{- end }}

{{- if and (not $secret) (dig "metadata" "annotations" "tholos/secret" "" $running) }}
{{- fail "this upgrade would turn off TLS and passwords. Add --reuse-values, or set secure=true again" }}
{{- end }}
{{- if and (not $secret) $kept }}
{{- fail (printf "this release was secure, and its volumes may still have data. Set secure=true, or delete them and the Secret %s-security" $name) }}
{{- end }}
{{- if and $secret (not .Values.advertiseNames) }}
{{- fail "`secure` and `secret` need advertiseNames=true, because the certificate has the pods' names" }}
{{- end }}

{{- if and $running (not $before) }}
{{- if or .Values.advertiseNames (eq (index $running.spec.template.spec.containers 0).image (include "tholos.image" .)) }}
{{- fail "the first upgrade from chart 0.1.0 needs advertiseNames=false, and this release's image under a new image.tag. Set advertiseNames=true in the next upgrade" }}
{{- end }}
{{- end }}
