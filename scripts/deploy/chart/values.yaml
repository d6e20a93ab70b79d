# The guide is server/docs/containers.md.

# At least 3. With 0, all nodes stop and keep their data. Without a value, a cluster keeps its size, and a new one has 3.
replicas: null
# To lower `replicas`, set this to the current number of nodes. It counts only in the upgrade that changes it.
scaleDownFrom: null

image:
  # There is no public image. Build scripts/deploy/Containerfile and push it to your registry.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# A Secret with the keys `password` and `cluster-secret`, and for the ServiceMonitor also `metrics-user` and
# `metrics-password`. If empty, the chart generates one. With the keys `hook-user` and `hook-password`, the preStop hook
# logs in as that user. All keys are files in /var/run/secrets/cartwheel.
existingSecret: ""

# The volume of each node. Kubernetes does not let an upgrade change these values.
storage:
  size: 10Gi
  # Defaults to the cluster's default class.
  className: ""

# Options from server/docs/options.md. A list repeats the option:
#   maxmemory: 512mb
#   keyspace: ["cart: reconcile=siblings", "lock: strict=yes"]
options: {}

zones:
  # Spreads pods and replicas over zones. Adds a ClusterRole that can read Kubernetes nodes.
  enabled: false
  label: topology.kubernetes.io/zone
  # The `write-zones` option.
  writeZones: 1

sentinel:
  enabled: false
  name: mymaster
  # Whether the Sentinel port also requires the password.
  auth: true

serviceMonitor:
  # Needs the Prometheus Operator.
  enabled: false
  interval: 15s
  labels: {}

# A CronJob that runs `cartwheel backup --into`: see server/docs/backup.md.
backup:
  enabled: false
  schedule: "0 3 * * *"
  # How many complete backups stay.
  keep: 7
  # An rclone remote, such as s3:bucket/shop. Build the image with --build-arg PACKAGES="rclone ca-certificates".
  remote: ""
  # A Secret whose keys become environment variables, such as RCLONE_CONFIG_S3_TYPE.
  envSecret: ""
  # Instead of remote: a PersistentVolumeClaim.
  existingClaim: ""
  # The ACL user, and the key of the chart's Secret or existingSecret that has its password.
  user: default
  passwordKey: password
  # For a cloud's workload identity.
  serviceAccountName: ""
  resources: {}
  # Further options of `cartwheel backup`, such as --tls, and the volumes with their files.
  extraArgs: []
  extraVolumes: []
  extraVolumeMounts: []

# Links to other clusters: see server/docs/sites.md.
sites:
  enabled: false
  # The name of this site.
  name: ""
  # A Secret with the key `link-secret`, which is the same at all sites.
  secret: ""
  # A Secret with the keys `tls.crt`, `tls.key` and `ca.crt`.
  tlsSecret: ""
  # Instead of tlsSecret, on an encrypted network.
  plaintext: false
  port: 7400
  # The host:port that other sites dial, such as that of the Service. Defaults to each pod's DNS name.
  address: ""
  # For the Service of the link port.
  serviceType: ClusterIP
  serviceAnnotations: {}

# Nodes know each other by name and port, so choose these values before the first installation.
clusterDomain: cluster.local
ports:
  redis: 6379
  peer: 16379
  console: 8080
  sentinel: 26379

# How long a stopping node keeps serving, so that the Service can stop sending it clients.
shutdownDrainMs: 5000
# How long a deleted pod may wait for the other pods to recover, or take to hand over its data when scaling down.
# Set it above the time that refilling a volume takes. In a healthy cluster, a restart does not wait.
terminationGracePeriodSeconds: 21600
# The pause between the pods of a rolling update.
minReadySeconds: 30

# The memory limit, or else the request, determines the default of options.maxmemory.
resources:
  requests:
    cpu: 500m
    memory: 1Gi

# The user `node` of the image.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
