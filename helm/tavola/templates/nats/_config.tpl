{{- /* TLS routes have their own port, which files/route-bridge.mjs serves until the server has switched. */ -}}
{{- define "tavola.natsRoutePort" -}}
{{- empty (include "tavola.dialsTls" .) | ternary 6222 6223 }}
{{- end }}

{{- define "tavola.natsStoreMb" -}}
{{- div (mul (include "tavola.mebibytes" .Values.nats.size) 85) 100 }}
{{- end }}

{{- /*
The configuration of a set: (list . number numberOfSets)

Every server has the routes of all sets. An empty server takes the size of the cluster from its number of routes
(bootstrapRaftNode in nats-server), and needs that many votes to lead (runAsCandidate). No server with data votes for an
empty one (processVoteRequest). So an empty server leads only if all are empty, whatever the order of their starts.

With sync_interval always, a write is acknowledged after a majority has synced it. 0.0.0.0 includes IPv6.
*/ -}}
{{- define "tavola.natsConfig" -}}
{{- $set := int (index . 1) -}}
{{- $sets := index . 2 -}}
{{- with index . 0 -}}
{{- $name := printf "%s-nats" (include "tavola.fullname" .) -}}
{{- $mode := include "tavola.tlsMode" . -}}
{{- $port := include "tavola.natsRoutePort" . -}}
{{- $tls := "tls { cert_file: /tls/tls.crt, key_file: /tls/tls.key, ca_file: /tls/ca.crt, verify: true, timeout: 5 }" -}}
server_name: $POD_NAME
{{- if eq $set 1 }}
server_tags: [$ZONE_TAG]
{{- else }}
server_tags: [$ZONE_TAG, "tavola:added", "tavola:set-{{ $set }}"]
# Only the system account may move the metadata leader and remove a server.
# This user can do nothing else, and other clients need no name.
accounts {
  $SYS { users: [{ user: tavola-remover, permissions: { publish: ["$JS.API.SERVER.REMOVE", "$JS.API.META.LEADER.STEPDOWN"], subscribe: "tavola-remover.>" } }] }
}
{{- end }}
listen: 0.0.0.0:4222
http: {{ if include "tavola.hidesNatsMonitor" . }}127.0.0.1{{ else }}0.0.0.0{{ end }}:8222
# An entry of one transaction is a bit over 4 MB.
max_payload: 16MB
ping_interval: "5s"
lame_duck_duration: "30s"
lame_duck_grace_period: "5s"
{{- if ne $mode "disabled" }}
pid_file: /run/nats/pid
{{ $tls }}
allow_non_tls: {{ ne $mode "required" }}
{{- end }}
jetstream {
  store_dir: /data
  sync_interval: always
  {{- if .Values.nats.uniqueZones }}
  unique_tag: "az:"
  {{- end }}
  max_memory_store: 256MB
  # JetStream stops at this limit, so storage nodes refuse writes before it is reached. MB means MiB here.
  max_file_store: {{ include "tavola.natsStoreMb" . }}MB
}
cluster {
  name: {{ $name }}
  listen: 0.0.0.0:{{ $port }}
  pool_size: 3
  {{- if include "tavola.roundTripMs" . }}
  # A server that hears nothing from the other sites must stop sending heartbeats, or they elect no new leaders.
  ping_interval: "1s"
  ping_max: 2
  {{- end }}
  {{- if include "tavola.dialsTls" . }}
  {{ $tls }}
  {{- end }}
  routes: [
    {{- range include "tavola.natsHosts" (list . $sets) | fromJsonArray }}
    nats://{{ . }}:{{ $port }}
    {{- end }}
  ]
}
{{- end }}
{{- end }}
