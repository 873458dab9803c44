# Number of nodes: 1, or 3 and more. Lowering it drains the last nodes first.
replicas: 3

image:
  # No image is published. Build `deploy/Containerfile` and push it to your own registry.
  repository: registry.invalid/troupe
  # Defaults to the chart's `appVersion`.
  tag: ""
  # When the kubelet pulls the image.
  pullPolicy: IfNotPresent
  # Names of Secrets with registry credentials.
  pullSecrets: []
  # Pins the image, as `sha256:...`.
  digest: ""

# Broker settings, such as `num.partitions: 6`. They are stored in a ConfigMap, so pass secrets through `env`.
config: {}
# Extra environment variables for the nodes.
env: []
# Extra volumes for the nodes.
volumes: []
# Where the nodes mount those volumes.
volumeMounts: []
# CPU and memory of each node. In all `resources`, the memory limit defaults to the request.
resources: {requests: {cpu: "1", memory: 2Gi}}

storage:
  # Size of each node's volume. Changing it later takes extra steps.
  size: 100Gi
  # StorageClass of the volumes. Empty means the default class.
  className: ""

rackAwareness:
  # Set `broker.rack` from a label of the Kubernetes node. Creates a ClusterRole that can read nodes.
  enabled: true
  # The label that names the zone. Pods are also spread over its values.
  label: topology.kubernetes.io/zone
  # `DoNotSchedule` enforces an even spread, but then every machine needs the label.
  whenUnsatisfiable: ScheduleAnyway

# `hard` gives each node its own machine. `soft` lets nodes share one, as on kind or minikube.
podAntiAffinity: hard
# Node affinity of the nodes' pods.
nodeAffinity: {}
# Node selector of all pods.
nodeSelector: {}
# Tolerations of all pods.
tolerations: []
# PriorityClass of all pods.
priorityClassName: ""
# Extra labels for all pods.
podLabels: {}
# Extra annotations for the nodes' pods.
podAnnotations: {}
# Security context of all pods.
podSecurityContext: {runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
# Annotations for the nodes' service account, such as an IAM role for tiered storage.
serviceAccountAnnotations: {}
# `true` leaves out the default user and group IDs, which OpenShift assigns. `auto` detects OpenShift.
openShift: auto
# Labels for all objects and pods, except volume claims.
commonLabels: {}
# Annotations for the same objects and pods.
commonAnnotations: {}
# Annotations for the Service that clients bootstrap from.
serviceAnnotations: {}
# Replaces `troupe` in names and selectors, for two clusters in one parent chart. Set it before the first install.
nameOverride: ""
# Replaces the prefix of all object names. Set it before the first install.
fullnameOverride: ""
# DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local
# Your own Secret instead of the generated one. Required with Argo CD and `helm template`.
existingSecret: ""

rollout:
  # How long a restarted node must be ready before the next one stops.
  minReadySeconds: 10
  # Topics that a restart may make unavailable, such as those with one replica. `*` is a wildcard.
  interruptTopics: []
  # Allow the restart of all nodes at once that switching `tls.enabled` or `auth.enabled` needs.
  allowFullRestart: false
  # Refuse a scale-down that skips the drain. Creates a ValidatingAdmissionPolicy on Kubernetes 1.30 and later.
  scaleGuard: true
  # CPU and memory of the operator, the hooks and the init container.
  resources: {requests: {cpu: 10m, memory: 256Mi}}
  # Extra labels for the pods of the operator and the scale hook.
  podLabels: {}
  # Extra annotations for the pods of the operator and the scale hook.
  podAnnotations: {}
  # Replaces the top-level `nodeSelector`.
  nodeSelector: {}
  # Replaces the top-level `tolerations`.
  tolerations: []
  # Affinity of the pods of the operator and the scale hook.
  affinity: {}

tls:
  # Encrypt all ports of nodes and workers, with mTLS between nodes. Needs one of the next two values.
  enabled: false
  # A Secret with `tls.crt`, `tls.key` and `ca.crt`.
  existingSecret: ""
  certManager:
    # Request the certificates from cert-manager.
    enabled: false
    # Your issuer, such as `{name: company-ca, kind: ClusterIssuer}`. Empty creates a self-signed CA.
    issuerRef: {}

auth:
  # Require SASL logins, by default SCRAM, and enforce ACLs. The super user is `admin`.
  enabled: false
  # Names of additional super users.
  superUsers: []
  # Users to create, each with `name`, `acls` and optionally `existingSecret`.
  users: []

apply:
  # Topics for `troupe apply`, as a list or as a map by name.
  topics: null
  # Queues.
  queues: null
  # Settings of groups.
  groups: null
  # Users, each with `password: {secret: NAME, key: KEY}`.
  users: null
  # ACLs, also for the principals of certificates and tokens.
  acls: null
  # Quotas.
  quotas: null
  # Budgets of topics with a prefix.
  budgets: null
  # Settings of the schema registry.
  registry: null
  # Schemas.
  schemas: null
  # Connectors.
  connectors: null
  # Contents of further files by name: schemas, or YAML files such as Strimzi's.
  files: {}
  # Secrets that those files refer to. The chart finds the ones in the values itself.
  secrets: []
  # Scopes, such as `shop.*`, in which unlisted resources are deleted.
  prune: []
  # Allow changes that delete records, such as pruning a topic or lowering its retention. Refused during a restore.
  allowDataLoss: false
  # Run as a Helm hook. Turn it off if other pods of the release need the topics to become ready.
  hook: true
  # A TLS Secret for the registry, if it requires client certificates.
  clientCertificate: ""
  # Extra flags for `troupe apply`.
  args: []
  # Extra environment variables.
  env: []
  # Extra labels for the job's pods.
  podLabels: {}
  # Extra annotations for the job's pods.
  podAnnotations: {}
  # Replaces the top-level `nodeSelector`.
  nodeSelector: {}
  # Replaces the top-level `tolerations`.
  tolerations: []
  # Affinity of the job's pods.
  affinity: {}

external:
  # Give each node a Service for Kafka clients outside Kubernetes.
  enabled: false
  # `LoadBalancer` or `NodePort`.
  type: LoadBalancer
  # Nodes advertise `POD.DOMAIN` instead of their Service's address. Required with TLS.
  domain: ""
  # Node port of the first node; the others follow. With 0, Kubernetes picks the ports.
  firstNodePort: 0
  # Annotations for these Services.
  annotations: {}
  # CIDR ranges that the load balancers accept.
  sourceRanges: []
  # A TLS Secret for this listener only, such as a certificate from a public CA.
  tlsSecret: ""
  # Allow external access without `auth.enabled`.
  allowAnonymous: false
  # Extra annotations for each node's Service in turn, such as a static IP address.
  nodeAnnotations: []
  # Load balancer implementation, such as `service.k8s.aws/nlb`. Kubernetes does not allow changing it later.
  loadBalancerClass: ""
  # `Local` preserves the clients' IP addresses, for ACLs and the audit log.
  externalTrafficPolicy: ""

registry:
  # Serve the schema registry on port 8081.
  enabled: false

nats:
  # Serve NATS and JetStream clients on port 4222.
  enabled: false

tieredStorage:
  # Give the cluster an object store. Topics opt in with `remote.storage.enable=true`.
  enabled: false
  # `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or `azblob://CONTAINER/PREFIX?storage_account=NAME`.
  url: ""
  # URL of the server, if it is not the cloud's own.
  endpoint: ""
  # Region of an S3 bucket.
  region: ""
  # A Secret with the store's keys as variables, such as `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`.
  existingSecret: ""

backup:
  # Back up the cluster with a CronJob. Needs `url` or `existingClaim`.
  enabled: false
  # Cron schedule.
  schedule: "0 2 * * *"
  # Time zone of the schedule.
  timeZone: Etc/UTC
  # Number of backups to keep. Older ones are deleted after a successful backup; 0 keeps all.
  keep: 7
  # `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or `azblob://CONTAINER/PREFIX?storage_account=NAME`.
  url: ""
  # URL of the server, if it is not the cloud's own.
  endpoint: ""
  # Region of an S3 bucket.
  region: ""
  # A Secret with the store's keys as variables, such as `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`.
  existingSecret: ""
  # A PersistentVolumeClaim to back up to, instead of a bucket.
  existingClaim: ""
  # Extra flags for `troupe backup create`, such as `--throttle=20MiB`.
  args: []
  # Annotations for the job's service account.
  serviceAccountAnnotations: {}
  # CPU and memory of the job.
  resources: {requests: {cpu: 100m, memory: 1Gi}}
  # Extra environment variables.
  env: []
  # Extra volumes.
  volumes: []
  # Where the job mounts those volumes.
  volumeMounts: []
  # Extra labels for the job's pods.
  podLabels: {}
  # Extra annotations for the job's pods.
  podAnnotations: {}
  # Replaces the top-level `nodeSelector`.
  nodeSelector: {}
  # Replaces the top-level `tolerations`.
  tolerations: []
  # Affinity of the job's pods.
  affinity: {}

restore:
  # Any name, such as `after-outage`, starts a restore. Each name restores only once.
  name: ""
  # The same name again, if this cluster replaces a lost one. It may then write to that one's backups, sinks and tier.
  confirm: ""
  # Restore beside the real cluster: without backups, workers and `apply`, and with a tier of its own.
  drill: false
  # ID of the backup. Empty means the newest.
  id: ""
  # Restore only these topics, each `NAME` or `NAME=NEW`.
  topics: []
  # Only list the backups, and check the restore.
  dryRun: false
  # Where the backup is, if not where `backup` writes: a bucket's URL, or a path such as `/backups/old-troupe`.
  url: ""
  # Extra flags for `troupe restore`, such as `--config=retention.ms=-1`.
  args: []

recovery:
  # Any name stops a cluster that has lost its quorum, and shows the plan of a recovery. Each name recovers only once.
  name: ""
  # The code at the end of that plan. It starts the recovery.
  confirm: ""

connect:
  # Run connector workers, with Kafka Connect's REST API on port 8083.
  enabled: false
  # Number of workers.
  replicas: 2
  # What connectors may access if ACLs are enforced. The workers' own topics and groups are always allowed.
  acls: [{resource: topic, name: "*", operations: [create, read, write, describe-configs]}]
  # Secrets that connectors can read as `${file:/etc/troupe/secrets/SECRET/KEY}`.
  secrets: []
  # Extra flags for `troupe connect worker`.
  args: []
  # Extra environment variables. Connectors can read those named `CONNECT_*`.
  env: []
  # Extra volumes.
  volumes: []
  # Where the workers mount those volumes.
  volumeMounts: []
  # Annotations for the workers' service account.
  serviceAccountAnnotations: {}
  # CPU and memory of each worker.
  resources: {requests: {cpu: 100m, memory: 1Gi}}
  # A Secret with the keys of object stores as variables, for connectors that have none of their own.
  existingSecret: ""
  # Extra labels for the workers' pods.
  podLabels: {}
  # Extra annotations for the workers' pods.
  podAnnotations: {}
  # Replaces the top-level `nodeSelector`.
  nodeSelector: {}
  # Replaces the top-level `tolerations`.
  tolerations: []
  # Affinity of the workers' pods.
  affinity: {}

console:
  # Run the web console as its own Deployment, on port 9645.
  enabled: false
  # The console's configuration file: `oidc` and `roles` for single sign-on, `masks`, `read-only`.
  config: {}
  # A Secret with the OIDC client secret under the key `client-secret`.
  oidcSecret: ""
  # Extra flags for `troupe console`.
  args: []
  # Extra environment variables.
  env: []
  # Extra volumes.
  volumes: []
  # Where the console mounts those volumes.
  volumeMounts: []
  # CPU and memory of the console.
  resources: {requests: {cpu: 50m, memory: 512Mi}}
  # A TLS Secret for the registry and NATS, if they require client certificates. Needs single sign-on.
  clientCertificate: ""
  # Extra labels for the console's pod.
  podLabels: {}
  # Extra annotations for the console's pod.
  podAnnotations: {}
  # Replaces the top-level `nodeSelector`.
  nodeSelector: {}
  # Replaces the top-level `tolerations`.
  tolerations: []
  # Affinity of the console's pod.
  affinity: {}
  ingress:
    # Publish the console through an Ingress.
    enabled: false
    # Host name in the browser's address bar.
    host: ""
    # Base path, such as `/kafka`.
    path: /
    # What browsers use. Choose `http` only if nothing in front of the console terminates TLS.
    scheme: https
    # IngressClass. Empty means the default class.
    className: ""
    # TLS Secret for the host.
    tlsSecret: ""
    # Annotations for the Ingress.
    annotations: {}
    # Allow an Ingress for a console that has no login.
    allowAnonymous: false

proxy:
  # Run the REST proxy on port 8082. With `auth.enabled`, callers log in as their Kafka users.
  enabled: false
  # Number of proxies.
  replicas: 2
  # Host names to serve besides the Service's own, such as an Ingress host.
  hosts: []
  # Extra flags for `troupe proxy`.
  args: []
  # CPU and memory of each proxy.
  resources: {requests: {cpu: 100m, memory: 1Gi}}
  # Extra labels for the proxy's pods.
  podLabels: {}
  # Extra annotations for the proxy's pods.
  podAnnotations: {}
  # Replaces the top-level `nodeSelector`.
  nodeSelector: {}
  # Replaces the top-level `tolerations`.
  tolerations: []
  # Affinity of the proxy's pods.
  affinity: {}

serviceMonitor:
  # Create ServiceMonitors for the Prometheus Operator, for nodes, workers and proxies.
  enabled: false
  # Scrape interval.
  interval: 30s
  # Labels by which your Prometheus selects them.
  labels: {}

prometheusRule:
  # Create a PrometheusRule with the alert rules.
  enabled: false
  # Labels by which your Prometheus selects it. Defaults to `serviceMonitor.labels`.
  labels: {}
  # Extra labels for every alert, such as `team`.
  alertLabels: {}
  # Names of alerts to leave out.
  disabled: []

dashboard:
  # Create a ConfigMap with the Grafana dashboard. One dashboard shows all clusters.
  enabled: false
  # Namespace of the ConfigMap, if Grafana does not watch the release's.
  namespace: ""
  # Labels by which Grafana finds it. Defaults to `grafana_dashboard: "1"`.
  labels: {}
  # Annotations, such as `grafana_folder`.
  annotations: {}

networkPolicy:
  # Accept clients only from this namespace and from `clients`.
  enabled: true
  # NetworkPolicy peers that may connect. Include the Ingress controller if the console has no login.
  clients: [{namespaceSelector: {matchLabels: {troupe-client: "true"}}}]
  # NetworkPolicy peers that may scrape metrics. Empty admits Prometheus by its label, with `serviceMonitor.enabled`.
  monitoring: []
  # Let those peers scrape the workers too. That also lets them reach the workers' API, which has the same port.
  scrapeWorkers: true
