# The number of nodes: by default as many as there are, and 3 at first. When it shrinks, the last nodes are
# decommissioned. Change it alone, with --reuse-values.
nodes:

# Secures the cluster: TLS on all ports, passwords and roles. The chart makes a Secret with the certificates and with the
# password of the superuser `tholos`, and keeps it through upgrades and `helm uninstall`. By default a new installation is
# secure, and an existing one stays as it is. With false, everybody who reaches the pods can read and change all data.
secure:
# A Secret of your own instead, with the keys ca.crt, node.crt, node.key and password. It implies `secure`.
secret: ""

# A Secret whose key master.key is a file from `tholos encryption create-key`. The nodes then encrypt their files and backups.
masterKeySecret: ""

image:
  repository: tholos
  tag: ""  # the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Settings of docs/reference/settings.md. `memory` is three quarters of the limit below. `shards` is the limit of CPUs, or else
# the request, rounded up.
settings: {}

resources:
  requests: {cpu: "1", memory: 4Gi}
  limits: {memory: 4Gi}

storage:
  size:  # By default as before, and 100Gi at first. A larger one grows the volumes.
  class: ""  # the cluster's default

# The pods' service account has the name of the StatefulSet. For backups to S3 with a web identity (IRSA), annotate it
# with eks.amazonaws.com/role-arn.
serviceAccount:
  annotations: {}

# More for the pods, as in a pod's specification.
nodeSelector: {}
tolerations: []
seccompProfile: {type: RuntimeDefault}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Replicas belong on different machines: how strictly pods keep apart (required or preferred).
antiAffinity: preferred

# Spreads the pods evenly over the zones, and makes each pod's zone its rack. It cannot change later.
zonesAsRacks: false

# How long a pod may take to stop: to wait until the others can do without it, or to hand over its data.
leaveSeconds: 86400

# Prometheus finds the pods by their annotations.
prometheusAnnotations: true
