{{- if and (not .Values.etcd.enabled) (empty .Values.etcd.endpoints) }}
{{- fail "etcd.endpoints: set the URLs of your etcd, or leave etcd.enabled true for the built-in one" }}
{{- end }}
{{- if and (not .Values.nats.enabled) (empty .Values.nats.urls) }}
{{- fail "nats.urls: set the URLs of your NATS, or leave nats.enabled true for the built-in one" }}
{{- end }}
{{- if and .Values.nats.enabled (gt (int (include "tavola.natsSets" .)) 1) (gt (int .Values.nats.replicas) 3) }}
{{- fail "nats.replicas: a log is kept on one set of three servers, so it can have at most 3 copies" }}
{{- end }}
{{- $urls := "" }}
{{- if not .Values.etcd.enabled }}{{ $urls = print $urls "," (include "tavola.etcdUrls" .) }}{{ end }}
{{- if not .Values.nats.enabled }}{{ $urls = print $urls "," (include "tavola.natsUrls" .) }}{{ end }}
{{- if and (empty .Values.tls.existingSecret) (regexMatch "(^|,)(https|tls):" $urls) }}
{{- fail "tls.existingSecret: https:// and tls:// need a Secret with ca.crt, tls.crt and tls.key" }}
{{- end }}
{{- if and (include "tavola.operatorLabelsZones" .) (not .Values.operator.enabled) }}
{{- fail "operator.enabled: before Kubernetes 1.35, pods need the operator to learn their zone" }}
{{- end }}
{{- if and (or .Values.scaling.storage .Values.scaling.servers) (not .Values.operator.enabled) }}
{{- fail "scaling: the operator does the scaling, so operator.enabled must be true" }}
{{- end }}
{{- if and (has "azure" (include "tavola.storeKinds" . | fromJsonArray)) (not .Values.backups.azureAccount) }}
{{- fail "backups.azureAccount: set the name of the storage account that has the containers" }}
{{- end }}
{{- if include "tavola.roundTripMs" . }}
{{- if or (not .Values.nats.uniqueZones) (lt (int .Values.nats.replicas) 3) (lt (int .Values.tables.replicas) 2) }}
{{- fail "sites.roundTripMs: to survive the loss of a site, keep nats.uniqueZones true, nats.replicas at 3 and tables.replicas at 2 or more" }}
{{- end }}
{{- end }}
{{- /*
Pods that wait for a zone also block later upgrades, so a first installation is refused instead. Whoever installs the
operator may list nodes. `helm template` sees none.
*/ -}}
{{- $hasStrictSpread := and .Values.nats.uniqueZones (or .Values.etcd.enabled .Values.nats.enabled) }}
{{- if and .Release.IsInstall .Values.operator.enabled $hasStrictSpread (not .Values.minZones) }}
{{- with (lookup "v1" "Node" "" "").items }}
{{- $zones := list }}
{{- range . }}
{{- $zones = append $zones (get (.metadata.labels | default dict) "topology.kubernetes.io/zone") }}
{{- end }}
{{- $found := $zones | compact | uniq | len }}
{{- $needed := include "tavola.minZones" (list $ "nats") | default 1 | int }}
{{- if lt $found $needed }}
{{- fail (printf "nats.uniqueZones: the pods of etcd and NATS would stay Pending. They need %d different values of the node label topology.kubernetes.io/zone, and this cluster has %d. On one node, add the chart's file values-one-node.yaml. On several, set nats.uniqueZones=false. If the cluster adds nodes on demand, set minZones=%d." $needed $found $needed) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* Whoever installs the operator or the definitions may list classes and volumes. */ -}}
{{- if and .Release.IsInstall (include "tavola.settings" . | fromJson).online (or .Values.operator.enabled .Values.crds.install) }}
{{- include "tavola.checkClasses" . }}
{{- end }}
{{- /* Two operators must not manage the same Tables. `helm template` cannot check this, because it has no cluster. */ -}}
{{- if .Values.operator.enabled }}
{{- $own := printf "%s-%s-operator" .Release.Namespace (include "tavola.fullname" .) }}
{{- range (lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "").items }}
{{- $app := get (.metadata.labels | default dict) "app.kubernetes.io/name" }}
{{- if and (eq $app "tavola") (hasSuffix "-operator" .metadata.name) (ne .metadata.name $own) }}
{{- $seesAll := lookup "rbac.authorization.k8s.io/v1" "ClusterRoleBinding" "" .metadata.name }}
{{- if or (empty $.Values.operator.watchNamespaces) (and $.Release.IsInstall $seesAll) }}
{{- fail (printf "operator.watchNamespaces: %s belongs to another installation; give both installations separate namespaces, starting with the existing one" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
