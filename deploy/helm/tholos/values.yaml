# The number of nodes. When it shrinks, the last nodes are decommissioned. Change it alone, with --reuse-values.
nodes: 3

# Secures the cluster: TLS on all ports, passwords and roles. The chart makes a Secret with the certificates and with the
# password of the superuser `tholos`, and keeps it through upgrades and `helm uninstall`.
secure: false
# A Secret of your own instead, with the keys ca.crt, node.crt, node.key and password. It implies `secure`.
secret: ""

# Nodes know each other by their pods' names. `secure` needs that, and so does a pod that replaces itself after losing
# its volume. Turn it off only for the first upgrade from chart 0.1.0.
advertiseNames: true

image:
  repository: tholos
  tag: ""  # the chart's appVersion
  pullPolicy: IfNotPresent

# Settings of docs/reference/settings.md. `memory` follows the limit below: three quarters of it.
settings: {}

resources:
  requests: {cpu: "1", memory: 4Gi}
  limits: {memory: 4Gi}

storage:
  size: 100Gi
  class: ""  # the cluster's default

# The pods' service account has the name of the StatefulSet. For backups to S3 with a web identity (IRSA), annotate it
# with eks.amazonaws.com/role-arn.
serviceAccount:
  annotations: {}

# More for the pods, as in a pod's specification.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Replicas belong on different machines: how strictly pods keep apart (required or preferred).
antiAffinity: preferred

# How long a node that leaves may take to hand over its data.
leaveSeconds: 86400

# Prometheus finds the pods by their annotations.
prometheusAnnotations: true
