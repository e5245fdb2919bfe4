# The nodes' settings file. It is a Secret because it can hold a password. The seeds are in it, and not in the pod
# template, so that a change of the number of nodes restarts no pod.
{{- $name := include "tholos.name" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-settings
  labels: {{- include "tholos.labels" . | nindent 4 }}
stringData:
  tholos.yaml: |
    {{- include "tholos.settings" . | trim | nindent 4 }}
    {{- if not (hasKey (.Values.settings | default dict) "seeds") }}
    seeds:
      {{- range $i := until (int (max 1 (min 3 (int (include "tholos.nodes" .))))) }}
      - {{ $name }}-{{ $i }}.{{ include "tholos.domain" $ }}
      {{- end }}
    {{- end }}
