{{/* Names and labels. They follow the charts of MinIO and Bitnami, because parent charts spell them out. */}}

{{- define "gossamer.name" -}}
{{ .Values.nameOverride | default .Chart.Name | trunc 63 | trimSuffix "-" }}
{{- end }}

{{/* The name of the Service for S3, and of the root user's Secret. */}}
{{- define "gossamer.fullname" -}}
{{- $name := include "gossamer.name" . }}
{{- $joined := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) }}
{{- .Values.fullnameOverride | default $joined | trunc 63 | trimSuffix "-" }}
{{- end }}

{{/* The name of the StatefulSet, which leaves room for suffixes. */}}
{{- define "gossamer.shortname" -}}
{{ include "gossamer.fullname" . | trunc 52 | trimSuffix "-" }}
{{- end }}

{{/* Parent charts call this template of MinIO's chart. */}}
{{- define "minio.fullname" -}}
{{ include "gossamer.fullname" . }}
{{- end }}

{{- define "gossamer.releaseLabels" -}}
app.kubernetes.io/name: {{ include "gossamer.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "gossamer.serverLabels" -}}
{{ include "gossamer.releaseLabels" . }}
app.kubernetes.io/component: gossamer
{{- end }}

{{/* The metadata of an object. Takes `root` and `name`, and optionally `namespace`, `labels` and `annotations`. */}}
{{- define "gossamer.metadata" -}}
{{- $values := .root.Values }}
{{- $labels := include "gossamer.releaseLabels" .root | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/managed-by" .root.Release.Service }}
{{- $labels = merge (deepCopy (.labels | default dict)) $labels ($values.additionalLabels | default dict) ($values.commonLabels | default dict) -}}
name: {{ .name | quote }}
namespace: {{ .namespace | default .root.Release.Namespace | quote }}
labels: {{- include "gossamer.render" (list .root $labels) | nindent 2 }}
{{- with merge dict (.annotations | default dict) ($values.additionalAnnotations | default dict) ($values.commonAnnotations | default dict) }}
annotations: {{- include "gossamer.render" (list $.root .) | nindent 2 }}
{{- end }}
{{- end }}

{{/* A value as YAML, with the templates in it expanded. Takes a list of the root and the value. */}}
{{- define "gossamer.render" -}}
{{- $value := last . }}
{{- tpl (kindIs "string" $value | ternary $value (toYaml $value)) (first .) }}
{{- end }}
