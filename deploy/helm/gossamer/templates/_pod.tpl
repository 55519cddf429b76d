{{/* What the servers and the setup job have in common. */}}

{{- define "gossamer.podSettings" -}}
{{- $values := .Values -}}
automountServiceAccountToken: false
# A Service named `minio` would set variables such as MINIO_PORT.
enableServiceLinks: false
{{- $context := dict "seccompProfile" (dict "type" "RuntimeDefault") "fsGroupChangePolicy" "OnRootMismatch" }}
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
  {{- $context = merge $context (dict "runAsUser" 4068 "runAsGroup" 4068 "fsGroup" 4068) }}
{{- end }}
{{- range list $values.podSecurityContext $values.securityContext }}
  {{- $context = mergeOverwrite $context (include "gossamer.givenContext" . | fromYaml) }}
{{- end }}
securityContext: {{- toYaml $context | nindent 2 }}
{{- with concat ($values.imagePullSecrets | default list) ($values.image.pullSecrets | default list) (($values.global).imagePullSecrets | default list) }}
imagePullSecrets:
  {{- range . }}
  - name: {{ if kindIs "map" . }}{{ quote .name }}{{ else }}{{ quote . }}{{ end }}
  {{- end }}
{{- end }}
{{- range $field := list "nodeSelector" "tolerations" "priorityClassName" "runtimeClassName" "schedulerName" }}
{{- with get $values $field }}
{{ $field }}: {{- include "gossamer.render" (list $ .) | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* A security context of the values, which counts unless it has `enabled: false`. */}}
{{- define "gossamer.givenContext" -}}
{{- if and . (ne (toString .enabled) "false") }}{{ omit . "enabled" | toYaml }}{{ end }}
{{- end }}

{{- define "gossamer.containerSettings" -}}
image: {{ include "gossamer.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- $given := include "gossamer.givenContext" .Values.containerSecurityContext | fromYaml }}
{{- $pod := (include "gossamer.podSettings" . | fromYaml).securityContext }}
{{- $isRoot := eq (dig "runAsUser" $pod.runAsUser $given | toString) "0" }}
{{- $context := dict "runAsNonRoot" (not $isRoot) "readOnlyRootFilesystem" true "allowPrivilegeEscalation" false "capabilities" (dict "drop" (list "ALL")) }}
securityContext: {{- mergeOverwrite $context $given | toYaml | nindent 2 }}
{{- if or .Values.extraEnvVarsCM .Values.extraEnvVarsSecret }}
envFrom:
  {{- with .Values.extraEnvVarsCM }}
  - configMapRef: {name: {{ tpl . $ | quote }}}
  {{- end }}
  {{- with .Values.extraEnvVarsSecret }}
  - secretRef: {name: {{ tpl . $ | quote }}}
  {{- end }}
{{- end }}
{{- end }}

{{/* The variables of a container. Takes a list of the root and a dict of its own variables, which those in the values override. */}}
{{- define "gossamer.env" -}}
{{- $root := first . }}
{{- $values := $root.Values }}
{{- $secret := include "gossamer.fullname" $root }}
{{- $keys := list "rootUser" "rootPassword" }}
{{- if $values.existingSecret }}
  {{- $secret = tpl $values.existingSecret $root }}
{{- else if $values.auth.existingSecret }}
  {{- $secret = tpl $values.auth.existingSecret $root }}
  {{- $keys = list ($values.auth.rootUserSecretKey | default "root-user") ($values.auth.rootPasswordSecretKey | default "root-password") }}
{{- end }}
{{- $env := last . }}
{{- range $at, $name := list "MINIO_ROOT_USER" "MINIO_ROOT_PASSWORD" }}
  {{- $_ := set $env $name (dict "valueFrom" (dict "secretKeyRef" (dict "name" $secret "key" (tpl (index $keys $at) $root)))) }}
{{- end }}
{{- range $name, $value := $values.environment }}
  {{- $_ := set $env $name (dict "value" (tpl (toString $value) $root)) }}
{{- end }}
{{- $extra := include "gossamer.render" (list $root ($values.extraEnvVars | default list)) | fromYamlArray }}
{{- range $extra }}{{ $_ := unset $env .name }}{{ end }}
{{- $list := list }}
{{- range $name, $source := $env }}{{ $list = append $list (set $source "name" $name) }}{{ end }}
{{- concat $list $extra | toYaml }}
{{- end }}
