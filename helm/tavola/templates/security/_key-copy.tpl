{{- /* The file for the copy of the encryption key. It is outside the checkout, and differs between installations. */ -}}
{{- define "tavola.keyFile" -}}
~/{{ .Release.Namespace }}-{{ include "tavola.fullname" . }}.key
{{- end }}

{{- /* The command that copies the key. Only its user can read the file, and it replaces no earlier key. */ -}}
{{- define "tavola.copyKey" -}}
{{- $secret := (include "tavola.settings" . | fromJson).secrets.encryption -}}
(umask 077; set -C; kubectl -n {{ .Release.Namespace }} get secret {{ $secret }} -o jsonpath='{.data.key}' | base64 -d > {{ include "tavola.keyFile" . }})
{{- end }}

{{- /*
Refuses to begin encrypted backups while their key may exist only in this namespace. API servers that already write such
backups keep upgrading.
*/ -}}
{{- define "tavola.checkKeyCopy" -}}
{{- $settings := include "tavola.settings" . | fromJson }}
{{- $values := .Values.encryption }}
{{- $name := $settings.secrets.encryption }}
{{- $hasStore := .Values.backups.store }}
{{- range .Values.extraEnv }}{{ if eq .name "TAVOLA_BACKUP_STORE" }}{{ $hasStore = true }}{{ end }}{{ end }}
{{- $running := include "tavola.runningVariables" . | fromJson }}
{{- $provider := $values.provider | default (first $settings.keyServices) | default "file" }}
{{- if and $hasStore $name $settings.online (eq $provider "file") (not (and $running.TAVOLA_BACKUP_STORE $running.TAVOLA_ENCRYPTION_KEY_FILE)) }}
{{- $secret := lookup "v1" "Secret" .Release.Namespace $name }}
{{- $file := include "tavola.keyFile" . }}
{{- $risk := "backups.store: the backups would be unreadable for good after the loss of this namespace, because" }}
{{- if and (not $secret) (has "encryption" $settings.generated) (ne (toString $settings.previous.encryption) "true") }}
{{- fail (printf `%s only a generated Secret would have their key. Create your own key, and keep the file outside the cluster:
  (umask 077; set -C; openssl rand -base64 32 > %s)
  kubectl get namespace %s || kubectl create namespace %[3]s
  kubectl -n %[3]s create secret generic %s-key --from-file=key=$HOME%s
Then add this option, or use encryption.vault or encryption.kms instead:
  --set encryption.existingSecret=%[4]s-key` $risk $file .Release.Namespace (include "tavola.fullname" .) (trimPrefix "~" $file)) }}
{{- end }}
{{- if eq (dig "metadata" "labels" "app.kubernetes.io/component" "" $secret) "security" }}
{{- if ne (toString $values.keyFingerprint) (dig "data" "key" "" $secret | b64dec | sha256sum) }}
{{- $cause := empty $values.keyFingerprint | ternary "only the generated Secret %s is known to have their key" "encryption.keyFingerprint does not match the key in the Secret %s" }}
{{- fail (printf `%s %s. Copy the key, and keep the file outside the cluster:
  %s
Then add this option, which proves the copy:
  --set encryption.keyFingerprint=$(openssl dgst -sha256 -r %s | cut -c1-64)` $risk (printf $cause $name) (include "tavola.copyKey" .) $file) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
