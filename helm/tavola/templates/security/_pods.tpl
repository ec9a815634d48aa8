{{- /*
What the security settings add to a component's pods, as JSON with `env`, `volumes` and `volumeMounts`:
(list . "component"). Each volume is mounted at /<name> without subPath, so that running pods see renewed Secrets.
*/ -}}
{{- define "tavola.podSecurity" -}}
{{- $root := index . 0 }}
{{- $parts := dict "server" (list "access" "https" "apiClient" "metrics" "encryption" "peers" "stores") "test" (list "apiClient")
  "operator" (list "tenants" "apiClient" "metrics" "encryption") "storage" (list "rpc" "metrics" "encryption") }}
{{- $all := dict "env" dict "volumes" dict }}
{{- $own := get $parts (index . 1) }}
{{- if include "tavola.usesChanges" . }}{{ $own = append $own "changes" }}{{ end }}
{{- range $own }}
{{- $part := include (print "tavola.pod." .) (list $root (include "tavola.settings" $root | fromJson)) | fromYaml }}
{{- with $part.Error }}{{ fail . }}{{ end }}
{{- range $key, $entries := $part }}{{ $_ := merge (get $all $key) ($entries | default dict) }}{{ end }}
{{- end }}
{{- $env := list }}
{{- range $name, $value := $all.env }}
{{- with $value }}{{ $env = append $env (dict "name" $name "value" (toString .)) }}{{ end }}
{{- end }}
{{- $volumes := list }}
{{- $mounts := list }}
{{- range $name, $source := $all.volumes }}
{{- $volumes = append $volumes (set $source "name" $name) }}
{{- $mounts = append $mounts (dict "name" $name "mountPath" (print "/" $name) "readOnly" true) }}
{{- end }}
{{- dict "env" $env "volumes" $volumes "volumeMounts" $mounts | toJson }}
{{- end }}

{{- /* The items of one of those lists: (list . "component" "list") */ -}}
{{- define "tavola.security" -}}
{{- with get (include "tavola.podSecurity" . | fromJson) (index . 2) }}{{ toYaml . }}{{ end }}
{{- end }}

{{- /* The parts below take (list . settings). Variables with empty values are omitted. */ -}}

{{- define "tavola.pod.access" -}}
{{- $values := (first .).Values }}
{{- $settings := last . }}
{{- $owners := list }}
{{- range $bucket, $account := $values.auth.bucketOwners }}
{{- $owners = append $owners (printf "%s=%s" $bucket $account) }}
{{- end }}
env:
  TAVOLA_AUTH: {{ $settings.auth }}
  TAVOLA_TRUSTED_PROXIES: {{ join "," $values.auth.trustedProxies | quote }}
  TAVOLA_BUCKET_OWNERS: {{ join "," $owners | quote }}
  {{- with $values.auth.auditEvents }}
  TAVOLA_AUDIT_LOG: '-'
  TAVOLA_AUDIT_EVENTS: {{ . }}
  {{- end }}
{{- with $settings.secrets.admin }}
  TAVOLA_CREDENTIALS: /admin/credentials.yaml
  TAVOLA_OIDC_URL: https://kubernetes.default.svc
  TAVOLA_OIDC_CA: /kubernetes/ca.crt
  TAVOLA_OIDC_TOKEN_FILE: /kubernetes/token
volumes:
  admin: { secret: { secretName: {{ quote . }} } }
  kubernetes:
    projected:
      sources: [{ serviceAccountToken: { path: token } }, { configMap: { name: kube-root-ca.crt } }]
{{- end }}
{{- end }}

{{- define "tavola.pod.tenants" -}}
{{- $values := (first .).Values }}
{{- $settings := last . }}
env:
  TAVOLA_AUTH: {{ $settings.auth }}
  TAVOLA_SHARED_NAMESPACES: {{ join "," $values.auth.sharedNamespaces | quote }}
  TAVOLA_SECRET_NAMESPACES: {{ join "," $values.operator.secretNamespaces | default "-" | quote }}
  {{- if include "tavola.confinesStorage" (first .) }}
  TAVOLA_POOL_NAMESPACES: {{ join "," $settings.namespaces | quote }}
  {{- end }}
{{- end }}

{{- define "tavola.pod.https" -}}
{{- $root := first . }}
{{- with (last .).secrets.https }}
env:
  TAVOLA_HTTPS_CERT: /https/tls.crt
  TAVOLA_HTTPS_KEY: /https/tls.key
  TAVOLA_HTTPS_PORT: {{ if include "tavola.hasPlainPort" $root }}8443{{ end }}
  TAVOLA_HTTPS_CLIENT_CA: {{ if $root.Values.https.clientSecret }}/api-client/ca.crt{{ end }}
volumes:
  https: { secret: { secretName: {{ quote . }} } }
{{- end }}
{{- end }}

{{- define "tavola.pod.apiClient" -}}
{{- $client := ((first .).Values.https).clientSecret }}
env:
  TAVOLA_API: {{ include "tavola.endpoint" (first .) }}
{{- with (last .).secrets.https }}
  TAVOLA_API_CA: /api-ca/ca.crt
  {{- if $client }}
  TAVOLA_API_CERT: /api-client/tls.crt
  TAVOLA_API_KEY: /api-client/tls.key
  {{- end }}
volumes:
  api-ca: { secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] } }
  {{- with $client }}
  api-client: { secret: { secretName: {{ quote . }} } }
  {{- end }}
{{- end }}
{{- end }}

{{- define "tavola.pod.metrics" -}}
{{- with (last .).secrets.metrics }}
env: { TAVOLA_METRICS_TOKEN_FILE: /metrics/token }
volumes: { metrics: { secret: { secretName: {{ quote . }} } } }
{{- end }}
{{- end }}

{{- define "tavola.pod.peers" -}}
{{- with ((first .).Values.globalTables).existingSecret }}
env: { TAVOLA_PEERS: /peers/peers.yaml }
volumes: { peers: { secret: { secretName: {{ quote . }} } } }
{{- end }}
{{- end }}

{{- define "tavola.pod.rpc" -}}
{{- if eq (last .).tls "accept" }}
env: { TAVOLA_RPC_TRANSPORT: plain }
{{- end }}
{{- end }}

{{- define "tavola.pod.encryption" -}}
{{- $settings := last . }}
{{- $values := (first .).Values.encryption }}
{{- $vault := $values.vault }}
{{- if eq $settings.encryption "true" }}
env:
  TAVOLA_ENCRYPTION_KEY_FILE: {{ if $settings.secrets.encryption }}/encryption/key{{ end }}
  TAVOLA_ENCRYPTION_OUTPUT_KEY_FILE: {{ if $values.outputKeySecret }}/output-key/key{{ end }}
  TAVOLA_ENCRYPTION_PROVIDER: {{ quote $values.provider }}
  TAVOLA_ENCRYPTION_KMS_KEY: {{ quote $values.kms.key }}
  TAVOLA_ENCRYPTION_KMS_ENDPOINT: {{ quote $values.kms.endpoint }}
  TAVOLA_ENCRYPTION_KMS_REGION: {{ quote $values.kms.region }}
  {{- if $vault.url }}
  TAVOLA_ENCRYPTION_VAULT_URL: {{ quote $vault.url }}
  TAVOLA_ENCRYPTION_VAULT_KEY: {{ quote $vault.key }}
  TAVOLA_ENCRYPTION_VAULT_ROLE: {{ quote $vault.role }}
  TAVOLA_ENCRYPTION_VAULT_AUTH_PATH: {{ quote $vault.authPath }}
  TAVOLA_ENCRYPTION_VAULT_NAMESPACE: {{ quote $vault.namespace }}
  TAVOLA_ENCRYPTION_VAULT_TOKEN_FILE: /vault/token
  NODE_EXTRA_CA_CERTS: {{ if $vault.caSecret }}/vault-ca/ca.crt{{ end }}
  {{- end }}
volumes:
  {{- $secrets := dict "encryption" $settings.secrets.encryption "output-key" $values.outputKeySecret
    "vault" $vault.tokenSecret "vault-ca" $vault.caSecret }}
  {{- range $volume, $secret := $secrets }}
  {{- with $secret }}
  {{ $volume }}: { secret: { secretName: {{ quote . }} } }
  {{- end }}
  {{- end }}
  {{- if and $vault.url (not $vault.tokenSecret) }}
  {{- $_ := required "encryption.vault: set role or tokenSecret" $vault.role }}
  vault: { projected: { sources: [{ serviceAccountToken: { path: token } }] } }
  {{- end }}
{{- end }}
{{- end }}

{{- /*
The variables with which the operator reaches the key of the API servers. A key service may need their credentials and
their proxy. Without one, the operator calls only the cluster.
*/ -}}
{{- define "tavola.operatorKeyEnv" -}}
{{- $hasService := not (empty (include "tavola.settings" . | fromJson).keyServices) }}
{{- range .Values.extraEnv }}
{{- if has .name (list "TAVOLA_ENCRYPTION_KMS_KEY" "TAVOLA_ENCRYPTION_VAULT_URL") }}{{ $hasService = true }}{{ end }}
{{- end }}
{{- if not $hasService }}
{{ include "tavola.noProxy" . }}
{{- end }}
{{- range .Values.extraEnv }}
{{- if or (hasPrefix "TAVOLA_ENCRYPTION_" .name) (and $hasService (not (regexMatch "^(TAVOLA|OTEL)_" .name))) }}
- {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}
