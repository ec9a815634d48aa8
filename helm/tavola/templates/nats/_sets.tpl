{{- /* The servers form sets of three, one per zone. Each set is a StatefulSet, so that removing one leaves every zone a server. */ -}}
{{- define "tavola.natsSets" -}}
{{- .Values.nats.serversPerZone | int }}
{{- end }}

{{- /* The name of a set's StatefulSet: (list . number) */ -}}
{{- define "tavola.natsSetName" -}}
{{ include "tavola.fullname" (index . 0) }}-nats{{ if gt (int (index . 1)) 1 }}-set{{ index . 1 }}{{ end }}
{{- end }}

{{- /* The hosts of the sets up to a number, as JSON: (list . number) */ -}}
{{- define "tavola.natsHosts" -}}
{{- $root := index . 0 -}}
{{- $domain := printf "%s-nats.%s.svc" (include "tavola.fullname" $root) $root.Release.Namespace -}}
{{- $hosts := list -}}
{{- range $index := until (int (index . 1)) }}
{{- range $i := until 3 }}
{{- $hosts = append $hosts (printf "%s-%d.%s" (include "tavola.natsSetName" (list $root (add1 $index))) $i $domain) }}
{{- end }}
{{- end -}}
{{- toJson $hosts }}
{{- end }}

{{- /*
Stopping members of JetStream can cost it its majority and the only copies of logs. A server that has been removed is no
longer ready. `helm template` and `helm rollback` cannot check this.
*/ -}}
{{- define "tavola.checkRemovedNatsSets" -}}
{{- $set := add1 (include "tavola.natsSets" .) -}}
{{- $pods := list -}}
{{- $exists := true -}}
{{- range until 16 }}
{{- if $exists }}
{{- $name := include "tavola.natsSetName" (list $ (add $set .)) }}
{{- $found := lookup "apps/v1" "StatefulSet" $.Release.Namespace $name }}
{{- $exists = not (empty $found) }}
{{- if ($found.status).readyReplicas }}
{{- range until 3 }}{{ $pods = append $pods (printf "%s-%d" $name .) }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- with $pods }}
{{- fail (printf "nats.serversPerZone: servers that are still in use would be stopped. Run `kubectl tavola remove-nats %s`, and wait until these pods are no longer ready." (join " " .)) }}
{{- end }}
{{- end }}

{{- /*
A server keeps the size from its first start until it has joined, so further empty servers could elect it. A ready
server has joined, because the startup probe needs a leader.
*/ -}}
{{- define "tavola.checkAddedNatsSets" -}}
{{- $unready := list -}}
{{- range until (int (include "tavola.natsSets" .)) }}
{{- $name := include "tavola.natsSetName" (list $ (add1 .)) }}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace $name }}
{{- if lt (int (.status).readyReplicas) 3 }}{{ $unready = append $unready $name }}{{ end }}
{{- else }}
{{- /* A StatefulSet that was deleted to change its volumes has left its configuration. */}}
{{- if and $unready (not (lookup "v1" "ConfigMap" $.Release.Namespace $name)) }}
{{- fail (printf "nats.serversPerZone: new servers could form a second cluster with those that have not joined yet. Wait until all pods of %s are ready." (join " and " $unready)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
