{{- $monitor := .Values.metrics.serviceMonitor }}
{{- if $monitor.enabled }}
{{- $labels := merge dict ($monitor.additionalLabels | default dict) ($monitor.labels | default dict) }}
{{- $name := include "gossamer.shortname" . }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "gossamer.metadata" (dict "root" . "name" $name "namespace" $monitor.namespace "labels" $labels "annotations" $monitor.annotations) | nindent 2 }}
spec:
  namespaceSelector:
    matchNames: [{{ quote .Release.Namespace }}]
  # Only the headless Service has these labels.
  selector:
    matchLabels: {{- include "gossamer.serverLabels" . | nindent 6 }}
  endpoints:
    - port: console
      path: /metrics
      scheme: {{ include "gossamer.scheme" . }}
      {{- range $field := list "interval" "scrapeTimeout" "relabelings" "metricRelabelings" "tlsConfig" }}
      {{- with get $monitor $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
{{- end }}
