{{- if and (include "tholos.secret" .) (not .Values.secret) }}
{{- $name := include "tholos.name" . }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (include "tholos.secret" .) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "tholos.secret" . }}
  labels: {{- include "tholos.labels" . | nindent 4 }}
  # The volumes outlast the release, and the password is in them.
  annotations: {helm.sh/resource-policy: keep}
data:
  {{- if $existing }}
  {{- toYaml $existing.data | nindent 2 }}
  {{- else }}
  {{- $authority := genCA "tholos" 3650 }}
  {{- $service := printf "%s.%s" $name .Release.Namespace }}
  {{- $names := list (printf "*.%s" (include "tholos.domain" .)) $name $service (printf "%s.svc" $service) "localhost" }}
  {{- $node := genSignedCert "tholos-node" (list "127.0.0.1" "::1") $names 3650 $authority }}
  ca.crt: {{ b64enc $authority.Cert }}
  node.crt: {{ b64enc $node.Cert }}
  node.key: {{ b64enc $node.Key }}
  password: {{ randAlphaNum 32 | b64enc }}
  {{- end }}
{{- end }}
