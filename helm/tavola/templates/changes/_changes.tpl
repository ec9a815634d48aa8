{{- /* Not empty if tables publish their changes. */ -}}
{{- define "tavola.publishes" -}}
{{- if .Values.changes.publish }}true{{ end }}
{{- end }}

{{- /* Not empty if the API servers have the NATS port for teams. */ -}}
{{- define "tavola.servesTeams" -}}
{{- if eq (include "tavola.settings" . | fromJson).teams "true" }}true{{ end }}
{{- end }}

{{- /* The URL of that port inside the cluster. Its host is the API's, so the API's certificate covers it. */ -}}
{{- define "tavola.teamsUrl" -}}
{{- $scheme := empty (include "tavola.settings" . | fromJson).secrets.https | ternary "nats" "tls" }}
{{- printf "%s://%s.%s.svc:4222" $scheme (include "tavola.fullname" .) .Release.Namespace }}
{{- end }}

{{- /* The name of the first value that lets somebody read changes from NATS without the port, if there is one. */ -}}
{{- define "tavola.directSubscribers" -}}
{{- $found := list
  (and .Values.changes.urls "changes.urls")
  (and (not .Values.nats.enabled) "nats.urls")
  (and .Values.networkPolicy.natsClients "networkPolicy.natsClients")
  (and (not .Values.networkPolicy.enabled) "networkPolicy.enabled")
  (and (ne (include "tavola.settings" . | fromJson).isolate "true") "networkPolicy.isolate")
  (and .Values.encryption.outputKeySecret "encryption.outputKeySecret") }}
{{- range .Values.extraEnv }}
{{- if has .name (list "TAVOLA_NATS" "TAVOLA_CHANGES_NATS" "TAVOLA_ENCRYPTION_OUTPUT_KEY_FILE") }}
{{- $found = append $found "extraEnv" }}
{{- end }}
{{- end }}
{{- compact $found | first | default "" }}
{{- end }}

{{- /* Not empty if changes are encrypted with their tables' keys, so that only the port can read them. */ -}}
{{- define "tavola.encryptsChanges" -}}
{{- $given := .Values.changes.encrypt }}
{{- if kindIs "bool" $given }}
{{- if $given }}true{{ end }}
{{- else if and (include "tavola.servesTeams" .) (eq (include "tavola.settings" . | fromJson).encryption "true") }}
{{- if not (include "tavola.directSubscribers" .) }}true{{ end }}
{{- end }}
{{- end }}

{{- /* Not empty if a Secret has a login or a CA for the NATS in changes.urls. */ -}}
{{- define "tavola.hasChangesSecret" -}}
{{- with .Values.changes }}{{ if or .passwordSecret .credentialsSecret .caSecret }}true{{ end }}{{ end }}
{{- end }}

{{- /* Not empty if a URL in changes.urls contains a password or a token. */ -}}
{{- define "tavola.hasChangesLogin" -}}
{{- if contains "@" (join "," .Values.changes.urls) }}true{{ end }}
{{- end }}

{{- /* The part of tavola.podSecurity that has the Secrets for the NATS in changes.urls: (list . settings) */ -}}
{{- define "tavola.pod.changes" -}}
{{- $own := (first .).Values.changes }}
env:
  TAVOLA_CHANGES_NATS_PASSWORD_FILE: {{ if $own.passwordSecret }}/changes-password/password{{ end }}
  TAVOLA_CHANGES_NATS_CREDENTIALS: {{ if $own.credentialsSecret }}/changes-credentials/user.creds{{ end }}
  TAVOLA_CHANGES_NATS_CA: {{ if $own.caSecret }}/changes-ca/ca.crt{{ end }}
volumes:
  {{- /* With `items`, a pod's events name a missing entry, and the CA's private key is never mounted. */}}
  {{- range $kind, $key := dict "password" "password" "credentials" "user.creds" "ca" "ca.crt" }}
  {{- with get $own (print $kind "Secret") }}
  changes-{{ $kind }}: { secret: { secretName: {{ quote . }}, items: [{ key: {{ $key }}, path: {{ $key }} }] } }
  {{- end }}
  {{- end }}
{{- end }}

{{- /* Not empty if a component connects to the NATS of the changes: (list . "component") */ -}}
{{- define "tavola.usesChanges" -}}
{{- with get (dict "storage" "tavola.publishes" "server" "tavola.servesTeams") (index . 1) }}{{ include . (first $) }}{{ end }}
{{- end }}

{{- /*
The variables for changes, as JSON: (list . "storage" or "server"). A shared NATS keeps two thirds of its space for logs.
*/ -}}
{{- define "tavola.changesEnv" -}}
{{- $root := first . }}
{{- $own := $root.Values.changes }}
{{- $connects := include "tavola.usesChanges" . }}
{{- $settings := dict "RETENTION_HOURS" $own.retentionHours }}
{{- if $connects }}{{ $_ := set $settings "NATS" (join "," $own.urls) }}{{ end }}
{{- if not (include "tavola.publishes" $root) }}{{ $_ := set $settings "NATS" "none" }}{{ end }}
{{- if eq (last .) "server" }}
{{- if $connects }}{{ $_ := set $settings "PORT" 4222 }}{{ end }}
{{- /* Server-side apply refuses a variable that appears twice. */}}
{{- range $root.Values.extraEnv }}
{{- if hasPrefix "TAVOLA_CHANGES_" .name }}{{ $_ := unset $settings (trimPrefix "TAVOLA_CHANGES_" .name) }}{{ end }}
{{- end }}
{{- else }}
{{- if include "tavola.encryptsChanges" $root }}{{ $_ := set $settings "ENCRYPT" "yes" }}{{ end }}
{{- if $own.size }}
{{- $_ := set $settings "RETENTION_MB" (include "tavola.mebibytes" $own.size) }}
{{- else if and $root.Values.nats.enabled (empty $own.urls) }}
{{- $_ := set $settings "RETENTION_MB" (div (include "tavola.mebibytes" $root.Values.nats.size) 3 | toString) }}
{{- end }}
{{- end }}
{{- $env := list }}
{{- range $name, $value := $settings }}
{{- with $value }}{{ $env = append $env (dict "name" (print "TAVOLA_CHANGES_" $name) "value" (toString .)) }}{{ end }}
{{- end }}
{{- if and $connects $own.passwordSecret }}
{{- $source := dict "secretKeyRef" (dict "name" $own.passwordSecret "key" "username") }}
{{- $env = append $env (dict "name" "TAVOLA_CHANGES_NATS_USER" "valueFrom" $source) }}
{{- end }}
{{- toJson $env }}
{{- end }}
