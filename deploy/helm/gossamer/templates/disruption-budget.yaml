{{- if and .Values.podDisruptionBudget.enabled (gt (include "gossamer.replicas" . | int) 1) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "gossamer.metadata" (dict "root" . "name" (include "gossamer.shortname" .)) | nindent 2 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{- include "gossamer.serverLabels" . | nindent 6 }}
{{- end }}
