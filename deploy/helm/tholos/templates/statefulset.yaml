{{- $name := include "tholos.name" . }}
{{- $secret := include "tholos.secret" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "tholos.labels" . | nindent 4 }}
  annotations:
    tholos/other-values: {{ include "tholos.otherValues" . | quote }}
    tholos/all-values: {{ include "tholos.allValues" . | quote }}
    tholos/nodes: {{ include "tholos.text" .Values.nodes | quote }}
    tholos/leaving: {{ include "tholos.leaving" . | quote }}
    tholos/revision: {{ .Release.Revision | quote }}
    tholos/size: {{ include "tholos.size" . | quote }}
    tholos/secret: {{ $secret | quote }}
    tholos/master-key-secret: {{ .Values.masterKeySecret | default "" | quote }}
    tholos/racks: {{ if .Values.zonesAsRacks }}zones{{ else }}""{{ end }}
spec:
  replicas: {{ include "tholos.nodes" . }}
  serviceName: {{ $name }}-nodes
  # All start at once, as after a power loss: none waits for another to be ready. The controller then also deletes a pod
  # while another is not ready, so the pre-stop hook waits for that.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "tholos.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "tholos.labels" . | nindent 8 }}
      annotations:
        # New settings restart the pods, one at a time.
        tholos/settings: {{ include "tholos.settings" . | sha256sum | quote }}
        {{- if .Values.prometheusAnnotations }}
        prometheus.io/scrape: "true"
        prometheus.io/port: "9180"
        {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      # Only a node that leaves, or that the others cannot do without, takes so long; others stop within seconds.
      terminationGracePeriodSeconds: {{ include "tholos.text" .Values.leaveSeconds | default "86400" }}
      {{- include "tholos.admission" . | nindent 6 }}
      {{- if .Values.zonesAsRacks }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "tholos.labels" . | nindent 14 }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "tholos.labels" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "tholos.labels" . | nindent 20 }}
          {{- end }}
      containers:
        - name: tholos
          image: {{ include "tholos.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- if .Values.zonesAsRacks }}
          command: {{- include "tholos.script" (list . "start-in-zone") | nindent 12 }}
          {{- else }}
          command: [/usr/bin/tholosd]
          {{- end }}
          args:
            - --config=/etc/tholos/tholos.yaml
            - --advertise=$(POD_NAME).{{ include "tholos.domain" . }}
            - --set=advertise_native=$(POD_IP)
            {{- /* Not in the settings file, which reaches a restarted container of a pod that lacks the volume. */}}
            {{- if and .Values.masterKeySecret (not (.Values.settings).master_key) }}
            - --set=master_key=/etc/tholos-key/master.key
            {{- end }}
            {{- $resources := .Values.resources | default dict }}
            {{- if and (($resources.requests).cpu) (not ($resources.limits).cpu) (kindIs "invalid" (.Values.settings).shards) }}
            - --shards={{ include "tholos.quantity" $resources.requests.cpu }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            {{- if .Values.zonesAsRacks }}
            - name: MACHINE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            {{- end }}
            - name: THOLOS_POD_UID
              valueFrom: {fieldRef: {fieldPath: metadata.uid}}
            - {name: THOLOS_SET, value: {{ $name }}}
            - {name: THOLOS_HOST, value: /var/lib/tholos/tholos.sock}
            {{- if $secret }}
            - name: THOLOS_SUPERUSER_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ $secret }}, key: password}}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: internode, containerPort: 7000}
            - {name: cql, containerPort: 9042}
            - {name: grpc, containerPort: 9043}
            - {name: http, containerPort: 9180}
          # Healthy also while it recovers or fetches data: that takes what it takes.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            initialDelaySeconds: 90
            periodSeconds: 10
            failureThreshold: 6
            # Not the pod's, which is for a decommission.
            terminationGracePeriodSeconds: 60
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
          lifecycle:
            preStop: {exec: {command: [/usr/bin/tholos-before-stop]}}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tholos}
            - {name: settings, mountPath: /etc/tholos, readOnly: true}
            {{- if $secret }}
            - {name: certificates, mountPath: /etc/tholos-certificates, readOnly: true}
            {{- end }}
            {{- if .Values.masterKeySecret }}
            - {name: key, mountPath: /etc/tholos-key, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: settings
          secret: {secretName: {{ $name }}-settings, defaultMode: 0440}
        {{- if $secret }}
        - name: certificates
          secret: {secretName: {{ $secret }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.masterKeySecret }}
        - name: key
          secret: {secretName: {{ . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ include "tholos.firstSize" . | quote }}}}
