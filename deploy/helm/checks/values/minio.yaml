# Values as they are written for MinIO's chart.
image: {repository: quay.io/minio/minio, tag: RELEASE.2024-12-18T13-15-44Z}
replicas: 1
drivesPerNode: 2
configPathmc: /tmp/minio/mc/
rootUser: app
rootPassword: the-root-password
persistence: {size: 5Gi}
resources: {requests: {cpu: 100m, memory: 128Mi}}
securityContext: {enabled: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
service: {port: "9000"}
environment: {MINIO_API_CORS_ALLOW_ORIGIN: "https://app.example"}
ingress: {enabled: true, hosts: [s3.example], tls: [{secretName: s3, hosts: [s3.example]}]}
consoleIngress: {enabled: true, hosts: [console.example]}
buckets:
  - {name: public, policy: download, versioning: true, purge: false}
  - {name: locked, objectlocking: true}
policies:
  - name: read
    statements:
      - {actions: ["s3:GetObject"], resources: ["arn:aws:s3:::public/*"]}
      - actions: ["s3:ListBucket"]
        resources: ["arn:aws:s3:::public"]
        conditions: [StringLike: '"s3:prefix": "a*"']
users:
  - {accessKey: console, secretKey: console123, policy: consoleAdmin}
  - {accessKey: reader, existingSecret: reader, existingSecretKey: password, policy: read}
  - {accessKey: writer, secretKey: "writer's \"secret\"", policy: readwrite}
svcaccts:
  - accessKey: writers-key
    secretKey: the-keys-secret
    user: writer
    policy: {statements: [{actions: ["s3:GetObject"], resources: ["arn:aws:s3:::*"]}]}
customCommands:
  - command: quota set myminio/public --size 1GiB
