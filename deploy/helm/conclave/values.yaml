# The declaration of a conclave cluster. docs/operate/kubernetes.md explains how to install, change and repair it.

image:
  # No registry has the image. Build it with `./dev image`, and push it to yours or load it on the nodes.
  repository: localhost/conclave
  # Default: the chart's appVersion.
  tag: ""
  # sha256:...; takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Voting members: 1, 3, 5 or 7.
members: 3
# Members that hold the data and take the vote of a member that is lost.
spares: 0
# Members that serve reads and watches, pass writes on, and never vote.
replicas: 0

# The zones for the pods, as in the nodes' label topology.kubernetes.io/zone. Default: all zones.
zones: []
# Other zones for spares and for replicas. Default: the same as `zones`.
spareZones: []
replicaZones: []
# Accept a new zone that has no node yet, because an autoscaler will add one. Otherwise an upgrade takes it for a misspelling.
allowEmptyZones: false
# required: a pod waits until it can be placed evenly over the zones. preferred: for nodes without a zone label, as on a laptop.
zoneSpread: required
# The zone in which the leader should be. Default: any.
leaderZone: ""
# Let members read their node's zone from the API server, through a ClusterRole that can get Nodes. Turn it off where Kubernetes
# copies the zone label to pods.
readNodeZone: true

# Each member's volume and memory. The quota and the size of the history follow from them.
volume:
  # At least 4Gi.
  size: 16Gi
  # Default: the cluster's default class. It should have volumeBindingMode: WaitForFirstConsumer.
  storageClass: ""
# Request and limit; at least 384Mi.
memory: 2Gi
# Request.
cpu: 250m
# Only for a namespace that demands a limit, because throttling delays heartbeats.
cpuLimit: ""

# Without existingSecret and certManager.issuerRef, the chart generates a certificate authority and certificates once, and keeps them.
# That needs `helm install`: tools that run `helm template`, such as Argo CD, would generate new ones each time.
tls:
  enabled: true
  # Require a certificate from clients. Members always require one from each other.
  clientCertAuth: true
  # A Secret with tls.crt, tls.key and ca.crt. docs/operate/kubernetes.md lists the names that the certificate needs.
  existingSecret: ""
  certManager:
    # The issuer, such as {name: my-ca, kind: ClusterIssuer}. It must fill in ca.crt.
    issuerRef: {}
    duration: 2160h
  generated:
    days: 1825
    # Raise this to issue new certificates from the same authority.
    serial: 1
  # More names for the members' certificate, such as that of a load balancer.
  extraDnsNames: []

# Access control, with the user root. It comes on in a new cluster, and in one that is restored or imported without users.
auth:
  enabled: true
  # A Secret with root's password under the key `password`. Default: generated once and kept, like the certificates.
  existingSecret: ""

backup:
  # s3://BUCKET/PREFIX, or a directory on a shared volume from extraVolumes. Default: no backup.
  to: ""
  # URL of an S3-compatible server. Default: Amazon S3.
  endpoint: ""
  region: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Not needed with a web identity (serviceAccount.annotations).
  credentialsSecret: ""
  # A Secret with the encryption key under the key `key`. Default: no encryption.
  keySecret: ""
  # A Secret with the endpoint's certificate authority under the key `ca.crt`. Default: the public authorities.
  caSecret: ""
  copyEvery: 1d
  keep: 7d

# The backup from which a cluster without any data starts, usually backup.to, or a file in /data. It is read with the settings of `backup`.
restoreFrom: ""

# After the loss of a majority: the pod whose data the cluster continues from. The recovery happens once for each id.
recovery:
  from: ""
  id: "1"
# How long most voters must be back with empty volumes before the cluster recovers from its newest copy by itself, such as 10m.
# That can lose the last writes. Default: it waits for an operator.
recoverAfter: ""

# How long a member is silent before a spare takes its vote, or `never`.
replaceAfter: 10m
# More cluster settings, by their keys in docs/reference/settings.md, such as {history-retention: 6h}. They change without a restart.
settings: {}
# More options of conclaved, by their flags without the dashes, such as {log-format: json}. A change restarts the pods one by one.
options: {}

# The pause between two pods of a rolling update. It must exceed the time for which DNS serves a pod's old address, often 30 s.
minReadySeconds: 35
# How long a pod that is deleted keeps serving, while Services stop sending new connections to it.
preStopSeconds: 5
# Restart and remove members even while another one is down, which can cost the quorum.
allowDowntime: false

# The Jobs that check a change, tell the cluster which members it should have, and wait until the values hold.
hook:
  enabled: true
  # How long they wait without progress.
  timeoutSeconds: 280
  # For their pods and that of `helm test`, such as one that leaves out a sidecar.
  podLabels: {}
  podAnnotations: {}

# A FleetLock server, with which Fedora CoreOS and Flatcar nodes reboot in turn. It admits everybody who can reach its Service.
fleetLock:
  enabled: false
  # With tls.existingSecret: a Secret with its client certificate, under the same keys.
  tlsSecret: ""
  # A Secret with the password for its user under the key `password`. Default: generated, by `helm template` anew each time.
  passwordSecret: ""
  # A fixed address for its Service, because nodes do not resolve the names of Services.
  clusterIP: ""

service:
  type: ClusterIP
  annotations: {}

networkPolicy:
  enabled: true
  # Who may connect to the client ports and to the metrics port, as the `from` of a NetworkPolicy. An empty list admits nobody.
  clients:
    - podSelector: {}
  metrics:
    - namespaceSelector: {}

monitoring:
  # A PodMonitor and a PrometheusRule. They need the Prometheus operator.
  prometheus:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's sidecar.
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"

serviceAccount:
  annotations: {}

# On OpenShift, which assigns them, set all three to null.
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532

# The prefix of all names. Default: the release's name, followed by -conclave unless it contains that word. It cannot change later.
fullnameOverride: ""
clusterDomain: cluster.local
# Listen on IPv6 as well. Required where pods have only IPv6 addresses.
ipv6: false
priorityClassName: ""
# For all pods. Where nodes have several architectures, name that of the image, such as {kubernetes.io/arch: amd64}.
nodeSelector: {}
tolerations: []
podLabels: {}
podAnnotations: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
