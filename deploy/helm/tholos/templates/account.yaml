# A pod that is stopped asks whether its set has become smaller or is being deleted, and whether it may leave
# (deploy/container/tholos-before-stop).
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "tholos.name" . }}
  labels: {{- include "tholos.labels" . | nindent 4 }}
  {{- /* After --reuse-values from an older chart, serviceAccount is missing. */}}
  {{- with (.Values.serviceAccount).annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ $key | quote }}: {{ $value | quote }}
    {{- end }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "tholos.name" . }}
  labels: {{- include "tholos.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets, statefulsets/scale]
    resourceNames: [{{ include "tholos.name" . }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [{{ .Release.Namespace | quote }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "tholos.name" . }}
  labels: {{- include "tholos.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "tholos.name" . }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "tholos.name" . }}, namespace: {{ .Release.Namespace }}}
{{- if .Values.zonesAsRacks }}
{{- $role := printf "%s.%s" (include "tholos.name" .) .Release.Namespace }}
---
# A new pod asks for the zone of its machine (files/start-in-zone).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- include "tholos.labels" . | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- include "tholos.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "tholos.name" . }}, namespace: {{ .Release.Namespace }}}
{{- end }}
