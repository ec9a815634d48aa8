{{- /*
The number of zones that etcd, NATS or storage waits for, if any: (list . "component"). The default is three only if the
installation cannot work with fewer, so an upgrade never strands a pod. That says nothing about pods that run on other
nodes than NATS.
*/ -}}
{{- define "tavola.minZones" -}}
{{- $root := index . 0 -}}
{{- $own := pick (include "tavola.pods" . | fromJson) "nodeSelector" "affinity" "tolerations" -}}
{{- $nats := pick (include "tavola.pods" (list $root "nats") | fromJson) "nodeSelector" "affinity" "tolerations" -}}
{{- if $root.Values.minZones -}}
{{ $root.Values.minZones }}
{{- else if and $root.Values.nats.enabled (ge (int $root.Values.nats.replicas) 3) (deepEqual $own $nats) -}}
3
{{- end -}}
{{- end }}

{{- /* The number of first pods of each storage pool that wait for different zones, if any. */ -}}
{{- define "tavola.storageZones" -}}
{{- $zones := include "tavola.minZones" (list . "storage") | int -}}
{{- if and .Values.nats.uniqueZones (gt $zones 1) }}{{ $zones }}{{ end -}}
{{- end }}

{{- /* Not empty if the operator has to copy zone labels from nodes to pods. */ -}}
{{- define "tavola.operatorLabelsZones" -}}
{{- $mode := .Values.zoneLabels -}}
{{- $isOld := semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version -}}
{{- if or (eq $mode "operator") (and (eq $mode "auto") $isOld) }}true{{ end -}}
{{- end }}

{{- /* Not empty if pods wait for that label: (list . "component"). The operator and the etcd it needs never wait. */ -}}
{{- define "tavola.waitsForZone" -}}
{{- if has (index . 1) (list "server" "nats") }}{{ include "tavola.operatorLabelsZones" (index . 0) }}{{ end -}}
{{- end }}

{{- /* The round trip between sites in milliseconds. It is empty on a local network. */ -}}
{{- define "tavola.roundTripMs" -}}
{{- with .Values.sites.roundTripMs }}{{ int . }}{{ end -}}
{{- end }}
