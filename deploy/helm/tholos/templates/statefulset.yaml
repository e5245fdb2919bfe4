{{- $name := include "tholos.name" . }}
{{- $secret := include "tholos.secret" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "tholos.labels" . | nindent 4 }}
  annotations:
    tholos/other-values: {{ include "tholos.otherValues" . | quote }}
    tholos/secret: {{ $secret | quote }}
spec:
  replicas: {{ int .Values.nodes }}
  serviceName: {{ $name }}-nodes
  # All start at once, as after a power loss: none waits for another to be ready.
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
      # Only a node that leaves takes so long; others stop within seconds.
      terminationGracePeriodSeconds: {{ int64 .Values.leaveSeconds }}
      securityContext: {runAsNonRoot: true, runAsUser: 7000, runAsGroup: 7000, fsGroup: 7000, fsGroupChangePolicy: OnRootMismatch}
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
          command: [/usr/bin/tholosd]
          args:
            - --config=/etc/tholos/tholos.yaml
            - --advertise={{ if .Values.advertiseNames }}$(POD_NAME).{{ include "tholos.domain" . }}{{ else }}$(POD_IP){{ end }}
            - --set=advertise_native=$(POD_IP)
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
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
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: settings
          secret: {secretName: {{ $name }}-settings, defaultMode: 0440}
        {{- if $secret }}
        - name: certificates
          secret: {secretName: {{ $secret }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ if kindIs "float64" .Values.storage.size }}{{ int64 .Values.storage.size }}{{ else }}{{ .Values.storage.size }}{{ end }}}}
