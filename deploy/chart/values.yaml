# docs/operating/kubernetes.md explains these values. Sizes are in MiB, GiB or TiB.

image: ram:local
imagePullSecrets: []

# Three pods survive one failure, and five survive two. One is enough to try ram, and 0 stops it.
replicas: 3
# Without volumes, the data is lost when all pods stop. This is fixed at installation.
durable: true
# Memory for the data (--max-memory).
maxMemory: 512MiB

# The most clients of each pod (--max-clients), and how many of them may be backed up at once.
connections: 10000
backedUpConnections: 200
# The container's memory. Empty: derived from the three values above, and options.watch-history.
memory: ""
# A request.
cpu: 500m
# Set it only if a quota requires it, because throttling delays heartbeats.
cpuLimit: ""
# More limits of the container, such as the resource of a device plug-in.
extraLimits: {}
# The size of each volume. Empty: derived from maxMemory. With `helm template`, set it.
storage: ""
storageClass: ""

# A Secret of yours, with the keys `secret` and `password`. Empty: the chart creates one.
secretName: ""
# A Secret with tls.crt and tls.key. Clients then need TLS, and port 6380.
tlsSecretName: ""
# The key in it that `ram` in the pod and the PodMonitor trust. Empty: ca.crt, or else tls.crt.
tlsCaKey: ""
podMonitor:
  # A Secret with the `username` and `password` for Prometheus. Empty: no PodMonitor.
  secretName: ""
  labels: {}

# With false, pods may share a machine, whose loss can then cost the quorum.
onePodPerMachine: true
nodeSelector: {}
tolerations: []
# Added to the chart's rules, which prefer separate zones.
affinity: {}
# Without a labelSelector, a constraint counts the pods of this release.
topologySpreadConstraints: []
priorityClassName: ""
# Set the ids to "" where the platform assigns them, as OpenShift does.
podSecurityContext:
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
podLabels: {}
podAnnotations: {}
# Labels of all objects, and of the pods.
commonLabels: {}
# The clients' Service. It also takes nodePort, loadBalancerClass and loadBalancerSourceRanges.
service:
  type: ClusterIP
  annotations: {}

# Restarts a process that has been frozen for two minutes. Unset: only if durable.
livenessProbe: null
# Forbids a new cluster. Set it after the installation.
noBootstrap: false

# The name of this shard, and the release of the shard that it splits from.
shard: ""
splitFrom: ""

# More options of `ram serve`, such as `when-full: allkeys-lru`. See docs/reference/options.md.
options:
  evict-after: 1m
  # How long a stopping pod stays while the others need it. It also sets the grace period, which in
  # a memory-only cluster must cover a copy of the data.
  leave-timeout: 3m

# The name of the StatefulSet and its Services. Empty: the name of the release.
# Set it if this chart is a dependency, because the parent's objects may have that name.
name: ""
# For the `condition` of a dependency.
enabled: true
# For deploy/generate: the flags and addresses that the plain manifests have always had.
plainManifest: false
