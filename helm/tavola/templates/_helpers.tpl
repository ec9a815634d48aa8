{{- define "tavola.fullname" -}}
{{- $name := default .Chart.Name .Values.nameOverride -}}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) -}}
{{- default $full .Values.fullnameOverride | trunc 40 | trimSuffix "-" -}}
{{- end }}

{{- /* Selector labels: (list . "component") */ -}}
{{- define "tavola.selector" -}}
{{- $root := index . 0 -}}
app.kubernetes.io/name: tavola
app.kubernetes.io/instance: {{ $root.Release.Name }}
app.kubernetes.io/component: {{ index . 1 }}
{{- end }}

{{- define "tavola.labels" -}}
{{- $root := index . 0 -}}
{{ include "tavola.selector" . }}
app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ $root.Release.Service }}
helm.sh/chart: {{ $root.Chart.Name }}-{{ $root.Chart.Version }}
{{- end }}

{{- /* The name, namespace and labels of an object: (list . "component" "name") */ -}}
{{- define "tavola.metadata" -}}
{{- $root := index . 0 -}}
name: {{ index . 2 }}
namespace: {{ $root.Release.Namespace }}
labels:
  {{- include "tavola.labels" . | nindent 2 }}
{{- end }}

{{- define "tavola.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- /* A component's `pods` merged with the top-level `pods`, as JSON: (list . "component") */ -}}
{{- define "tavola.pods" -}}
{{- $root := index . 0 -}}
{{- $values := index $root.Values (index . 1) | default dict -}}
{{- $own := $values.pods | default dict | deepCopy -}}
{{- range $name, $value := $root.Values.pods }}
{{- if not (hasKey $own $name) }}{{ $_ := set $own $name $value }}{{ end }}
{{- end }}
{{- toJson $own }}
{{- end }}

{{- /* The metadata of a pod template: (list . "component" extraAnnotations [extraLabels]) */ -}}
{{- define "tavola.podMetadata" -}}
{{- $pods := include "tavola.pods" . | fromJson -}}
{{- $annotations := merge (dict "tavola.dev/tls" (include "tavola.tlsMode" (index . 0))) (index . 2) ($pods.annotations | default dict) -}}
{{- /* The Cluster Autoscaler keeps the node of a pod with an emptyDir, unless this annotation lists the volume. */ -}}
{{- with get (dict "server" "data,tmp" "operator" "data,tmp" "storage" "tmp" "nats" "run") (index . 1) -}}
{{- $key := "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" -}}
{{- $_ := set $annotations $key (list . (get $annotations $key) | compact | join ",") -}}
{{- end -}}
labels:
  {{- include "tavola.selector" . | nindent 2 }}
  {{- if include "tavola.waitsForZone" . }}
  tavola.dev/needs-zone: 'true'
  {{- end }}
  {{- range slice . 3 | compact }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- with $pods.labels }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with $annotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "tavola.pullSecrets" -}}
{{- $secrets := list -}}
{{- range .Values.image.pullSecrets }}{{ $secrets = append $secrets (dict "name" .) }}{{ end -}}
{{- toJson $secrets }}
{{- end }}

{{- /* The fields that all pod specs share: (list . "component" uid) */ -}}
{{- define "tavola.podSpec" -}}
{{- $root := index . 0 -}}
{{- $uid := index . 2 -}}
{{- $pods := include "tavola.pods" . | fromJson -}}
enableServiceLinks: false
{{- if include "tavola.waitsForZone" . }}
initContainers:
  - name: wait-for-zone
    image: {{ include "tavola.image" $root }}
    imagePullPolicy: {{ $root.Values.image.pullPolicy }}
    command: [sh, -c, 'until grep -q ^topology.kubernetes.io/zone= /pod/labels; do sleep 1; done']
    resources: {{ include "tavola.resources" (index $root.Values (index . 1)).resources }}
    {{- include "tavola.containerSecurity" . | nindent 4 }}
    volumeMounts:
      - { name: labels, mountPath: /pod }
{{- end }}
securityContext:
  runAsNonRoot: true
  {{- if not $root.Values.omitUserIds }}
  runAsUser: {{ $uid }}
  runAsGroup: {{ $uid }}
  fsGroup: {{ $uid }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- if $root.Values.image.pullSecrets }}
imagePullSecrets: {{ include "tavola.pullSecrets" $root }}
{{- end }}
{{- range $name := list "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
{{- with index $pods $name }}
{{ $name }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Converts a quantity to MiB. */ -}}
{{- define "tavola.mebibytes" -}}
{{- mul (regexFind "^[0-9]+" .) (get (dict "Mi" 1 "Gi" 1024 "Ti" 1048576) (regexFind "..$" .)) }}
{{- end }}

{{- /* Returns `resources` as JSON. The memory request is at most the limit, so that values can lower the limit alone. */ -}}
{{- define "tavola.resources" -}}
{{- $resources := deepCopy (. | default dict) -}}
{{- $request := ($resources.requests).memory -}}
{{- $limit := ($resources.limits).memory -}}
{{- if and $request $limit -}}
{{- if gt (include "tavola.mebibytes" $request | int) (include "tavola.mebibytes" $limit | int) -}}
{{- $_ := set $resources.requests "memory" $limit -}}
{{- end -}}
{{- end -}}
{{- toJson $resources }}
{{- end }}

{{- /*
The variables that fit a Go program's heap and threads to the container's limits. A fifth of the memory remains for stacks
and file buffers. The argument is the container's `resources`.
*/ -}}
{{- define "tavola.goLimits" -}}
{{- with ((.).limits).memory }}
- { name: GOMEMLIMIT, value: {{ div (mul (include "tavola.mebibytes" .) 4) 5 }}MiB }
{{- end }}
{{- if ((.).limits).cpu }}
- { name: GOMAXPROCS, valueFrom: { resourceFieldRef: { resource: limits.cpu, divisor: "1" } } }
{{- end }}
{{- end }}

{{- /* The variables that values add to all storage pods, as JSON. */ -}}
{{- define "tavola.storageEnv" -}}
{{- $env := concat (include "tavola.changesEnv" (list . "storage") | fromJsonArray) (include "tavola.podSecurity" (list . "storage") | fromJson).env -}}
{{- if .Values.nats.enabled }}
{{- $env = append $env (dict "name" "TAVOLA_NATS_STORE_MB" "value" (include "tavola.natsStoreMb" .)) }}
{{- $monitors := list }}
{{- range include "tavola.natsHosts" (list . (include "tavola.natsSets" .)) | fromJsonArray }}
{{- $monitors = append $monitors (printf (empty (include "tavola.dialsTls" $) | ternary "http://%s:8222" "https://%s:8223") .) }}
{{- end }}
{{- $env = append $env (dict "name" "TAVOLA_NATS_MONITORS" "value" (join "," $monitors)) }}
{{- end -}}
{{- with .Values.storage.processes }}
{{- $env = append $env (dict "name" "TAVOLA_PROCESSES" "value" (toString .)) }}
{{- end -}}
{{- concat $env (.Values.extraEnv | default list) | default list | toJson }}
{{- end }}

{{- /* The operator's --storage-pods as JSON, escaped against variable expansion by Kubernetes. */ -}}
{{- define "tavola.storagePods" -}}
{{- $settings := dict "resources" (include "tavola.resources" .Values.storage.resources | fromJson) "env" (include "tavola.storageEnv" . | fromJsonArray) -}}
{{- with include "tavola.roundTripMs" . }}
{{- $_ := set $settings "env" (prepend $settings.env (dict "name" "TAVOLA_ROUND_TRIP_MS" "value" .)) }}
{{- end -}}
{{- $security := include "tavola.podSecurity" (list . "storage") | fromJson -}}
{{- if $security.volumes }}{{ $_ := merge $settings (omit $security "env") }}{{ end -}}
{{- with include "tavola.settings" . | fromJson }}
{{- if eq .isolate "true" }}{{ $_ := set $settings "peerNamespaces" .namespaces }}{{ end }}
{{- end -}}
{{- with .Values.storage.serviceAccountName }}{{ $_ := set $settings "serviceAccountName" . }}{{ end -}}
{{- if .Values.omitUserIds }}{{ $_ := set $settings "omitUserIds" true }}{{ end -}}
{{- if include "tavola.operatorLabelsZones" . }}{{ $_ := set $settings "waitForZone" true }}{{ end -}}
{{- if .Values.image.pullSecrets }}{{ $_ := set $settings "imagePullSecrets" (include "tavola.pullSecrets" . | fromJsonArray) }}{{ end -}}
{{- range $name, $value := include "tavola.pods" (list . "storage") | fromJson }}
{{- with $value }}{{ $_ := set $settings $name . }}{{ end }}
{{- end -}}
{{- $_ := merge $settings (dict "annotations" (dict "tavola.dev/tls" (include "tavola.tlsMode" .))) -}}
{{- with include "tavola.storageZones" . }}{{ $_ := set $settings.annotations "tavola.dev/min-zones" . }}{{ end -}}
{{- with .Values.storageClassName }}{{ $_ := set $settings "storageClassName" . }}{{ end -}}
{{- toJson $settings | replace "$(" "$$(" }}
{{- end }}

{{- define "tavola.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- /* Spreads pods over zones and nodes: (list . "component" whenUnsatisfiable [expression]). Only the pods that match the
expression are counted together. */ -}}
{{- define "tavola.spread" -}}
{{- /* A rollout must not count the pods that it replaces, or a zone can end up without a server. */ -}}
{{- $isDeployment := has (index . 1) (list "server" "operator") -}}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: {{ index . 2 }}
    {{- if eq (index . 2) "DoNotSchedule" }}
    {{- with include "tavola.minZones" . }}
    minDomains: {{ . }}
    {{- end }}
    {{- end }}
    nodeTaintsPolicy: Honor
    {{- if $isDeployment }}
    matchLabelKeys: [pod-template-hash]
    {{- end }}
    labelSelector:
      matchLabels:
        {{- include "tavola.selector" . | nindent 8 }}
      {{- with slice . 3 | compact }}
      matchExpressions: {{ toJson . }}
      {{- end }}
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        {{- include "tavola.selector" . | nindent 8 }}
      {{- with slice . 3 | compact }}
      matchExpressions: {{ toJson . }}
      {{- end }}
    {{- if $isDeployment }}
    matchLabelKeys: [pod-template-hash]
    {{- end }}
{{- end }}

{{- /* A PodDisruptionBudget: (list . "component" "name" [expression]) */ -}}
{{- define "tavola.budget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "tavola.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "tavola.selector" . | nindent 6 }}
    {{- with slice . 3 | compact }}
    matchExpressions: {{ toJson . }}
    {{- end }}
{{- end }}

{{- /* With fewer than three zones, strict spreading would keep pods from their volumes once a zone is added. */ -}}
{{- define "tavola.threeZones" -}}
{{- ternary "DoNotSchedule" "ScheduleAnyway" .Values.nats.uniqueZones }}
{{- end }}

{{- define "tavola.etcdUrls" -}}
{{- $name := printf "%s-etcd" (include "tavola.fullname" .) -}}
{{- $urls := .Values.etcd.endpoints -}}
{{- if .Values.etcd.enabled -}}
{{- $urls = list -}}
{{- $scheme := empty (include "tavola.dialsTls" .) | ternary "http" "https" -}}
{{- range $i := until 3 }}{{ $urls = append $urls (printf "%s://%s-%d.%s.%s.svc:2379" $scheme $name $i $name $.Release.Namespace) }}{{ end -}}
{{- end -}}
{{- join "," $urls -}}
{{- end }}

{{- /* The peer URL of an etcd member: (list . "pod") */ -}}
{{- define "tavola.etcdPeerUrl" -}}
{{- $root := index . 0 -}}
{{- $host := printf "%s.%s-etcd.%s.svc" (index . 1) (include "tavola.fullname" $root) $root.Release.Namespace -}}
{{- printf (empty (include "tavola.dialsTls" $root) | ternary "http://%s:2380" "https://%s:2382") $host -}}
{{- end }}

{{- define "tavola.natsUrls" -}}
{{- $urls := .Values.nats.urls -}}
{{- if .Values.nats.enabled -}}
{{- $urls = list -}}
{{- $scheme := empty (include "tavola.dialsTls" .) | ternary "nats" "tls" -}}
{{- range include "tavola.natsHosts" (list . (include "tavola.natsSets" .)) | fromJsonArray }}{{ $urls = append $urls (printf "%s://%s:4222" $scheme .) }}{{ end -}}
{{- end -}}
{{- join "," $urls -}}
{{- end }}

{{- /* The environment of all Tavola processes. */ -}}
{{- define "tavola.environment" -}}
- name: TAVOLA_ZONE
  valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
- { name: TAVOLA_HOST, value: '::' }
- { name: TAVOLA_ETCD, value: {{ include "tavola.etcdUrls" . | quote }} }
- { name: TAVOLA_PREFIX, value: {{ .Values.prefix | quote }} }
- { name: TAVOLA_REGION, value: {{ .Values.region | quote }} }
- { name: TAVOLA_LOG_LEVEL, value: {{ .Values.logLevel | quote }} }
{{- with include "tavola.roundTripMs" . }}
- { name: TAVOLA_ROUND_TRIP_MS, value: {{ quote . }} }
{{- end }}
{{- if (include "tavola.settings" . | fromJson).secrets.tls }}
- { name: TAVOLA_TLS_CA, value: /tls/ca.crt }
- { name: TAVOLA_TLS_CERT, value: /tls/tls.crt }
- { name: TAVOLA_TLS_KEY, value: /tls/tls.key }
{{- end }}
{{- end }}

{{- define "tavola.mounts" -}}
- { name: tmp, mountPath: /tmp }
{{- if (include "tavola.settings" . | fromJson).secrets.tls }}
- { name: tls, mountPath: /tls, readOnly: true }
{{- end }}
{{- end }}

{{- define "tavola.volumes" -}}
- { name: tmp, emptyDir: {} }
{{- with (include "tavola.settings" . | fromJson).secrets.tls }}
- { name: tls, secret: { secretName: {{ . }} } }
{{- end }}
{{- end }}

{{- /* The variables of a container that calls only the cluster. Some platforms give every pod a proxy. */ -}}
{{- define "tavola.noProxy" -}}
- { name: NO_PROXY, value: '*' }
- { name: no_proxy, value: '*' }
{{- end }}

{{- /*
The fields of a container that runs a small program in Tavola's image: (list . "component"). It has the CPU limit of that
component, because a ResourceQuota can require one of every container.
*/ -}}
{{- define "tavola.node" -}}
{{- $root := first . -}}
image: {{ include "tavola.image" $root }}
imagePullPolicy: {{ $root.Values.image.pullPolicy }}
resources:
  requests: { cpu: 50m, memory: 64Mi }
  limits: { memory: 256Mi{{ with (((index $root.Values (last .)).resources).limits).cpu }}, cpu: {{ quote . }}{{ end }} }
{{ include "tavola.containerSecurity" . }}
{{- end }}

{{- /* The same fields, with a script of files/ as the program: (list . "file" "component") */ -}}
{{- define "tavola.script" -}}
{{ include "tavola.node" (list (first .) (last .)) }}
command: [node, --input-type=module, -e]
args:
  - |
    {{- (first .).Files.Get (print "files/" (index . 1)) | trim | nindent 4 }}
{{- end }}

{{- /* The probes of a Tavola process. The argument is the name of its port. */ -}}
{{- define "tavola.probes" -}}
{{- $port := eq . "https" | ternary "https, scheme: HTTPS" . -}}
# Opening many stores can take minutes.
startupProbe: { httpGet: { path: /healthz, port: {{ $port }} }, periodSeconds: 2, failureThreshold: 150, timeoutSeconds: 5 }
livenessProbe: { httpGet: { path: /healthz, port: {{ $port }} }, periodSeconds: 10, failureThreshold: 6, timeoutSeconds: 5 }
readinessProbe: { httpGet: { path: /readyz, port: {{ $port }} }, periodSeconds: 3, failureThreshold: 2, timeoutSeconds: 5 }
{{- end }}
