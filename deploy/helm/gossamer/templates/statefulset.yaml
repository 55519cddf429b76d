{{- include "gossamer.check" . }}
{{- $name := include "gossamer.shortname" . }}
{{- $replicas := include "gossamer.replicas" . | int }}
{{- $scheme := include "gossamer.scheme" . }}
{{- $labels := include "gossamer.serverLabels" . | fromYaml }}
{{- $persistence := .Values.persistence }}
{{- $annotations := dict }}
{{- with include "gossamer.ignored" . }}{{ $_ := set $annotations "gossamer/ignored-values" . }}{{ end }}

{{- $joinSecret := dict "name" (printf "%s-join" $name) "key" "joinSecret" }}
{{- with .Values.joinSecret.existingSecret }}{{ $joinSecret = dict "name" (tpl . $) "key" $.Values.joinSecret.existingSecretKey }}{{ end }}
{{- $env := dict "GOSSAMER_JOIN_SECRET" (dict "valueFrom" (dict "secretKeyRef" $joinSecret)) }}
{{- $_ := set $env "GOSSAMER_ADVERTISE" (dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "status.podIP"))) }}
{{- $_ = set $env "GOSSAMER_KNOWN" (dict "value" "/dev/null") }}
{{- $_ = set $env "MINIO_DEFAULT_BUCKETS" (dict "valueFrom" (dict "configMapKeyRef" (dict "name" (printf "%s-buckets" $name) "key" "buckets"))) }}
{{- if .Values.disableWebUI }}{{ $_ = set $env "MINIO_BROWSER" (dict "value" "off") }}{{ end }}
{{- if .Values.extraSecret }}{{ $_ = set $env "MINIO_CONFIG_ENV_FILE" (dict "value" "/run/extra/config.env") }}{{ end }}

{{- $podAnnotations := dict "checksum/root-user" (printf "%s %s" $name (include "gossamer.rootUser" .) | sha256sum) }}
{{- $_ = set $podAnnotations "gossamer/password-revision" (include "gossamer.passwordRevision" .) }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "gossamer.metadata" (dict "root" . "name" $name "annotations" $annotations) | nindent 2 }}
spec:
  replicas: {{ $replicas }}
  serviceName: {{ $name }}-headless
  # No pod becomes ready without a majority of the others.
  podManagementPolicy: Parallel
  # Services and load balancers learn of a restarted pod before the next one stops.
  minReadySeconds: 10
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- include "gossamer.render" (list . (merge dict $labels (.Values.podLabels | default dict) (.Values.commonLabels | default dict))) | nindent 8 }}
      annotations: {{- include "gossamer.render" (list . (merge $podAnnotations (.Values.podAnnotations | default dict))) | nindent 8 }}
    spec:
      {{- include "gossamer.podSettings" . | nindent 6 }}
      {{- with .Values.affinity }}
      affinity: {{- include "gossamer.render" (list $ .) | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- with .Values.topologySpreadConstraints }}
        {{- include "gossamer.render" (list $ .) | nindent 8 }}
        {{- else }}
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- toYaml $labels | nindent 14 }}
        {{- end }}
        {{- end }}
      {{- with .Values.initContainers }}
      initContainers: {{- include "gossamer.render" (list $ .) | nindent 8 }}
      {{- end }}
      containers:
        - name: gossamer
          {{- include "gossamer.containerSettings" . | nindent 10 }}
          args:
            - server
            - --console-address=:9001
            {{- if .Values.tls.enabled }}
            - --certs-dir=/run/certs
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
            {{- range until $replicas }}
            - {{ $scheme }}://{{ $name }}-{{ . }}.{{ $name }}-headless.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}:9000/data
            {{- end }}
          env: {{- include "gossamer.env" (list . $env) | nindent 12 }}
          ports:
            - {name: s3, containerPort: 9000}
            - {name: console, containerPort: 9001}
          # A pod without data opens its ports only when it has heard from the others.
          startupProbe:
            httpGet: {port: console, path: /healthz, scheme: {{ upper $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: {port: console, path: /healthz, scheme: {{ upper $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {port: s3, path: /minio/health/node, scheme: {{ upper $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            # The pod serves on until the Service sends it no new connections.
            preStop:
              exec: {command: [sleep, "5"]}
          resources: {{- .Values.resources | default (dict "requests" (dict "cpu" "100m" "memory" "128Mi")) | toYaml | nindent 12 }}
          volumeMounts:
            - name: store
              mountPath: /data
              {{- with $persistence.subPath }}
              subPath: {{ quote . }}
              {{- end }}
            - {name: scratch, mountPath: /tmp, subPath: tmp}
            # The server notes its data folder here, so that `kubectl exec … gossamer status` finds the token.
            - {name: scratch, mountPath: /var/lib/gossamer-container, subPath: notes}
            {{- if .Values.tls.enabled }}
            - {name: certificate, mountPath: /run/certs, readOnly: true}
            {{- end }}
            {{- if .Values.extraSecret }}
            - {name: extra-secret, mountPath: /run/extra, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- include "gossamer.render" (list $ .) | nindent 12 }}
            {{- end }}
        {{- range compact (list .Values.extraContainers .Values.sidecars) }}
        {{- include "gossamer.render" (list $ .) | nindent 8 }}
        {{- end }}
      volumes:
        - {name: scratch, emptyDir: {}}
        {{- if not $persistence.enabled }}
        - {name: store, emptyDir: {}}
        {{- else if $persistence.existingClaim }}
        - {name: store, persistentVolumeClaim: {claimName: {{ tpl $persistence.existingClaim . | quote }}}}
        {{- end }}
        {{- if .Values.tls.enabled }}
        {{- $isMinios := not (empty .Values.tls.certSecret) }}
        - name: certificate
          secret:
            secretName: {{ include "gossamer.tlsSecret" . | quote }}
            items:
              - {path: public.crt, key: {{ $isMinios | ternary .Values.tls.publicCrt "tls.crt" | quote }}}
              - {path: private.key, key: {{ $isMinios | ternary .Values.tls.privateKey "tls.key" | quote }}}
        {{- end }}
        {{- with .Values.extraSecret }}
        - {name: extra-secret, secret: {secretName: {{ tpl . $ | quote }}}}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- include "gossamer.render" (list $ .) | nindent 8 }}
        {{- end }}
  {{- if and $persistence.enabled (not $persistence.existingClaim) }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        # Neither `export` nor `data`, which would be the volumes of a former MinIO.
        name: store
        {{- with $persistence.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: {{ $persistence.accessModes | default (list $persistence.accessMode) | toJson }}
        {{- with $persistence.storageClass | default (.Values.global).defaultStorageClass | default (.Values.global).storageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        {{- with $persistence.selector }}
        selector: {{- toYaml . | nindent 10 }}
        {{- end }}
        resources:
          requests:
            storage: {{ $persistence.size | quote }}
  {{- end }}
