# docs/guides/kubernetes.md explains these values. They are spelt as in MinIO's chart; those of Bitnami's follow at the end.
# After a change of the keys, run deploy/helm/write-schema.

# The number of pods: 1 by default, or 3 with `mode: distributed`. Three survive the loss of one.
replicas:
# `standalone` means one pod, whatever `replicas` says.
mode:

nameOverride: ""
fullnameOverride: ""
clusterDomain: cluster.local

# Default: the image of the chart's release. The images and tags of MinIO are ignored.
image:
  registry: ""
  repository: ""
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
imagePullSecrets: []

# The root user is `admin` by default. Its password is generated once, unless it is given here.
rootUser: ""
rootPassword: ""
# A Secret with the keys `rootUser` and `rootPassword`, instead of the two values above.
existingSecret: ""

# With this secret, a new pod gets the cluster's current token from the others. It is generated once.
joinSecret:
  # A Secret with at least 32 random characters, to use instead.
  existingSecret: ""
  existingSecretKey: joinSecret

persistence:
  # Without persistence there is one pod, and its files end with it.
  enabled: true
  size: 10Gi
  # "-" asks for a volume without a class.
  storageClass: ""
  accessMode: ReadWriteOnce
  annotations: {}
  selector: {}
  # Only for one pod.
  existingClaim: ""
  subPath: ""

# A job creates these after each install and upgrade. It deletes nothing that is no longer listed.
# - {name: photos, policy: download, versioning: true, objectlocking: false}
buckets: []
# - {name: photos, statements: [{effect: Allow, actions: ["s3:GetObject"], resources: ["arn:aws:s3:::photos/*"]}]}
policies: []
# - {accessKey: app, existingSecret: app, existingSecretKey: password, policy: photos}
users: []
# - {accessKey: backup, secretKey: …, user: app, policy: {statements: […]}}
svcaccts: []
# - {command: quota set myminio/photos --size 10GiB}
customCommands: []
postJob:
  annotations: {}
  podAnnotations: {}

# Variables of the server, such as MINIO_DOMAIN.
environment: {}
# A Secret whose key `config.env` has further variables.
extraSecret: ""
extraArgs: []

tls:
  enabled: false
  certSecret: ""
  publicCrt: public.crt
  privateKey: private.key
  # Bitnami's names for a Secret with `tls.crt` and `tls.key`.
  existingSecret: ""
  server:
    existingSecret: ""

# S3.
service:
  type: ClusterIP
  port: 9000
  nodePort:
  clusterIP: ""
  loadBalancerIP: ""
  loadBalancerSourceRanges: []
  externalIPs: []
  externalTrafficPolicy: ""
  annotations: {}
  # Bitnami's names.
  ports:
    api: 9000
    console: 9001
  nodePorts:
    api:
ingress:
  enabled: false
  ingressClassName: ""
  hosts: []
  path: /
  tls: []
  labels: {}
  annotations: {}

# The web UI.
consoleService:
  type: ClusterIP
  port: 9001
  nodePort:
  clusterIP: ""
  loadBalancerIP: ""
  loadBalancerSourceRanges: []
  externalIPs: []
  externalTrafficPolicy: ""
  annotations: {}
consoleIngress:
  enabled: false
  ingressClassName: ""
  hosts: []
  path: /
  tls: []
  labels: {}
  annotations: {}

networkPolicy:
  # Opens the ports of the cluster only to its own pods.
  enabled: false
  # If false, S3 and the web UI admit only pods with the label `FULLNAME-client: "true"`.
  allowExternal: true
  extraIngress: []

metrics:
  serviceMonitor:
    enabled: false
    namespace: ""
    interval: ""
    scrapeTimeout: ""
    additionalLabels: {}
    labels: {}
    annotations: {}
    relabelings: []
    metricRelabelings: []
    tlsConfig: {}

# Only with several pods.
podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# Default: requests of 100m and 128Mi, and no limits.
resources: {}
# Default: spread over nodes and zones where that is possible.
topologySpreadConstraints: []
affinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
runtimeClassName: ""
schedulerName: ""

# These add to the settings of the `restricted` Pod Security Standard. Default: user and group 4068, or those that OpenShift assigns.
securityContext: {}
containerSecurityContext: {}

additionalLabels: {}
additionalAnnotations: {}
podLabels: {}
podAnnotations: {}
extraVolumes: []
extraVolumeMounts: []
extraContainers: []

# For the `condition` of a parent chart.
enabled: true

# The names in MinIO's first chart for `rootUser` and `rootPassword`.
accessKey: ""
secretKey: ""
# One more item of `buckets`, in that chart.
defaultBucket:
  enabled: false
  name: bucket
  policy: none
  purge: false
  versioning: false

# The names in Bitnami's chart.
auth:
  rootUser: admin
  rootPassword: ""
  existingSecret: ""
  rootUserSecretKey: ""
  rootPasswordSecretKey: ""
statefulset:
  replicaCount:
defaultBuckets: ""
provisioning:
  enabled: false
  buckets: []
  policies: []
  users: []
  usersExistingSecrets: []
  groups: []
  extraCommands: []
  extraVolumes: []
  extraVolumeMounts: []
disableWebUI: false
apiIngress:
  enabled: false
  ingressClassName: ""
  path: /
  tls: false
  annotations: {}
podSecurityContext: {}
commonLabels: {}
commonAnnotations: {}
extraEnvVars: []
extraEnvVarsCM: ""
extraEnvVarsSecret: ""
initContainers: []
sidecars: []
extraDeploy: []
