{{- /*
The servers create these buckets before they answer. `helm install --wait` runs the setup job only when a parent's application is ready,
and that may need them. They are not in the pod's template, so a new bucket restarts nothing.
*/}}
{{- $buckets := list (tpl (.Values.defaultBuckets | default "") .) }}
{{- range include "gossamer.buckets" . | fromYamlArray }}
  {{- if not .objectlocking }}{{ $buckets = append $buckets (tpl (toString .name) $) }}{{ end }}
{{- end }}
{{- range and .Values.provisioning.enabled .Values.provisioning.buckets | default list }}
  {{- if not .withLock }}{{ $buckets = append $buckets (tpl (toString .name) $) }}{{ end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "gossamer.metadata" (dict "root" . "name" (printf "%s-buckets" (include "gossamer.shortname" .))) | nindent 2 }}
data:
  buckets: {{ compact $buckets | join "," | quote }}
