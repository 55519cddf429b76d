{{- $commands := print (include "gossamer.minioCommands" .) (include "gossamer.bitnamiCommands" .) }}
{{- if and $commands (gt (include "gossamer.replicas" . | int) 0) }}
{{- $name := printf "%s-setup" (include "gossamer.shortname" .) }}
{{- $provisioning := and .Values.provisioning.enabled .Values.provisioning | default dict }}
{{- $secrets := list }}
{{- range concat (.Values.users | default list) (.Values.svcaccts | default list) }}
  {{- with .existingSecret }}{{ $secrets = append $secrets (tpl . $) }}{{ end }}
{{- end }}
{{- range $provisioning.usersExistingSecrets }}{{ $secrets = append $secrets (tpl . $) }}{{ end }}
{{- $url := printf "%s://%s:%s" (include "gossamer.scheme" .) (include "gossamer.fullname" .) (include "gossamer.port" .) }}
{{- $hook := dict "helm.sh/hook" "post-install,post-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $labels := set (include "gossamer.releaseLabels" . | fromYaml) "app.kubernetes.io/component" "setup" }}
apiVersion: v1
kind: Secret
metadata: {{- include "gossamer.metadata" (dict "root" . "name" $name) | nindent 2 }}
data:
  setup.sh: {{ print (.Files.Get "setup.sh") $commands "\n" | b64enc }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "gossamer.metadata" (dict "root" . "name" $name "annotations" (merge dict (.Values.postJob.annotations | default dict) $hook)) | nindent 2 }}
spec:
  activeDeadlineSeconds: 3600
  template:
    metadata:
      labels: {{- include "gossamer.render" (list . (merge $labels (.Values.podLabels | default dict) (.Values.commonLabels | default dict))) | nindent 8 }}
      {{- with .Values.postJob.podAnnotations }}
      annotations: {{- include "gossamer.render" (list $ .) | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: OnFailure
      {{- include "gossamer.podSettings" . | nindent 6 }}
      containers:
        - name: setup
          {{- include "gossamer.containerSettings" . | nindent 10 }}
          command: [bash, /run/setup/setup.sh]
          env: {{- include "gossamer.env" (list . (dict "STORE_URL" (dict "value" $url))) | nindent 12 }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 256Mi}
          volumeMounts:
            - {name: scratch, mountPath: /tmp}
            - {name: script, mountPath: /run/setup, readOnly: true}
            {{- range $at, $secret := uniq $secrets }}
            - {name: users-{{ $at }}, mountPath: {{ printf "/run/users/%s" $secret | quote }}, readOnly: true}
            {{- end }}
            {{- with $provisioning.extraVolumeMounts }}
            {{- include "gossamer.render" (list $ .) | nindent 12 }}
            {{- end }}
      volumes:
        - {name: scratch, emptyDir: {}}
        - {name: script, secret: {secretName: {{ quote $name }}}}
        {{- range $at, $secret := uniq $secrets }}
        - {name: users-{{ $at }}, secret: {secretName: {{ quote $secret }}}}
        {{- end }}
        {{- with $provisioning.extraVolumes }}
        {{- include "gossamer.render" (list $ .) | nindent 8 }}
        {{- end }}
{{- end }}
