{{/* The commands of the setup job. Each can be repeated. */}}

{{/* A word for the shell. */}}
{{- define "gossamer.word" -}}
'{{ toString . | replace "'" `'\''` }}'
{{- end }}

{{/* A policy as a word. Takes a list of its statements and their default effect, which differs between the two charts. */}}
{{- define "gossamer.policy" -}}
{{- $statements := list }}
{{- range first . }}
  {{- $statement := dict "Effect" (.effect | default (last $)) "Action" .actions }}
  {{- with .resources }}{{ $_ := set $statement "Resource" . }}{{ end }}
  {{- $condition := deepCopy (.condition | default dict) }}
  {{- range .conditions }}
    {{- range $operator, $members := . }}
      {{- $condition = merge $condition (dict $operator (printf "{%s}" $members | mustFromJson)) }}
    {{- end }}
  {{- end }}
  {{- with $condition }}{{ $_ := set $statement "Condition" . }}{{ end }}
  {{- $statements = append $statements $statement }}
{{- end }}
{{- include "gossamer.word" (dict "Version" "2012-10-17" "Statement" $statements | toJson) }}
{{- end }}

{{/* The secret of a user or access key as a word. Takes a list of the root and the item. */}}
{{- define "gossamer.secretKey" -}}
{{- $item := last . }}
{{- if $item.existingSecret -}}
{{- $key := required "an existingSecret needs an existingSecretKey" $item.existingSecretKey -}}
"$(cat {{ include "gossamer.word" (tpl (printf "/run/users/%s/%s" $item.existingSecret $key) (first .)) }})"
{{- else }}
{{- required (printf "%v needs a secretKey or an existingSecret" $item.accessKey) $item.secretKey | include "gossamer.password" | include "gossamer.word" }}
{{- end }}
{{- end }}

{{/* For the values of MinIO's chart. */}}
{{- define "gossamer.minioCommands" }}
{{- range include "gossamer.buckets" . | fromYamlArray }}
{{- $bucket := include "gossamer.word" (printf "myminio/%s" (tpl (toString .name) $)) }}
mc mb --ignore-existing {{ if .objectlocking }}--with-lock {{ end }}{{ $bucket }}
mc anonymous set {{ .policy | default "none" }} {{ $bucket }}
{{- if .versioning }}
mc version enable {{ $bucket }}
{{- end }}
{{- end }}
{{- range .Values.policies }}
add_policy {{ include "gossamer.word" .name }} {{ include "gossamer.policy" (list .statements "Allow") }}
{{- end }}
{{- range .Values.users }}
{{- if not (include "gossamer.isDefaultUser" .) }}
{{- $user := include "gossamer.word" (tpl (toString .accessKey) $) }}
add_new_user {{ $user }} {{ include "gossamer.secretKey" (list $ .) }}
give_policies user {{ $user }} {{ include "gossamer.word" (.policy | default "") }}
{{- end }}
{{- end }}
{{- range .Values.svcaccts }}
add_access_key {{ include "gossamer.word" (tpl (toString .user) $) }} {{ include "gossamer.word" (tpl (toString .accessKey) $) }} {{ include "gossamer.secretKey" (list $ .) }}
{{- with .policy }} {{ include "gossamer.policy" (list .statements "Allow") }}{{ end }}
{{- end }}
{{- range .Values.customCommands }}
mc {{ .command }}
{{- end }}
{{- end }}

{{/* For the values of Bitnami's chart. */}}
{{- define "gossamer.bitnamiCommands" }}
{{- range regexSplit "[,; ]+" (tpl (.Values.defaultBuckets | default "") .) -1 | compact }}
add_default_bucket {{ include "gossamer.word" . }}
{{- end }}
{{- with and .Values.provisioning.enabled .Values.provisioning }}
{{- range .buckets }}{{ include "gossamer.bitnamiBucket" (list $ .) }}{{ end }}
{{- range .policies }}
add_policy {{ include "gossamer.word" .name }} {{ include "gossamer.policy" (list .statements "Deny") }}
{{- end }}
{{- range .users }}
add_user {{ include "gossamer.word" .username }} {{ include "gossamer.password" .password | include "gossamer.word" }}
{{- include "gossamer.bitnamiRights" (list "user" .username .) }}
{{- end }}
{{- range .usersExistingSecrets }}
for file in /run/users/{{ include "gossamer.word" (tpl . $) }}/*; do add_user_from "$file"; done
{{- end }}
{{- range .groups }}
mc admin group add myminio {{ include "gossamer.word" .name }}{{ range .members }} {{ include "gossamer.word" . }}{{ end }}
{{- include "gossamer.bitnamiRights" (list "group" .name .) }}
{{- end }}
{{- range .extraCommands }}
{{ tpl . $ }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes a list of `user` or `group`, the name and the item. */}}
{{- define "gossamer.bitnamiRights" }}
{{- $name := include "gossamer.word" (index . 1) }}
{{- $item := last . }}
give_policies {{ first . }} {{ $name }} {{ include "gossamer.word" ($item.policies | default list | join ",") }} {{ $item.setPolicies | default false }}
mc admin {{ first . }} {{ if $item.disabled }}disable{{ else }}enable{{ end }} myminio {{ $name }}
{{- end }}

{{/* Takes a list of the root and an item of `provisioning.buckets`. */}}
{{- define "gossamer.bitnamiBucket" }}
{{- $item := last . }}
{{- $bucket := include "gossamer.word" (printf "myminio/%s" (tpl (toString $item.name) (first .))) }}
mc mb --ignore-existing {{ if $item.withLock }}--with-lock {{ end }}{{ $bucket }}
{{- $versioning := toString $item.versioning }}
{{- if has $versioning (list "true" "Versioned") }}
mc version enable {{ $bucket }}
{{- else if and (has $versioning (list "false" "Suspended")) (not $item.withLock) }}
mc version suspend {{ $bucket }}
{{- end }}
{{- with $item.quota }}
mc quota {{ if eq (toString .type) "clear" }}clear {{ $bucket }}{{ else }}set {{ $bucket }} --size {{ include "gossamer.word" .size }}{{ end }}
{{- end }}
{{- with $item.tags }}
{{- $pairs := list }}
{{- range $key, $value := . }}{{ $pairs = append $pairs (printf "%s=%v" $key $value) }}{{ end }}
mc tag set {{ $bucket }} {{ include "gossamer.word" (join "&" $pairs) }}
{{- end }}
{{- with $item.lifecycle }}
{{- $rules := list }}
{{- range . }}
  {{- $rule := dict "ID" .id "Status" (empty .disabled | ternary "Enabled" "Disabled") "Filter" (dict "Prefix" (.prefix | default "")) }}
  {{- with (.expiry).days }}{{ $_ := set $rule "Expiration" (dict "Days" (int .)) }}{{ end }}
  {{- with (.expiry).date }}{{ $_ := set $rule "Expiration" (dict "Date" .) }}{{ end }}
  {{- with (.expiry).nonconcurrentDays }}{{ $_ := set $rule "NoncurrentVersionExpiration" (dict "NoncurrentDays" (int .)) }}{{ end }}
  {{- $rules = append $rules $rule }}
{{- end }}
echo {{ include "gossamer.word" (dict "Rules" $rules | toJson) }} | mc ilm import {{ $bucket }}
{{- end }}
{{- end }}
