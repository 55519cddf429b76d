apiVersion: v2
name: gossamer
description: An S3 store on one pod or several, in place of the charts of MinIO and Bitnami
type: application
kubeVersion: ">=1.25.0-0"
keywords: [s3, minio, object-storage]
# The release workflow sets the versions and the image. Here they name the image that deploy/package builds.
version: 0.0.0
appVersion: latest
annotations:
  image: gossamer
