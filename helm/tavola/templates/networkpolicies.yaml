{{- if .Values.networkPolicy.enabled }}
{{- $name := include "tavola.fullname" . }}
{{- $ours := dict "namespaceSelector" dict "podSelector" (dict "matchLabels" (dict "app.kubernetes.io/name" "tavola")) }}
{{- $settings := include "tavola.settings" . | fromJson }}
{{- $monitor := dict "port" 8222 }}
{{- if eq $settings.isolate "true" }}
{{- /* Anyone can label a pod, but only Kubernetes sets this label of a namespace. */}}
{{- $trusted := dict "key" "kubernetes.io/metadata.name" "operator" "In" "values" $settings.namespaces }}
{{- $_ := set $ours "namespaceSelector" (dict "matchExpressions" (list $trusted)) }}
{{- /* The monitoring port of NATS shows subjects, which contain table names. */}}
{{- $monitor = dict "from" $ours "port" 8222 "clients" .Values.networkPolicy.natsClients }}
{{- end }}
{{- /* `own` admits only the same component. Ports without `own` or `from` serve health and metrics to everyone. */ -}}
{{- $rules := dict
  "etcd" (list (dict "from" $ours "port" 2379) (dict "own" true "port" 2380) (dict "own" true "port" 2382) (dict "port" 2381))
  "nats" (list (dict "from" $ours "port" 4222 "clients" .Values.networkPolicy.natsClients)
    (dict "own" true "port" 6222) (dict "own" true "port" 6223) $monitor (merge (dict "port" 8223) $monitor))
  "storage" (list (dict "from" $ours "port" 9101) (dict "port" 9090))
}}
{{- range $component, $ports := $rules }}
{{- $enabled := eq $component "storage" | ternary (not $.Values.operator.enabled) ((index $.Values $component).enabled) }}
{{- if $enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "tavola.metadata" (list $ $component (printf "%s-%s" $name $component)) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "tavola.selector" (list $ $component) | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- range $ports }}
    - ports:
        - { port: {{ .port }}, protocol: TCP }
      {{- if .own }}
      from:
        - podSelector:
            matchLabels:
              {{- include "tavola.selector" (list $ $component) | nindent 14 }}
      {{- else if .from }}
      from:
        - {{- toYaml .from | nindent 10 }}
        {{- with .clients }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "tavola.metadata" (list . "server" (printf "%s-server" $name)) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "tavola.selector" (list . "server") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: 8000, protocol: TCP }
        - { port: 8443, protocol: TCP }
        - { port: 8001, protocol: TCP }
        {{- if include "tavola.servesTeams" . }}
        - { port: 4222, protocol: TCP }
        {{- end }}
      {{- with .Values.networkPolicy.clients }}
      from:
        - {{- toYaml $ours | nindent 10 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if and .Values.networkPolicy.clients .Values.networkPolicy.regions }}
    - ports:
        - { port: 8443, protocol: TCP }
      from:
        {{- toYaml .Values.networkPolicy.regions | nindent 8 }}
    {{- end }}
{{- end }}
