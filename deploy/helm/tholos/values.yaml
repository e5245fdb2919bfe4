# Nodes. When there are fewer than before, the last ones hand over their data and leave the cluster, one after the other.
nodes: 3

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

# Copies of data are on different machines: how strictly pods keep apart (required or preferred).
antiAffinity: preferred

# How long a node that leaves may take to hand over its data.
leaveSeconds: 86400

# Prometheus finds the pods by their annotations.
prometheusAnnotations: true
