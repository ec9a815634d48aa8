{{- /*
The effective security settings, as JSON. A value of `auto` keeps the installation's recorded setting, or else follows
its profile. Every template begins with these settings, so the checks of an upgrade come before all other errors.
*/ -}}
{{- define "tavola.settings" -}}
{{- if not (hasKey . "tavolaSettings") }}{{ $_ := set . "tavolaSettings" (include "tavola.resolveSettings" .) }}{{ end -}}
{{- .tavolaSettings -}}
{{- end }}

{{- define "tavola.profiles" -}}
secure: { auth: required, https: required, tls: required, encryption: 'true', capacity: 'true', isolate: 'true' }
compatible: { auth: open, https: disabled, tls: disabled, encryption: 'false', capacity: 'false', isolate: 'false' }
{{- end }}

{{- /*
The profile that the objects of an installation prove, if any. It is secure if every Secret of that profile is there or
has a replacement in the values. It is compatible if no such Secret is there and the API servers already run open.
*/ -}}
{{- define "tavola.evidentProfile" -}}
{{- $name := include "tavola.fullname" . }}
{{- $values := .Values }}
{{- $encryption := $values.encryption }}
{{- $isIssued := $values.certManager.enabled }}
{{- $replacements := dict "admin" $values.auth.existingSecret "metrics" $values.auth.metricsSecret
  "tls" (or $values.tls.existingSecret $isIssued) "https" (or $values.https.existingSecret $isIssued)
  "encryption" (or $encryption.existingSecret $encryption.kms.key $encryption.vault.url) }}
{{- $hasAny := false }}
{{- $hasAll := true }}
{{- range $kind, $replacement := $replacements }}
{{- if lookup "v1" "Secret" $.Release.Namespace (printf "%s-%s" $name $kind) }}{{ $hasAny = true }}
{{- else if not $replacement }}{{ $hasAll = false }}{{ end }}
{{- end }}
{{- $running := include "tavola.runningVariables" . | fromJson }}
{{- if and (not $hasAny) $running (eq ($running.TAVOLA_AUTH | default "open") "open") }}compatible
{{- else if $hasAll }}secure
{{- end }}
{{- end }}

{{- /* The variables of the API servers that are in the cluster now, as JSON. */ -}}
{{- define "tavola.runningVariables" -}}
{{- $variables := dict }}
{{- $deployment := lookup "apps/v1" "Deployment" .Release.Namespace (print (include "tavola.fullname" .) "-server") }}
{{- range dig "spec" "template" "spec" "containers" list $deployment }}
{{- if eq .name "server" }}{{ range .env }}{{ $_ := set $variables .name (.value | default "from a reference") }}{{ end }}{{ end }}
{{- end }}
{{- toJson $variables }}
{{- end }}

{{- define "tavola.resolveSettings" -}}
{{- include "tavola.checkInstalledVersion" . }}
{{- include "tavola.checkDefaults" . }}
{{- $name := include "tavola.fullname" . }}
{{- $namespace := .Release.Namespace }}
{{- $profiles := include "tavola.profiles" . | fromYaml }}

{{- /* A cluster returns a list object even if it has no items. Without a cluster, the result is empty. */}}
{{- $claims := lookup "v1" "PersistentVolumeClaim" $namespace "" }}
{{- $online := not (empty $claims) }}
{{- $exists := not (empty (lookup "v1" "Service" $namespace $name)) }}
{{- range $claims.items }}
{{- if eq (dig "labels" "app.kubernetes.io/name" "" .metadata) "tavola" }}{{ $exists = true }}{{ end }}
{{- end }}

{{- $recorded := ((lookup "v1" "ConfigMap" $namespace (print $name "-profile")).data).profile }}
{{- $previous := (lookup "v1" "ConfigMap" $namespace (print $name "-settings")).data | default dict }}
{{- $profile := .Values.profile | default "auto" }}
{{- if and $recorded (not (has $profile (list "auto" $recorded))) }}
{{- fail (printf "profile: this installation has the profile %s, which cannot change. Change its settings one by one; see docs/operate/security.md" $recorded) }}
{{- end }}

{{- /* A missing record must not open an installation. */}}
{{- $isUnrecorded := and $exists (not $previous) }}
{{- $evident := "" }}
{{- if $isUnrecorded }}{{ $evident = eq (toString $recorded) "secure" | ternary "secure" (include "tavola.evidentProfile" .) }}{{ end }}
{{- if ne $profile "auto" }}
{{- else if not $online }}
{{- fail "profile: without cluster access, as in helm template and Argo CD, the chart cannot tell a new installation from an existing one. Set profile=secure, or profile=compatible for an installation without authentication, TLS and encryption. An existing installation has its profile in the ConfigMap whose name ends with -profile. See docs/operate/security.md" }}
{{- else if and $isUnrecorded (not $evident) }}
{{- fail (printf "profile: this namespace has the volumes or the Service of an installation, but not its ConfigMap %s-settings, and its Secrets do not show how it was protected. Restore that ConfigMap and the Secrets, or repeat the installation's values with profile=secure. Set profile=compatible only if it was installed without authentication, TLS and encryption" $name) }}
{{- else }}
{{- $profile = $recorded | default $evident | default (eq ($previous.auth | default "required") "required" | ternary "secure" "compatible") }}
{{- end }}

{{- $settings := merge (dict) $previous (get $profiles (eq $evident "secure" | ternary "secure" $profile)) }}
{{- $encryption := .Values.encryption }}
{{- /* The previous key file stays mounted beside a key service, because it unwraps the older data keys. */}}
{{- $keyServices := list (and $encryption.kms.key "kms") (and $encryption.vault.url "vault") | compact }}
{{- $keySecret := $encryption.existingSecret }}
{{- with $previous.encryptionSecret }}
{{- $isKept := empty $keyServices | ternary (ne . (print $name "-encryption")) (lookup "v1" "Secret" $namespace .) }}
{{- if $isKept }}{{ $keySecret = $keySecret | default . }}{{ end }}
{{- end }}
{{- if or $keySecret $keyServices }}{{ $_ := set $settings "encryption" "true" }}{{ end }}
{{- if eq (toString .Values.auth.mode) "required" }}{{ $_ := set $settings "isolate" "true" }}{{ end }}
{{- $given := dict "auth" .Values.auth.mode "https" .Values.https.mode "tls" .Values.tls.mode
  "encryption" $encryption.enabled "capacity" .Values.capacity.enforce "isolate" .Values.networkPolicy.isolate }}
{{- range $key, $value := $given }}
{{- if not (or (kindIs "invalid" $value) (eq (toString $value) "auto")) }}
{{- $_ := set $settings $key (toString $value) }}
{{- end }}
{{- end }}

{{- /* `secrets` has the name of each Secret in use. `generated` lists those that the chart must provide. */}}
{{- $existing := dict "tls" .Values.tls.existingSecret "https" .Values.https.existingSecret
  "admin" .Values.auth.existingSecret "metrics" .Values.auth.metricsSecret "encryption" $keySecret }}
{{- $needed := dict "tls" (or $existing.tls (ne $settings.tls "disabled")) "https" (ne $settings.https "disabled")
  "admin" (ne $settings.auth "open") "metrics" (eq $settings.auth "required")
  "encryption" (and (eq $settings.encryption "true") (or $existing.encryption (not $keyServices))) }}
{{- $secrets := dict }}
{{- $generated := list }}
{{- range $key, $isNeeded := $needed }}
{{- if $isNeeded }}
{{- $_ := set $secrets $key (get $existing $key | default (printf "%s-%s" $name $key)) }}
{{- $isIssued := and $.Values.certManager.enabled (has $key (list "tls" "https")) }}
{{- if not (or (get $existing $key) $isIssued) }}{{ $generated = append $generated $key }}{{ end }}
{{- end }}
{{- end }}

{{- /* Without a record or an open server, the values say how the installation was set up. */}}
{{- if eq $evident "compatible" }}
{{- $previous = $profiles.compatible }}
{{- else if $isUnrecorded }}
{{- $previous = deepCopy $settings }}
{{- if lookup "v1" "Secret" $namespace (print $name "-encryption") }}{{ $_ := set $previous "encryption" "true" }}{{ end }}
{{- end }}

{{- /* An upgrade never opens the NATS port for teams by itself. */}}
{{- $changes := .Values.changes }}
{{- $isNewAndSecure := and $online (or (not $previous) (eq $evident "secure")) (eq $profile "secure") (ne $settings.https "disabled") }}
{{- $teams := $previous.teams | default (and $isNewAndSecure (not (empty (include "tavola.publishes" .)))) }}
{{- $_ := set $settings "teams" (kindIs "bool" $changes.teams | ternary $changes.teams $teams | toString) }}

{{- $namespaces := prepend (.Values.storage.namespaces | default list) $namespace | uniq }}
{{- merge (dict "profile" $profile "online" $online "previous" $previous "secrets" $secrets "generated" $generated
  "namespaces" $namespaces "keyServices" $keyServices) $settings | toJson }}
{{- end }}

{{- /* The mode of mutual TLS: disabled, accept, prefer or required. */ -}}
{{- define "tavola.tlsMode" -}}
{{- (include "tavola.settings" . | fromJson).tls }}
{{- end }}

{{- /* Not empty if connections to the built-in etcd and NATS use TLS. */ -}}
{{- define "tavola.dialsTls" -}}
{{- if has (include "tavola.tlsMode" .) (list "prefer" "required") }}true{{ end }}
{{- end }}

{{- define "tavola.httpsPort" -}}
{{- .Values.server.service.httpsPort }}
{{- end }}

{{- /* Not empty if API servers have a plain port. With client certificates, probes and Prometheus need it. */ -}}
{{- define "tavola.hasPlainPort" -}}
{{- if or (ne (include "tavola.settings" . | fromJson).https "required") .Values.https.clientSecret }}true{{ end }}
{{- end }}

{{- /* The URL of the API inside the cluster. */ -}}
{{- define "tavola.endpoint" -}}
{{- $host := printf "%s.%s.svc" (include "tavola.fullname" .) .Release.Namespace }}
{{- if eq (include "tavola.settings" . | fromJson).https "disabled" -}}
http://{{ $host }}:{{ .Values.server.service.port }}
{{- else -}}
https://{{ $host }}:{{ include "tavola.httpsPort" . }}
{{- end }}
{{- end }}

{{- /* The names in both certificates, as YAML. localhost is for `kubectl port-forward` and etcdctl. */ -}}
{{- define "tavola.certificateNames" -}}
{{- $name := include "tavola.fullname" . }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $api := list (print $service ".svc") (print $service ".svc.cluster.local") $service $name "localhost" }}
https: {{ concat $api (.Values.https.extraNames | default list) | toJson }}
tls:
  {{- range list "etcd" "nats" }}
  - '*.{{ $name }}-{{ . }}.{{ $.Release.Namespace }}.svc'
  - {{ $name }}-{{ . }}.{{ $.Release.Namespace }}.svc
  {{- end }}
  - localhost
{{- end }}

{{- /* Not empty if storage pods work only in trusted namespaces, which have the Secrets and pass the network policies. */ -}}
{{- define "tavola.confinesStorage" -}}
{{- with include "tavola.settings" . | fromJson }}
{{- if or (eq .isolate "true") (eq .auth "required") (ne .tls "disabled") (eq .encryption "true") }}true{{ end }}
{{- end }}
{{- end }}
