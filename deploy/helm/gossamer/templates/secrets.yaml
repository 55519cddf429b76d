{{- /* These Secrets outlast an uninstall, as the volumes do, and a later install takes them over. */}}
{{- $keep := dict "helm.sh/resource-policy" "keep" }}

{{- if not (or .Values.existingSecret .Values.auth.existingSecret) }}
{{- $name := include "gossamer.fullname" . }}
{{- $stored := lookup "v1" "Secret" .Release.Namespace $name | dig "data" dict }}
{{- $user := include "gossamer.rootUser" . | b64enc }}
{{- $password := coalesce (include "gossamer.rootPassword" . | b64enc) $stored.rootPassword (get $stored "root-password") $stored.secretkey (randAlphaNum 32 | b64enc) }}
apiVersion: v1
kind: Secret
metadata: {{- include "gossamer.metadata" (dict "root" . "name" $name "annotations" $keep) | nindent 2 }}
data:
  # Parent charts read the keys of MinIO's chart, of Bitnami's, or of MinIO's first one.
  rootUser: {{ quote $user }}
  rootPassword: {{ quote $password }}
  root-user: {{ quote $user }}
  root-password: {{ quote $password }}
  accesskey: {{ quote $user }}
  secretkey: {{ quote $password }}
{{- end }}

{{- if not .Values.joinSecret.existingSecret }}
{{- $name := printf "%s-join" (include "gossamer.shortname" .) }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "gossamer.metadata" (dict "root" . "name" $name "annotations" $keep) | nindent 2 }}
data:
  joinSecret: {{ lookup "v1" "Secret" .Release.Namespace $name | dig "data" "joinSecret" (randAlphaNum 48 | b64enc) | quote }}
{{- end }}
