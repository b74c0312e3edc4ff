# docs/operate/kubernetes.md explains how to install, scale and repair the cluster.

image:
  # Required: where you pushed the image that docker/Dockerfile builds.
  repository: ""
  tag: ""  # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

replicas: 3
clusterDomain: cluster.local

# Eddy sizes its caches by the memory limit, and uses about one core.
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}

# Fixed after the installation.
persistence:
  size: 20Gi
  storageClass: ""  # default: the cluster's

# Further settings of eddyd (docs/reference/configuration.md), such as EDDY_LOG_LEVEL: debug.
env: {}

placement:
  # Two pods on one machine could hold two replicas of a key. Turn this off only for a test cluster.
  onePodPerMachine: true
  # Pods are spread over this label of the machines. The pod's label of the same name becomes its Eddy zone.
  zoneLabel: topology.kubernetes.io/zone
  nodeSelector: {}
  tolerations: []

# How long a pod that is told to stop still accepts connections, while Kubernetes takes it out of the service.
drainSeconds: 10
# How long it then waits until the others can do without it. It stops anyway after that, so the default is a year.
safeToStopSeconds: 31536000

auth:
  user: admin
  # A Secret with the key `password`. By default the chart generates one.
  existingSecret: ""

# Nodes always use TLS among themselves. By default the chart generates a CA and a certificate.
tls:
  clients: require  # or accept, which also allows plain connections
  # A Secret with ca.crt, tls.crt and tls.key.
  existingSecret: ""
  # A cert-manager issuer, such as {kind: ClusterIssuer, name: company-ca}.
  issuerRef: {}

service:
  type: ClusterIP
  annotations: {}

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}

backup:
  # s3://BUCKET/PREFIX, or a directory under /backups with existingClaim. Empty: no backups.
  destination: ""
  existingClaim: ""
  # A Secret with environment variables, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  envSecret: ""
  # A service account that the platform gives a web identity for S3, instead of stored credentials.
  serviceAccountName: ""
  # A Secret whose entry `key` is a file of `eddyctl backup keygen`. It encrypts the backups.
  keySecret: ""
  # An interval, such as 5m, makes continuous backups. Without it, a job runs at the times of `schedule`.
  every: ""
  schedule: "17 2 * * *"
  # How many of the job's backups stay, or how many daily ones of the continuous backups.
  keep: 7
  # More flags of `eddyctl backup run`, such as [--s3-sse, "aws:kms"].
  extraArgs: []
  # Except in an unencrypted directory, a verification needs ephemeral storage for one node's data.
  resources: {}
