{{- /* The kinds of object stores in use, as a JSON list of s3, azure and gs. Without any, extraEnv may configure S3. */ -}}
{{- define "tavola.storeKinds" -}}
{{- $kinds := list -}}
{{- range list .Values.backups.store .Values.backups.buckets | compact }}{{ $kinds = append $kinds (splitList ":" . | first) }}{{ end -}}
{{- $kinds | uniq | default (list "s3") | toJson }}
{{- end }}

{{- /* The part of tavola.podSecurity that has the keys and the CA of object stores: (list . settings) */ -}}
{{- define "tavola.pod.stores" -}}
{{- $values := (first .).Values }}
{{- $secret := $values.backups.existingSecret }}
{{- $kinds := include "tavola.storeKinds" (first .) | fromJsonArray }}
{{- /* A key in extraEnv takes precedence over that of the Secret. */}}
{{- range $values.extraEnv }}{{ if eq .name "AWS_ACCESS_KEY_ID" }}{{ $kinds = without $kinds "s3" }}{{ end }}{{ end }}
{{- $names := list }}
{{- if $secret }}{{ range $kinds }}{{ $names = append $names (replace "gs" "gcs" .) }}{{ end }}{{ end }}
env:
  {{- range $names }}
  TAVOLA_{{ upper . }}_KEYS: /{{ . }}-keys
  {{- end }}
  TAVOLA_S3_CA: {{ if $values.backups.caSecret }}/s3-ca/ca.crt{{ end }}
volumes:
  {{- range $names }}
  {{ . }}-keys: { secret: { secretName: {{ quote $secret }} } }
  {{- end }}
  {{- with $values.backups.caSecret }}
  s3-ca: { secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] } }
  {{- end }}
{{- end }}

{{- /* The Secret whose entries become variables, if any. It may hold settings of the AWS SDK besides the key. */ -}}
{{- define "tavola.awsSecret" -}}
{{- if or (has "s3" (include "tavola.storeKinds" . | fromJsonArray)) .Values.encryption.kms.key }}
{{- .Values.backups.existingSecret }}
{{- end }}
{{- end }}

{{- /* Not empty if the KMS client would find the key of that Secret among its variables. */ -}}
{{- define "tavola.kmsMeetsBackupKey" -}}
{{- $meets := and .Values.encryption.kms.key .Values.backups.existingSecret -}}
{{- range .Values.extraEnv }}{{ if eq .name "AWS_ACCESS_KEY_ID" }}{{ $meets = false }}{{ end }}{{ end -}}
{{- if $meets }}true{{ end -}}
{{- end }}

{{- /*
Whether KMS may use that key: true or false. An existing installation may have no other way to its data.
So `auto` withholds it only if the cluster confirms that the installation is new, or has recorded false.
*/ -}}
{{- define "tavola.kmsUsesBackupKey" -}}
{{- $settings := include "tavola.settings" . | fromJson -}}
{{- $given := .Values.encryption.kms.useBackupKey -}}
{{- $mayRely := and (include "tavola.kmsMeetsBackupKey" .) (or $settings.previous (not $settings.online)) -}}
{{- if kindIs "bool" $given }}{{ $given }}{{ else }}{{ $settings.previous.kmsUsesBackupKey | default (not (empty $mayRely)) }}{{ end -}}
{{- end }}

{{- /* The variables that locate object stores. */ -}}
{{- define "tavola.storeEnv" -}}
{{- $names := dict "store" "BACKUP_STORE" "buckets" "BUCKETS" "s3Endpoint" "S3_ENDPOINT" "s3Region" "S3_REGION"
  "azureAccount" "AZURE_ACCOUNT" "azureEndpoint" "AZURE_ENDPOINT" "gcsEndpoint" "GCS_ENDPOINT" }}
{{- range $key, $name := $names }}
{{- with get $.Values.backups $key }}
- { name: TAVOLA_{{ $name }}, value: {{ quote . }} }
{{- end }}
{{- end }}
{{- if and (include "tavola.kmsMeetsBackupKey" .) (eq (include "tavola.kmsUsesBackupKey" .) "false") }}
# These hide the backup store's key in envFrom from KMS. The S3 client reads it from files.
- { name: AWS_ACCESS_KEY_ID, value: '' }
- { name: AWS_SECRET_ACCESS_KEY, value: '' }
- { name: AWS_SESSION_TOKEN, value: '' }
{{- end }}
{{- end }}

{{- /* The labels of the API servers, as JSON. AKS gives a pod the identity of its service account only with this one. */ -}}
{{- define "tavola.identityLabels" -}}
{{- $label := "azure.workload.identity/use" -}}
{{- $own := (include "tavola.pods" (list . "server") | fromJson).labels | default dict -}}
{{- $hasIdentity := hasKey (.Values.server.serviceAccount.annotations | default dict) "azure.workload.identity/client-id" -}}
{{- and $hasIdentity (not (hasKey $own $label)) | ternary (dict $label "true") dict | toJson }}
{{- end }}
