# Values as they are written for Bitnami's chart.
global: {security: {allowInsecureImages: true}}
image: {registry: docker.io, repository: bitnamilegacy/minio}
clientImage: {repository: bitnamilegacy/minio-client}
mode: distributed
statefulset: {replicaCount: 3}
auth: {rootUser: app, rootPassword: ""}
defaultBuckets: "app, media:download"
disableWebUI: true
service: {ports: {api: 80}}
podSecurityContext: {enabled: true, fsGroup: 1001}
containerSecurityContext: {enabled: true, runAsUser: 1001}
networkPolicy: {enabled: true, allowExternal: false}
apiIngress: {enabled: true, hostname: s3.example, tls: true}
extraEnvVars: [{name: MINIO_DOMAIN, value: s3.example}]
provisioning:
  enabled: true
  buckets:
    - name: logs
      versioning: Suspended
      quota: {type: set, size: 1GiB}
      tags: {team: night shift}
      lifecycle: [{id: week, prefix: old/, expiry: {days: 7, nonconcurrentDays: 3}}]
  policies:
    - name: logs
      statements:
        - {effect: Allow, actions: ["s3:PutObject"], resources: ["arn:aws:s3:::logs/*"]}
        - {actions: ["s3:PutObject"], resources: ["arn:aws:s3:::logs/closed/*"]}
  users: [{username: anna, password: annas-password}]
  usersExistingSecrets: [people]
  groups: [{name: loggers, members: [anna], policies: [logs], setPolicies: true}]
  extraCommands: [mc mb --ignore-existing provisioning/extra]
