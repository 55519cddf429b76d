{{/* Settles what the charts of MinIO and Bitnami spell differently, and what this chart ignores or refuses. */}}

{{- define "gossamer.replicas" -}}
{{- $values := .Values }}
{{- if or (eq (toString $values.mode) "standalone") (not $values.persistence.enabled) }}1
{{- else if not (kindIs "invalid" $values.replicas) }}{{ int $values.replicas }}
{{- else if $values.mode }}{{ $values.statefulset.replicaCount | default 3 | int }}
{{- else }}1
{{- end }}
{{- end }}

{{- define "gossamer.port" -}}
{{ eq (int .Values.service.port) 9000 | ternary .Values.service.ports.api .Values.service.port | int }}
{{- end }}

{{- define "gossamer.scheme" -}}
{{ if .Values.tls.enabled }}https{{ else }}http{{ end }}
{{- end }}

{{- define "gossamer.tlsSecret" -}}
{{ tpl (.Values.tls.certSecret | default .Values.tls.existingSecret | default .Values.tls.server.existingSecret | default "") . }}
{{- end }}

{{/* Not empty if `image` names MinIO, as the values of a parent chart often do. */}}
{{- define "gossamer.isMinioImage" -}}
{{- $image := .Values.image }}
{{- if regexMatch "minio|^silo$" (base ($image.repository | default "")) }}true
{{- else if and (not $image.repository) (regexMatch `^(RELEASE\.|20\d\d\.)` (toString $image.tag)) }}true
{{- end }}
{{- end }}

{{- define "gossamer.image" -}}
{{- $image := include "gossamer.isMinioImage" . | empty | ternary .Values.image dict }}
{{- $repository := $image.repository | default .Chart.Annotations.image }}
{{- with (.Values.global).imageRegistry | default $image.registry }}
{{- $repository = printf "%s/%s" . (regexReplaceAll `^[^/]*[.:][^/]*/` $repository "") }}
{{- end }}
{{- $repository }}:{{ $image.tag | default .Chart.AppVersion }}{{ with $image.digest }}@{{ . }}{{ end }}
{{- end }}

{{/* A password as text. YAML reads 12345678 as a number, which would become 1.2345678e+07. */}}
{{- define "gossamer.password" -}}
{{ if kindIs "float64" . }}{{ fail "a password or secret key that looks like a number needs quotes" }}{{ end }}{{ . }}
{{- end }}

{{/* The given root password, if any. */}}
{{- define "gossamer.rootPassword" -}}
{{ .Values.rootPassword | default .Values.secretKey | default .Values.auth.rootPassword | default "" | include "gossamer.password" }}
{{- end }}

{{/* Changes when an upgrade changes the given root password, so that the pods restart. A checksum would let anybody guess it. */}}
{{- define "gossamer.passwordRevision" -}}
{{- $given := include "gossamer.rootPassword" . | b64enc }}
{{- $stored := lookup "v1" "Secret" .Release.Namespace (include "gossamer.fullname" .) | dig "data" "rootPassword" $given }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "gossamer.shortname" .) }}
{{- if and $given (ne $given $stored) (not .Values.existingSecret) (not .Values.auth.existingSecret) }}{{ .Release.Revision }}
{{- else }}{{ dig "spec" "template" "metadata" "annotations" "gossamer/password-revision" "0" $running }}
{{- end }}
{{- end }}

{{- define "gossamer.rootUser" -}}
{{ .Values.rootUser | default .Values.accessKey | default .Values.auth.rootUser | default "admin" }}
{{- end }}

{{/* `buckets` as YAML, with the `defaultBucket` of MinIO's first chart. */}}
{{- define "gossamer.buckets" -}}
{{- $buckets := .Values.buckets | default list }}
{{- if (.Values.defaultBucket).enabled }}{{ $buckets = append $buckets .Values.defaultBucket }}{{ end }}
{{- toYaml $buckets }}
{{- end }}

{{/* Not empty for the administrator that MinIO's values.yaml has with a password that everybody knows. Takes an item of `users`. */}}
{{- define "gossamer.isDefaultUser" -}}
{{ if and (eq (toString .accessKey) "console") (eq (toString .secretKey) "console123") (not .existingSecret) }}true{{ end }}
{{- end }}

{{/* The keys at the top of the values and in `auth` that no chart has, separated by spaces. */}}
{{- define "gossamer.unknownKeys" -}}
{{- $known := .Files.Lines "known-keys.txt" }}
{{- range $key, $_ := .Values }}{{ if not (has $key $known) }} {{ $key }}{{ end }}{{ end }}
{{- range $key, $_ := .Values.auth }}{{ if not (has (print "auth." $key) $known) }} auth.{{ $key }}{{ end }}{{ end }}
{{- end }}

{{/* The values that are set and have no effect, separated by commas. */}}
{{- define "gossamer.ignored" -}}
{{- $ignored := include "gossamer.unknownKeys" . | splitList " " | compact }}
{{- range $path := (.Files.Get "ignored-values.yaml" | fromYaml).paths }}
  {{- $value := $.Values }}
  {{- range splitList "." $path }}{{ $value = index ($value | default dict) . }}{{ end }}
  {{- if $value }}{{ $ignored = append $ignored $path }}{{ end }}
{{- end }}
{{- if include "gossamer.isMinioImage" . }}{{ $ignored = append $ignored "image" }}{{ end }}
{{- $replicas := include "gossamer.replicas" . | int }}
{{- range $path, $count := dict "replicas" .Values.replicas "statefulset.replicaCount" .Values.statefulset.replicaCount }}
  {{- if and $count (ne (int $count) $replicas) }}{{ $ignored = append $ignored $path }}{{ end }}
{{- end }}
{{- range include "gossamer.buckets" . | fromYamlArray }}{{ if .purge }}{{ $ignored = append $ignored (printf "buckets[%s].purge" .name) }}{{ end }}{{ end }}
{{- range .Values.users }}{{ if include "gossamer.isDefaultUser" . }}{{ $ignored = append $ignored "users[console]" }}{{ end }}{{ end }}
{{- sortAlpha $ignored | join ", " }}
{{- end }}

{{/* Fails for values that cannot be ignored. */}}
{{- define "gossamer.check" -}}
{{- $unknown := include "gossamer.unknownKeys" . }}
{{- if and $unknown .Chart.IsRoot }}
  {{- fail (print "unknown values:" $unknown) }}
{{- end }}
{{- if or (kindIs "map" .Values.accessKey) (kindIs "map" .Values.secretKey) }}
  {{- fail "accessKey and secretKey are texts; instead of their `password`, set rootUser and rootPassword" }}
{{- end }}
{{- $password := include "gossamer.rootPassword" . }}
{{- if and $password (lt (len $password) 8) (not .Values.existingSecret) (not .Values.auth.existingSecret) }}
  {{- fail "the root password needs at least 8 characters" }}
{{- end }}
{{- if (.Values.gateway).enabled }}
  {{- fail "gateway.enabled: Gossamer stores the objects itself, and is no gateway to another store" }}
{{- end }}
{{- if and .Values.tls.enabled (not (include "gossamer.tlsSecret" .)) }}
  {{- fail "tls.enabled needs a certificate in tls.certSecret or tls.existingSecret; the chart generates none" }}
{{- end }}
{{- if and .Values.persistence.existingClaim (gt (include "gossamer.replicas" . | int) 1) }}
  {{- fail "persistence.existingClaim serves only one pod; remove it, or set `mode: standalone`" }}
{{- end }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (include "gossamer.fullname" .) }}
{{- $annotations := dig "metadata" "annotations" dict $claim }}
{{- if and (eq (get $annotations "meta.helm.sh/release-name") .Release.Name) (ne (get $annotations "helm.sh/resource-policy") "keep") }}
  {{- fail (printf "this upgrade would delete MinIO's volume %s. Import its objects first: see docs/guides/kubernetes.md" $claim.metadata.name) }}
{{- end }}
{{- end }}
