{{- $settings := include "tavola.settings" . | fromJson }}
{{- $own := .Values.changes }}
{{- $teams := include "tavola.servesTeams" . }}
{{- $hasSecret := include "tavola.hasChangesSecret" . }}

{{- if and $teams (not (include "tavola.publishes" .)) }}
{{- fail "changes.publish: the NATS port for teams serves the published changes. Set changes.teams=false too, or keep publishing" }}
{{- end }}
{{- if and $teams (not $settings.secrets.https) (ne .Values.server.service.type "ClusterIP") }}
{{- fail (printf "changes.teams: a Service of the type %s would expose the NATS port and its passwords without TLS. Set https.mode=optional, or changes.teams=false" .Values.server.service.type) }}
{{- end }}
{{- if include "tavola.encryptsChanges" . }}
{{- if ne $settings.encryption "true" }}
{{- fail "changes.encrypt: changes are encrypted with the keys of their tables. Set encryption.enabled=true" }}
{{- end }}
{{- if not $teams }}
{{- fail "changes.encrypt: only the NATS port for teams can read encrypted changes. Set changes.teams=true, or changes.encrypt=auto" }}
{{- end }}
{{- end }}

{{- if and $hasSecret (not $own.urls) }}
{{- fail "changes.urls: changes.passwordSecret, changes.credentialsSecret and changes.caSecret are for a separate NATS. Set its URLs" }}
{{- end }}
{{- if and $own.passwordSecret $own.credentialsSecret }}
{{- fail "changes.credentialsSecret: NATS takes either a password or a credentials file. Remove this value or changes.passwordSecret" }}
{{- end }}
{{- if and (regexMatch "(^|,)tls:" (join "," $own.urls)) (not (or $hasSecret .Values.tls.existingSecret)) }}
{{- fail "changes.urls: tls:// needs changes.caSecret, changes.passwordSecret or changes.credentialsSecret, or a client certificate in tls.existingSecret" }}
{{- end }}
{{- /* An installation that may already have such a URL only gets a warning, unless it uses the port or a Secret. */}}
{{- if and (include "tavola.hasChangesLogin" .) (or $teams $hasSecret (and $settings.online (not $settings.previous))) }}
{{- fail "changes.urls: everybody who can list pods could read a password in a URL. Move it to changes.passwordSecret" }}
{{- end }}
