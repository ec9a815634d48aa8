{{- /* Refuses changes that would interrupt an installation. Most checks need cluster access. */ -}}
{{- $name := include "tavola.fullname" . }}
{{- $settings := include "tavola.settings" . | fromJson }}
{{- $previous := $settings.previous | default $settings }}

{{- if and (eq $previous.encryption "true") (ne $settings.encryption "true") }}
{{- fail "encryption.enabled: the data is encrypted and cannot be read without its key. Leave encryption enabled" }}
{{- end }}
{{- if and $previous.keyService (not (has $previous.keyService ($settings.keyServices | default list))) }}
{{- fail (printf "encryption.%s: the data cannot be read without this key service. Set its values again" $previous.keyService) }}
{{- end }}
{{- /* A replacement of the key's Secret, and each copy of it, must contain the key in use. */}}
{{- with $secret := $settings.secrets.encryption }}
{{- $current := lookup "v1" "Secret" $.Release.Namespace ($previous.encryptionSecret | default $secret) }}
{{- $key := dig "data" "key" "" $current | b64dec | regexFind `(?m)^[^#\s].*` | trim | regexFind `\S+$` }}
{{- range $settings.namespaces }}
{{- $keys := dig "data" "key" "" (lookup "v1" "Secret" . $secret) | b64dec }}
{{- $isMismatch := empty $key | ternary (has "encryption" $settings.generated) (not (contains $key $keys)) }}
{{- if and $keys $isMismatch }}
{{- fail (printf "encryption: the Secret %s/%s lacks the key of this installation. Add that key as a line" . $secret) }}
{{- end }}
{{- end }}
{{- end }}
{{- include "tavola.checkKeyCopy" . }}
{{- if and (eq $previous.auth "open") (eq $settings.auth "required") }}
{{- fail "auth.mode: clients without a key would be locked out. Upgrade with auth.mode=permissive first" }}
{{- end }}
{{- if and (eq $previous.https "disabled") (eq $settings.https "required") }}
{{- fail "https.mode: all clients still use plain HTTP. Upgrade with https.mode=optional first" }}
{{- end }}
{{- if and .Values.https.clientSecret (ne $settings.https "required") }}
{{- fail "https.clientSecret: client certificates need https.mode=required" }}
{{- end }}
{{- if .Values.globalTables.existingSecret }}
{{- if eq $settings.https "disabled" }}
{{- fail "globalTables.existingSecret: other regions call the API with TLS. Set https.mode to optional or required" }}
{{- end }}
{{- if .Values.https.clientSecret }}
{{- fail "globalTables.existingSecret: other regions present no client certificate. Remove https.clientSecret" }}
{{- end }}
{{- end }}

{{- /* Storage pods of Tables need the installation's Secrets and a place in its network policies. */}}
{{- if and (include "tavola.confinesStorage" .) $settings.previous .Values.operator.enabled }}
{{- /* Once storage is confined, objects in other namespaces cannot block an upgrade, whatever their labels. */}}
{{- $trusted := $previous.storageNamespaces | default "" | splitList "," | compact }}
{{- range $trusted | default .Values.operator.watchNamespaces | default (list "") }}
{{- range (lookup "apps/v1" "StatefulSet" . "").items }}
{{- $isPool := eq (dig "labels" "app.kubernetes.io/managed-by" "" .metadata) "tavola-operator" }}
{{- if and $isPool (not (has .metadata.namespace $settings.namespaces)) }}
{{- fail (printf "storage.namespaces: the storage pods %s/%s would be cut off. Move their Table with `storage: {central: true}`, or list the namespace if you trust it with all data" .metadata.namespace .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Pods can communicate only if their TLS modes are at most one step apart. */}}
{{- if ne $previous.tls $settings.tls }}
{{- $neighbors := dict "disabled" (list "accept") "accept" (list "disabled" "prefer")
  "prefer" (list "accept" "required") "required" (list "prefer") }}
{{- $compatible := append (get $neighbors $settings.tls) $settings.tls }}
{{- if not (has $previous.tls $compatible) }}
{{- fail (printf "tls.mode: the installation is at %s. Change one step per upgrade: disabled, accept, prefer, required" $previous.tls) }}
{{- end }}
{{- $isForward := and (ne $settings.tls "disabled") (eq $previous.tls (first $compatible)) }}
{{- range $settings.namespaces }}
{{- range (lookup "v1" "Pod" . "").items }}
{{- $labels := .metadata.labels | default dict }}
{{- if and (eq (get $labels "app.kubernetes.io/name") "tavola") (eq .spec.restartPolicy "Always")
  (has (get $labels "app.kubernetes.io/instance") (list "" $.Release.Name)) (has .status.phase (list "Pending" "Running")) }}
{{- $isReady := false }}
{{- range .status.conditions }}{{ if eq .type "Ready" }}{{ $isReady = eq .status "True" }}{{ end }}{{ end }}
{{- if or (not (has (dig "annotations" "tavola.dev/tls" "" .metadata) $compatible)) (and $isForward (not $isReady)) }}
{{- fail (printf "tls.mode: the pod %s is not ready with this chart and tls.mode=%s. Complete that upgrade first" .metadata.name $previous.tls) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if and .Values.etcd.enabled (has $settings.tls (list "disabled" "required")) }}
{{- $job := lookup "batch/v1" "Job" .Release.Namespace (print $name "-etcd-peers") }}
{{- $mode := dig "spec" "template" "metadata" "annotations" "tavola.dev/tls" "" $job }}
{{- if not (and ($job.status).succeeded (eq $mode $previous.tls)) }}
{{- fail (printf "tls.mode: the Job %s-etcd-peers has not switched the members of etcd. Repeat the upgrade with tls.mode=%s" $name $previous.tls) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* DNS names are plain text inside a certificate. */}}
{{- if and .Values.tls.existingSecret (ne $settings.tls "disabled") }}
{{- with dig "data" "tls.crt" "" (lookup "v1" "Secret" .Release.Namespace .Values.tls.existingSecret) }}
{{- $certificate := include "tavola.der" . }}
{{- range list "etcd" "nats" }}
{{- $domain := printf ".%s-%s.%s.svc" $name . $.Release.Namespace }}
{{- if and (index $.Values .).enabled (not (contains $domain $certificate)) }}
{{- fail (printf "tls.existingSecret: the certificate lacks the name *%s. Add it, or set tls.mode=disabled to run the built-in etcd and NATS without TLS" $domain) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
