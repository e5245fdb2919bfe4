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
{{/* The Secret that secures the cluster; empty if the cluster is open. */}}
{{- define "tholos.secret" -}}
{{- if .Values.secret }}{{ .Values.secret }}{{ else if .Values.secure }}{{ include "tholos.name" . }}-security{{ end }}
{{- end }}
{{/* All settings but the seeds. Helm reads numbers as floats, and would print a million as 1e+06. */}}
{{- define "tholos.settings" -}}
{{- $settings := dict "data_directory" "/var/lib/tholos" "listen" "::" "http_listen" "::" "auto_replace" (.Values.advertiseNames | default false) }}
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
