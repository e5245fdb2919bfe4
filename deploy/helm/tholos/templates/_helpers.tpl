{{- define "tholos.labels" -}}
app.kubernetes.io/name: tholos
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}
{{- define "tholos.name" -}}
{{- if contains "tholos" .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-tholos{{ end }}
{{- end }}
{{/* Pod N advertises the name NAME-N.DOMAIN, which stays when its address changes. */}}
{{- define "tholos.domain" -}}
{{ include "tholos.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}
{{/* The Secret that secures the cluster; empty if the cluster is open. Without a value, only a set that runs without the
chart's Secret does not get it. */}}
{{- define "tholos.secret" -}}
{{- $generated := printf "%s-security" (include "tholos.name" .) }}
{{- if .Values.secret }}{{ .Values.secret }}
{{- else if include "tholos.text" .Values.secure }}{{ if .Values.secure }}{{ $generated }}{{ end }}
{{- else }}
{{- $running := include "tholos.running" . | fromJson }}
{{- if or (not $running) (eq (dig "metadata" "annotations" "tholos/secret" "" $running) $generated) }}{{ $generated }}{{ end }}
{{- end }}
{{- end }}
{{/* The pods that may decommission their nodes (deploy/container/tholos-before-stop): those beyond `nodes`, by UID. A rollback
restores a list of pods that no longer exist, so it decommissions nothing. `helm template` sees no pods, and has no rollback. */}}
{{- define "tholos.leaving" -}}
{{- with lookup "v1" "Pod" .Release.Namespace "" }}
{{- $uids := list }}
{{- $nodes := int (include "tholos.nodes" $) }}
{{- range .items }}
{{- if ge (int (include "tholos.ordinal" (list $ .))) $nodes }}{{ $uids = append $uids .metadata.uid }}{{ end }}
{{- end }}
{{- join "," $uids }}
{{- else }}any{{ end }}
{{- end }}
{{/* The number of a pod, which is given after the root context; -1 if the pod is not of this set. */}}
{{- define "tholos.ordinal" -}}
{{- $rest := trimPrefix (printf "%s-" (include "tholos.name" (first .))) (last .).metadata.name }}
{{- if and (ne $rest (last .).metadata.name) (regexMatch "^[0-9]+$" $rest) }}{{ $rest }}{{ else }}-1{{ end }}
{{- end }}
{{/* All settings but the seeds. Helm reads numbers as floats, and would print a million as 1e+06. */}}
{{- define "tholos.settings" -}}
{{- $settings := dict "data_directory" "/var/lib/tholos" "listen" "::" "http_listen" "::" "auto_replace" true }}
{{- if include "tholos.secret" . }}
{{- $_ := merge $settings (dict "certificates" "/etc/tholos-certificates" "authenticator" "password" "authorizer" "roles") }}
{{- else }}
{{- $_ := set $settings "open_network" true }}
{{- end }}
{{- range $key, $value := .Values.settings }}{{ if not (kindIs "invalid" $value) }}{{ $_ := set $settings $key $value }}{{ end }}{{ end }}
{{- range $key, $value := $settings }}
{{- if and (kindIs "float64" $value) (eq (floor $value) $value) }}{{ $value = int64 $value }}{{ end }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- define "tholos.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}
{{/* Changes with the image and the settings, and not with the number of nodes. */}}
{{- define "tholos.otherValues" -}}
{{ print (include "tholos.image" .) (include "tholos.settings" .) | sha256sum }}
{{- end }}
{{/* Changes with the chart and with every value but the number of nodes. */}}
{{- define "tholos.allValues" -}}
{{ print .Chart.Version (omit .Values "nodes" | toJson) | sha256sum }}
{{- end }}
{{/* The StatefulSet as JSON, which is {} at first and under `helm template`. */}}
{{- define "tholos.running" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace (include "tholos.name" .) | toJson }}
{{- end }}
{{/* Prints a number in full, and nothing for null. */}}
{{- define "tholos.text" -}}
{{ if kindIs "invalid" . }}{{ else if and (kindIs "float64" .) (eq (floor .) .) }}{{ int64 . }}{{ else }}{{ . }}{{ end }}
{{- end }}
{{- define "tholos.nodes" -}}
{{ include "tholos.text" .Values.nodes | default (include "tholos.running" . | fromJson | dig "spec" "replicas" 3 | toString) | int }}
{{- end }}
{{/* A quantity such as 500m or 100Gi, as a whole number that is rounded up. */}}
{{- define "tholos.quantity" -}}
{{- $text := include "tholos.text" . }}
{{- $unit := regexFind "[A-Za-z]+$" $text }}
{{- $factors := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x400 "Mi" 0x100000 "Gi" 0x40000000 "Ti" 0x10000000000 "Pi" 0x4000000000000 }}
{{- mulf (trimSuffix $unit $text) (get $factors $unit) | ceil | int64 }}
{{- end }}
{{/* The size of the claim template, which Kubernetes does not let change. */}}
{{- define "tholos.firstSize" -}}
{{- with include "tholos.running" . | fromJson | dig "spec" "volumeClaimTemplates" list }}
{{- (first .).spec.resources.requests.storage }}
{{- else }}
{{- include "tholos.text" .Values.storage.size | default "100Gi" }}
{{- end }}
{{- end }}
{{/* The size that the volumes are to have. */}}
{{- define "tholos.size" -}}
{{- $before := include "tholos.running" . | fromJson | dig "metadata" "annotations" "tholos/size" (include "tholos.firstSize" .) }}
{{- include "tholos.text" .Values.storage.size | default $before }}
{{- end }}
{{/* What every pod of the release needs in order to be admitted and scheduled. Values of later charts are missing after
--reuse-values, so the templates repeat their defaults. */}}
{{- define "tholos.admission" -}}
securityContext:
  runAsNonRoot: true
  runAsUser: 7000
  runAsGroup: 7000
  fsGroup: 7000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {{ .Values.seccompProfile | default (dict "type" "RuntimeDefault") | toJson }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}
{{/* A container's command for a script of files/, which is given with the root context. It needs only bash and curl of the image. */}}
{{- define "tholos.script" -}}
{{- $files := (first .).Files }}
- /bin/bash
- -c
- |
  {{- print ($files.Get "files/api") ($files.Get (print "files/" (last .))) | trim | nindent 2 }}
- {{ last . }}
{{- end }}
