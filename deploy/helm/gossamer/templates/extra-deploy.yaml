{{- range .Values.extraDeploy }}
---
{{ include "gossamer.render" (list $ .) }}
{{- end }}
