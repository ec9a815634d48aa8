{{- $name := include "tavola.fullname" . }}
{{- $settings := include "tavola.settings" . | fromJson }}
# This is immutable and in an early wave, so that Argo CD stops before it applies a render with another profile.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tavola.metadata" (list . "security" (print $name "-profile")) | nindent 2 }}
  annotations: { helm.sh/resource-policy: keep, argocd.argoproj.io/sync-wave: '-1' }
immutable: true
data:
  profile: {{ $settings.profile }}
---
# The next upgrade or reinstall reads these settings.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tavola.metadata" (list . "security" (print $name "-settings")) | nindent 2 }}
  annotations: { helm.sh/resource-policy: keep }
data:
  {{- pick $settings "auth" "https" "tls" "encryption" "capacity" "isolate" | toYaml | nindent 2 }}
  {{- if include "tavola.servesTeams" . }}
  teams: 'true'
  {{- end }}
  {{- with $settings.secrets.tls }}
  tlsSecret: {{ quote . }}
  {{- end }}
  {{- if and (has "https" $settings.generated) (or (include "tavola.storedCa" (list . "https") | fromJson) (not (lookup "v1" "Secret" .Release.Namespace $settings.secrets.https))) }}
  httpsCaSecret: {{ $name }}-https-ca
  {{- end }}
  {{- with $settings.secrets.encryption }}
  encryptionSecret: {{ quote . }}
  {{- end }}
  {{- $provider := .Values.encryption.provider | default (first $settings.keyServices) | default "file" }}
  {{- if and (ne $provider "file") (eq $settings.encryption "true") }}
  keyService: {{ $provider }}
  {{- end }}
  kmsUsesBackupKey: {{ include "tavola.kmsUsesBackupKey" . | quote }}
  {{- if include "tavola.confinesStorage" . }}
  storageNamespaces: {{ join "," $settings.namespaces | quote }}
  {{- end }}
