{{- /* Takes `root`, the `name` and `port` of a Service, and the `values` of its Ingress in either spelling. */}}
{{- define "gossamer.ingress" }}
{{- $values := .values }}
{{- $hosts := concat ($values.hosts | default list) (compact (list $values.hostname)) }}
{{- range $values.extraHosts }}{{ $hosts = append $hosts .name }}{{ end }}
{{- if not $hosts }}{{ fail (printf "the Ingress %s needs `hosts` or a `hostname`" .name) }}{{ end }}
{{- $tls := $values.extraTls | default list }}
{{- if kindIs "slice" $values.tls }}
  {{- $tls = concat $values.tls $tls }}
{{- else if $values.tls }}
  {{- $tls = prepend $tls (dict "hosts" (list (first $hosts)) "secretName" (printf "%s-tls" (first $hosts))) }}
{{- end }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{- include "gossamer.metadata" (dict "root" .root "name" .name "labels" $values.labels "annotations" $values.annotations) | nindent 2 }}
spec:
  {{- with $values.ingressClassName }}
  ingressClassName: {{ tpl . $.root | quote }}
  {{- end }}
  {{- with $tls }}
  tls: {{- include "gossamer.render" (list $.root .) | nindent 4 }}
  {{- end }}
  rules:
    {{- range $hosts }}
    - host: {{ tpl . $.root | quote }}
      http:
        paths:
          - path: {{ $values.path | quote }}
            pathType: {{ $values.pathType | default "Prefix" }}
            backend:
              service: {name: {{ quote $.name }}, port: {number: {{ int $.port }}}}
    {{- end }}
{{- end }}

{{- $s3 := .Values.ingress }}
{{- $console := .Values.consoleIngress }}
{{- if .Values.apiIngress.enabled }}
  {{- /* In the releases of Bitnami's chart that have `apiIngress`, `ingress` means the web UI. */}}
  {{- $s3 = .Values.apiIngress }}
  {{- if .Values.ingress.enabled }}{{ $console = .Values.ingress }}{{ end }}
{{- end }}
{{- if $s3.enabled }}
{{- include "gossamer.ingress" (dict "root" . "values" $s3 "name" (include "gossamer.fullname" .) "port" (include "gossamer.port" .)) }}
{{- end }}
{{- if $console.enabled }}
{{- $name := printf "%s-console" (include "gossamer.shortname" .) }}
{{- include "gossamer.ingress" (dict "root" . "values" $console "name" $name "port" .Values.consoleService.port) }}
{{- end }}
