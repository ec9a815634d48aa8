# The defaults run a secure service in three zones, and request 5.3 CPUs and 10 GiB. Unknown values are refused.
# See docs/operate/kubernetes.md. For kind, minikube or k3d, add values-one-node.yaml.
#
# Most installations set only some of these values, which come first in this file:
#
#   image.repository                    Your registry. This is the only required value.
#   profile                             Argo CD and `helm template` need it. Choose `secure`.
#   region                              The region in ARNs.
#   storageClassName                    The class of all volumes. It is required if the cluster has no default class.
#   storage.replicas                    The number of storage pods.
#   storage.size                        The size of each volume.
#   backups.store                       The bucket for backups. Without it, there are none.
#   https.extraNames                    The host names that clients outside the cluster use.
#   certManager.enabled                 Lets cert-manager renew the certificates.
#   encryption.existingSecret           Your own encryption key.
#   monitoring.serviceMonitor.enabled   Lets Prometheus read the metrics. monitoring.rules has the alerts.
#   console.enabled                     Serves the web console.

# No image is published. Build it from the Dockerfile and push it to your registry.
image:
  repository: tavola
  # Defaults to the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
  # Names of Secrets. Copy them to every namespace that has storage pods.
  pullSecrets: []

# Chooses the settings that are `auto` below: `secure` turns them all on, and `compatible` leaves them off. The profile
# is fixed at installation. With `auto`, Helm installs `secure` and keeps existing installations as they are.
# `helm template` and Argo CD cannot tell the two apart, so they refuse `auto`. See docs/operate/security.md.
profile: auto

# The region in ARNs.
region: us-east-1

# The class of all volumes: those of storage pods, etcd and NATS. Defaults to the cluster's default class.
# Set it when you install, because existing volumes keep their class.
storageClassName: ''

# Storage nodes. Count, size and class apply to the default pool, which tables share by default.
storage:
  replicas: 3
  # The size of each volume.
  size: 10Gi
  # Overrides the top-level storageClassName.
  storageClassName: ''
  # Applies to all storage pods, unless a Table sets its own resources. The memory request leaves room for an import.
  # It never exceeds the limit.
  resources:
    requests: { cpu: 500m, memory: 1536Mi }
    limits: { memory: 4Gi }
  # Processes per pod: a number, or auto to follow the load, up to one per core and per GiB of the memory limit.
  # Defaults to 1.
  processes: ''
  # Other namespaces in which Tables may have their own storage pods. They get Secrets that give access to ALL data.
  namespaces: []
  # An existing service account for storage pods, to log in to Vault or KMS.
  serviceAccountName: ''
  # Overrides the top-level `pods` for all storage pods, including those of Tables.
  pods: {}

# Object storage. Without a store, backups and point-in-time recovery are refused.
backups:
  # The location of backups, as s3://bucket/prefix, gs://bucket/prefix or azure://container/prefix.
  # With a generated encryption key, it also needs encryption.keyFingerprint.
  store: ''
  # Set this to 's3:', 'gs:' or 'azure:' to enable exports and imports.
  buckets: ''
  # The URL of an S3-compatible server; AWS if empty.
  s3Endpoint: ''
  s3Region: ''
  # The storage account of Azure's containers, and its URL if that is not the usual one.
  azureAccount: ''
  azureEndpoint: ''
  # The URL of Google Cloud Storage, if it is not the usual one.
  gcsEndpoint: ''
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for S3, key.json for Google, or AZURE_STORAGE_KEY.
  # Not needed with workload identity. New keys in it need no restart.
  existingSecret: ''
  # A Secret with the `ca.crt` of an S3 server's private CA. Servers read it when they start.
  caSecret: ''

# TLS for clients of the API.
https:
  # auto, disabled, optional (both ports serve) or required.
  mode: auto
  # A Secret with ca.crt, tls.crt and tls.key. By default, cert-manager or the chart's own CA issues one.
  existingSecret: ''
  # Additional DNS names for that certificate.
  extraNames: []
  # Requires client certificates: a Secret with their ca.crt, and with tls.crt and tls.key for the operator.
  clientSecret: ''

certManager:
  # Lets cert-manager create the installation's CA, and issue and renew both certificates.
  enabled: false
  # Another issuer for the API's certificate, such as { kind: ClusterIssuer, name: company }.
  httpsIssuerRef: {}

# Encryption at rest. If the key is lost, all tables and backups are lost. See docs/operate/encryption.md.
encryption:
  # auto, true or false. With auto, configuring a key below turns it on. It cannot be turned off again.
  enabled: auto
  # A Secret whose `key` is 32 random bytes in base64. Without it, Vault or KMS, the chart generates one.
  existingSecret: ''
  # The SHA-256 of your copy of a generated key. Adding backups.store needs it, and the refusal prints the commands.
  keyFingerprint: ''
  # Vault's transit engine. Pods log in with `role`, or use the `token` of tokenSecret. caSecret has `ca.crt`.
  vault: { url: '', key: '', role: '', authPath: '', namespace: '', tokenSecret: '', caSecret: '' }
  # AWS KMS or a compatible service. Credentials come from workload identity or extraEnv.
  # useBackupKey lets API servers use the key in backups.existingSecret instead: auto, true or false. With auto, Helm
  # chooses false for a new installation, and keeps the setting of an existing one. `helm template` and Argo CD get true.
  kms: { key: '', endpoint: '', region: '', useBackupKey: auto }
  # Which of several sources wraps new keys: kms, vault or file. By default, the first of these that is configured.
  provider: ''
  # A Secret with a separate `key` that encrypts the changes published to NATS, for direct subscribers.
  outputKeySecret: ''

monitoring:
  # These two need the Prometheus operator.
  serviceMonitor: { enabled: false, interval: 15s, labels: {} }
  # Each alert contains its instruction. With the address of docs/reference/alerts.md in runbookUrl, it also links there.
  rules: { enabled: false, labels: {}, runbookUrl: '' }
  # Creates a ConfigMap for Grafana's dashboard sidecar.
  dashboard: { enabled: false, labels: { grafana_dashboard: '1' } }

# The web console, on its own port of the Service.
console:
  enabled: false
  port: 8001

# The remaining values are needed less often.

# The stateless API servers.
server:
  # Used only if autoscaling is disabled. Without metrics-server, the autoscaler keeps minReplicas.
  replicas: 3
  autoscaling:
    enabled: true
    minReplicas: 3
    maxReplicas: 12
    # The target utilization, in percent of the CPU request.
    targetCPU: 70
  resources:
    requests: { cpu: 500m, memory: 640Mi }
    limits: { memory: 2Gi }
  pods: {}
  # Annotate the service account to grant access to buckets through workload identity. With
  # azure.workload.identity/client-id, the pods also get the label that AKS requires.
  serviceAccount:
    annotations: {}
  service:
    type: ClusterIP
    port: 8000
    httpsPort: 8443
    # Set PreferDualStack to serve both IP families; by default the cluster's primary family is used.
    ipFamilyPolicy: ''
    annotations: {}

# The operator reconciles the custom resources. If it is disabled, the chart creates the default pool itself.
operator:
  enabled: true
  replicas: 2
  resources:
    requests: { cpu: 100m, memory: 256Mi }
    limits: { memory: 1Gi }
  # The namespaces to watch besides the release's own; all if empty. Required if a cluster has several installations.
  watchNamespaces: []
  # The namespaces in which the operator may read the signing Secrets of StreamTriggers.
  secretNamespaces: []
  # Lets the operator read and write Secrets in the watched namespaces, which AccessKeys and AccessRoles need.
  accessKeys: true
  pods: {}
  # The operator needs the default encryption key. With KMS, annotate its service account for workload identity.
  serviceAccount:
    annotations: {}

# The operator can adapt the cluster to its load. See docs/operate/scaling.md.
scaling:
  # Reports decisions without acting on them.
  dryRun: false
  # How long the load must stay high or low before pods are added or removed.
  scaleUpSeconds: 120
  scaleDownSeconds: 1800
  # For the default pool: maxNodes, maxSize, targetCores, targetRequests, diskPercent. The minimum is storage.replicas.
  storage: {}
  # minPods, maxPods, targetCores, targetRequests. With maxPods, this replaces server.autoscaling.
  servers: {}

tables:
  # The initial partition count of tables created through the API.
  partitions: 1
  # Their number of replicas per partition, spread over zones.
  replicas: 3

# For zones that are distant sites. See docs/operate/three-sites.md.
sites:
  # The longest round trip between two sites, up to 100. Timeouts follow from it. 0 means a local network.
  roundTripMs: 0
  # The zone that leads all partitions while it is healthy. By default, leaders are spread over all zones.
  home: ''

# Replication with other installations, each with its own `region`. See docs/operate/global-tables.md.
globalTables:
  # A Secret with `peers.yaml`, and with the CA files that it names. Servers reload it when it changes.
  existingSecret: ''

# The targets that triggers may call. `nats:` targets use the NATS below.
triggers:
  # The URL of a Lambda Invoke API, for targets that are function names.
  functionEndpoint: ''
  # The allowed hosts of URL targets: host, host:port or *.domain.
  hosts: []
  # A Secret with the default signing key: `secret` and, for Signature Version 4, `keyId`.
  existingSecret: ''

# The metadata store. To use your own etcd, disable this one; docs/operate/cluster.md lists the required settings.
etcd:
  enabled: true
  # The http:// or https:// URLs of your own etcd.
  endpoints: []
  image:
    repository: quay.io/coreos/etcd
    tag: v3.6.16
    pullPolicy: IfNotPresent
  size: 8Gi
  # Overrides the top-level storageClassName.
  storageClassName: ''
  resources:
    requests: { cpu: 200m, memory: 512Mi }
    limits: { memory: 2Gi }
  pods: {}

# The partition logs. To use your own NATS, disable this one; docs/operate/cluster.md lists the required settings.
nats:
  enabled: true
  # The nats:// or tls:// URLs of your own NATS.
  urls: []
  image:
    repository: docker.io/library/nats
    tag: 2.15.2-alpine
    pullPolicy: IfNotPresent
  # The servers in each of three zones. Run `kubectl tavola remove-nats` before you lower it.
  serversPerZone: 1
  # The number of copies of each log.
  replicas: 3
  # Keeps log copies, etcd members and storage pods in different zones. Set it to false with fewer than three zones.
  uniqueZones: true
  size: 20Gi
  # Overrides the top-level storageClassName.
  storageClassName: ''
  resources:
    requests: { cpu: 500m, memory: 512Mi }
    limits: { memory: 2Gi }
  pods: {}

# Tables with a stream publish their changes to NATS. See "Changes on NATS" in docs/operate/kubernetes.md.
changes:
  # Set this to false if nobody reads changes from NATS. The Streams API and triggers do not need it.
  publish: true
  # Opens port 4222 of the Service, on which teams read their changes with their AccessKeys: auto, true or false. With
  # auto, Helm opens it in a new secure installation. An existing one, `helm template` and Argo CD need true.
  teams: auto
  # Encrypts published changes, so that only that port can read them: auto, true or false. With auto, they are encrypted
  # if encryption and the port are on, and no other value admits a direct subscriber.
  encrypt: auto
  # The URLs of a separate NATS for changes; by default that of the logs.
  urls: []
  # Secrets for that NATS. Copy them to every namespace that has storage pods.
  # A Secret with `username` and `password`.
  passwordSecret: ''
  # Or a Secret with a credentials file as `user.creds`.
  credentialsSecret: ''
  # A Secret with the `ca.crt` that signed its certificate.
  caSecret: ''
  # How long NATS keeps changes.
  retentionHours: 24
  # The size limit for all changes; the oldest are dropped. Default: a third of the built-in NATS, otherwise none.
  size: ''

auth:
  # auto, open (any key works), permissive (known keys are verified) or required.
  mode: auto
  # A Secret with `credentials.yaml`. By default, the chart generates one with an administrator's key.
  existingSecret: ''
  # A Secret with the `token` that reads /metrics. By default, the chart generates one.
  metricsSecret: ''
  # Namespaces that share the default account instead of getting their own.
  sharedNamespaces: []
  # The networks of proxies whose X-Forwarded-For header is trusted.
  trustedProxies: []
  # Maps buckets for exports and imports to account IDs, in quotes.
  bucketOwners: {}
  # Writes an audit log to the output of the API servers: control, writes or all.
  auditEvents: ''

# Mutual TLS between API servers, storage nodes, the operator, etcd and NATS.
tls:
  # auto, disabled, accept, prefer or required. A running installation moves one step per upgrade.
  mode: auto
  # A Secret with ca.crt, tls.crt and tls.key. By default, cert-manager or the chart's own CA issues one.
  # Even with mode disabled, it is used for storage nodes and for your own https:// and tls:// URLs.
  existingSecret: ''

# See docs/use/capacity.md.
capacity:
  # Throttles requests above a table's capacity: auto, true or false.
  enforce: auto
  # The default quotas of each account. 0 keeps the server's default.
  # `changes` (per second and API server) and `consumers` limit its use of the NATS port for teams.
  quotas: { tables: 0, bytes: 0, readUnits: 0, writeUnits: 0, tableUnits: 0, changes: 0, consumers: 0 }

# The prefix of this installation's keys in etcd and subjects in NATS.
prefix: tavola
# One of trace, debug, info, warn, error, fatal and silent.
logLevel: warn

crds:
  # Set this to false if you apply crds/ yourself.
  install: true
  # Keeps the definitions on uninstall. Deleting them would delete all Table resources.
  keep: true

networkPolicy:
  enabled: true
  # Admits only the release namespace and storage.namespaces to etcd, NATS and storage: auto, true or false.
  isolate: auto
  # The peers that may call the API and its NATS port, as in a NetworkPolicy's `from`; everyone if empty.
  clients: []
  # With `clients`, these may also call the HTTPS port: the other regions of global tables, as in a NetworkPolicy's `from`.
  regions: []
  # Additional peers that may connect to the built-in NATS. They can also read and change the partition logs.
  natsClients: []

# Settings for all pods. A key in a component's own `pods` replaces the same key here.
pods:
  annotations: {}
  labels: {}
  nodeSelector: {}
  tolerations: []
  # Applies in addition to the spread over zones and nodes.
  affinity: {}
  priorityClassName: ''

# Environment variables for API servers and storage nodes, such as OTEL_EXPORTER_OTLP_ENDPOINT for tracing.
# The operator gets those that concern the encryption key and its service.
extraEnv: []
# Omits runAsUser, runAsGroup and fsGroup from all pods, for platforms that assign them, such as OpenShift.
# With operator.accessKeys, it also lets the operator delete Secrets, which OpenShift requires to adopt a restored one.
omitUserIds: false
# With nats.uniqueZones, etcd, NATS and the first pods of each storage pool wait for this many zones instead of sharing one.
# 0 chooses 3 if the built-in NATS needs three zones anyway, and refuses to install on fewer. Set a number if the
# cluster adds nodes on demand.
minZones: 0
# Who labels pods with their zone: kubernetes (1.35 and newer), operator, or auto to decide by version.
zoneLabels: auto

nameOverride: ''
fullnameOverride: ''
