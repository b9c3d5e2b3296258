# docs/guides/cluster/kubernetes.md is the guide. A Cluster resource of the operator accepts these values in spec.values.

# The image from `./dev package`, in your registry. Required.
image: ""
# As in a pod: [{name: SECRET}].
imagePullSecrets: []

# The number of nodes, at least 3. Pod NAME-N is node N.
replicas: 3
# To lower `replicas`, drain the surplus nodes first, and confirm that by setting this to the new number.
drainedTo: 0

# Each node's volume. It cannot be changed here later, and it outlives the release.
storage:
  size: 20Gi
  # Empty selects the default storage class.
  className: ""

# Tiered storage: docs/guides/cluster/tiered-storage.md.
tier:
  # The object store, such as s3://bucket/prefix. Empty disables tiered storage.
  url: ""
  # A secret whose entries become the nodes' environment, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  environmentSecret: ""

resources:
  requests:
    cpu: "1"
    memory: 4Gi

# Node settings by their names in docs/reference/settings.md, such as log.retention.hours. A change restarts the nodes.
# They become the pod's arguments, so they must not contain secrets.
config: {}
# Super users in addition to admin.
superUsers: []
# Further DNS names of the service, for the certificate and the console.
extraNames: []

# Set an entry to false to supply the secrets yourself. That is necessary with `helm template`, which cannot look up
# the previous ones.
generate:
  # NAME-tls, with tls.crt, tls.key and ca.crt.
  tls: true
  # NAME-admin, with password, and NAME-peer, with secret.
  credentials: true

# Access from outside Kubernetes. Node N is advertised as NAME-N.DOMAIN:9094, and NAME.DOMAIN reaches any node.
external:
  # Empty disables external access.
  domain: ""
  # Use ClusterIP behind a gateway that routes TLS by server name.
  type: LoadBalancer
  annotations: {}
  sourceRanges: []

placement:
  # Never schedule two nodes on one machine.
  onePerMachine: true
  # Leave a pod pending rather than spread the nodes unevenly across zones, or start one that lacks the label
  # topology.kubernetes.io/zone. Without that label, replica placement ignores zones.
  requireZones: false
  nodeSelector: {}
  tolerations: []

# A ServiceMonitor for the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}

podLabels: {}
podAnnotations: {}

# With OnDelete, a pod changes only when you delete it.
updateStrategy: RollingUpdate
# The time that a restarted node has to catch up before a rolling update restarts the next one.
minReadySeconds: 30
