{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "gossamer.metadata" (dict "root" . "name" (include "gossamer.shortname" .)) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "gossamer.serverLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "gossamer.releaseLabels" . | nindent 14 }}
    - ports: [{port: 9000}, {port: 9001}]
      {{- if not .Values.networkPolicy.allowExternal }}
      from:
        - podSelector:
            matchLabels:
              {{ include "gossamer.fullname" . }}-client: "true"
      {{- end }}
    {{- with .Values.networkPolicy.extraIngress }}
    {{- include "gossamer.render" (list $ .) | nindent 4 }}
    {{- end }}
{{- end }}
