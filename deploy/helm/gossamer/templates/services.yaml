{{- /* The fields that the Services for S3 and for the web UI take from their values. */}}
{{- define "gossamer.serviceSettings" -}}
type: {{ .type }}
{{- $fields := list "clusterIP" "externalIPs" }}
{{- if ne .type "ClusterIP" }}{{ $fields = append $fields "externalTrafficPolicy" }}{{ end }}
{{- if eq .type "LoadBalancer" }}{{ $fields = concat $fields (list "loadBalancerIP" "loadBalancerSourceRanges") }}{{ end }}
{{- range $field := $fields }}
{{- with get $ $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- $name := include "gossamer.shortname" . }}
{{- $scheme := include "gossamer.scheme" . }}
{{- $service := .Values.service }}
{{- $console := .Values.consoleService }}
apiVersion: v1
kind: Service
metadata: {{- include "gossamer.metadata" (dict "root" . "name" (include "gossamer.fullname" .) "annotations" $service.annotations) | nindent 2 }}
spec:
  {{- include "gossamer.serviceSettings" $service | nindent 2 }}
  selector: {{- include "gossamer.serverLabels" . | nindent 4 }}
  ports:
    - name: {{ $scheme }}
      port: {{ include "gossamer.port" . }}
      targetPort: s3
      {{- with and (eq $service.type "NodePort") ($service.nodePort | default $service.nodePorts.api) }}
      nodePort: {{ int . }}
      {{- end }}
    {{- if and (eq $service.type "ClusterIP") (not $service.externalIPs) }}
    # Bitnami's chart has the web UI here. Only `consoleService` publishes it.
    - {name: console, port: {{ int $service.ports.console }}, targetPort: console}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "gossamer.metadata" (dict "root" . "name" (printf "%s-console" $name) "annotations" $console.annotations) | nindent 2 }}
spec:
  {{- include "gossamer.serviceSettings" $console | nindent 2 }}
  selector: {{- include "gossamer.serverLabels" . | nindent 4 }}
  ports:
    - name: {{ $scheme }}
      port: {{ int $console.port }}
      targetPort: console
      {{- with and (eq $console.type "NodePort") $console.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "gossamer.metadata" (dict "root" . "name" (printf "%s-headless" $name) "labels" (include "gossamer.serverLabels" . | fromYaml)) | nindent 2 }}
spec:
  clusterIP: None
  # The pods need each other's names to become ready.
  publishNotReadyAddresses: true
  selector: {{- include "gossamer.serverLabels" . | nindent 4 }}
  ports:
    - {name: s3, port: 9000}
    - {name: console, port: 9001}
