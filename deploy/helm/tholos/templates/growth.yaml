{{- /* A job grows the claims that are smaller than storage.size. New ones begin with the size of the claim template. */}}
{{- $name := include "tholos.name" . }}
{{- $size := include "tholos.size" . }}
{{- $bytes := include "tholos.quantity" $size | int64 }}
{{- $first := include "tholos.firstSize" . }}
{{- $before := include "tholos.running" . | fromJson | dig "metadata" "annotations" "tholos/size" $first }}
{{- $small := list }}
{{- range $i := until (int (include "tholos.nodes" .)) }}
{{- $claim := printf "data-%s-%d" $name $i }}
{{- $present := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim | dig "spec" "resources" "requests" "storage" $first }}
{{- $has := include "tholos.quantity" $present | int64 }}
{{- if lt $has $bytes }}
{{- $small = append $small $claim }}
{{- else if and (gt $has $bytes) (lt $bytes (include "tholos.quantity" $before | int64)) }}
{{- fail (printf "volumes cannot shrink: storage.size is %s, and %s has %s" $size $claim $present) }}
{{- end }}
{{- end }}
{{- if $small }}
{{- $job := printf "%s-grow" $name }}
{{- $hook := dict "helm.sh/hook" "post-install,post-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $metadata := dict "name" $job "annotations" $hook | toJson }}
apiVersion: v1
kind: ServiceAccount
metadata: {{ $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ $metadata }}
rules:
  - {apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: {{ toJson $small }}, verbs: [get, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $job }}}
subjects:
  - {kind: ServiceAccount, name: {{ $job }}, namespace: {{ .Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
  annotations: {{ merge (dict "helm.sh/hook-weight" "1" "helm.sh/hook-output-log-policy" "hook-failed") $hook | toJson }}
spec:
  backoffLimit: 0
  template:
    spec:
      serviceAccountName: {{ $job }}
      restartPolicy: Never
      {{- include "tholos.admission" . | nindent 6 }}
      containers:
        - name: grow
          image: {{ include "tholos.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: {{- include "tholos.script" (list . "grow-claims") | nindent 12 }}
          args: {{ prepend $small $size | toJson }}
          resources: {requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: 100m, memory: 64Mi}}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
{{- end }}
