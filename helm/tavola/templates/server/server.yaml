{{- $name := printf "%s-server" (include "tavola.fullname" .) }}
{{- $settings := include "tavola.settings" . | fromJson }}
{{- $operatorScales := and .Values.scaling.servers.maxPods (not .Values.scaling.dryRun) }}
{{- $hasPlainPort := not (empty (include "tavola.hasPlainPort" .)) }}
{{- /* A load balancer may probe an `https` port with a request, for which it has no client certificate. */}}
{{- $https := empty .Values.https.clientSecret | ternary "https" "tcp" }}
apiVersion: v1
kind: Service
metadata:
  {{- include "tavola.metadata" (list . "server" (include "tavola.fullname" .)) | nindent 2 }}
  {{- with .Values.server.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.server.service.type }}
  {{- if include "tavola.roundTripMs" . }}
  # Clients use the servers of their own site while it has any.
  trafficDistribution: {{ semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version | ternary "PreferClose" "PreferSameZone" }}
  {{- end }}
  {{- with .Values.server.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector:
    {{- include "tavola.selector" (list . "server") | nindent 4 }}
  ports:
    {{- if ne $settings.https "required" }}
    - { name: api, port: {{ .Values.server.service.port }}, targetPort: api, protocol: TCP, appProtocol: http }
    {{- end }}
    {{- if $settings.secrets.https }}
    - { name: https, port: {{ include "tavola.httpsPort" . }}, targetPort: https, protocol: TCP, appProtocol: {{ $https }} }
    {{- end }}
    {{- if .Values.console.enabled }}
    - { name: console, port: {{ .Values.console.port }}, targetPort: console, protocol: TCP, appProtocol: {{ if $settings.secrets.https }}{{ $https }}{{ else }}http{{ end }} }
    {{- end }}
    {{- if include "tavola.servesTeams" . }}
    - { name: nats, port: 4222, targetPort: nats, protocol: TCP, appProtocol: tcp }
    {{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "tavola.metadata" (list . "server" $name) | nindent 2 }}
  {{- with .Values.server.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
---
{{ include "tavola.budget" (list . "server" $name) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "tavola.metadata" (list . "server" $name) | nindent 2 }}
spec:
  {{- if not (or .Values.server.autoscaling.enabled $operatorScales) }}
  replicas: {{ .Values.server.replicas }}
  {{- end }}
  # A new pod is ready before an old one stops, so an upgrade keeps the full capacity.
  strategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } }
  selector:
    matchLabels:
      {{- include "tavola.selector" (list . "server") | nindent 6 }}
  template:
    metadata:
      {{- include "tavola.podMetadata" (list . "server" dict (include "tavola.identityLabels" . | fromJson)) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      {{- include "tavola.podSpec" (list . "server" 1000) | nindent 6 }}
      {{- include "tavola.spread" (list . "server" "ScheduleAnyway") | nindent 6 }}
      containers:
        - name: server
          image: {{ include "tavola.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [server]
          env:
            {{- include "tavola.environment" . | nindent 12 }}
            {{- include "tavola.security" (list . "server" "env") | nindent 12 }}
            - { name: TAVOLA_PORT, value: '{{ ternary 8000 8443 $hasPlainPort }}' }
            {{- if .Values.operator.enabled }}
            # The operator writes this ConfigMap, so that a restarted server does not accept an empty etcd.
            - name: TAVOLA_INSTALLATION
              valueFrom: { configMapKeyRef: { name: tavola-installation, key: id, optional: true } }
            {{- end }}
            {{- if .Values.console.enabled }}
            - { name: TAVOLA_CONSOLE_PORT, value: '8001' }
            {{- end }}
            {{- if eq $settings.capacity "true" }}
            - { name: TAVOLA_ENFORCE_CAPACITY, value: 'yes' }
            {{- end }}
            {{- range $quota, $limit := .Values.capacity.quotas }}
            {{- if $limit }}
            - { name: TAVOLA_QUOTA_{{ snakecase $quota | upper }}, value: '{{ int64 $limit }}' }
            {{- end }}
            {{- end }}
            - { name: TAVOLA_PARTITIONS, value: {{ .Values.tables.partitions | quote }} }
            - { name: TAVOLA_REPLICAS, value: {{ .Values.tables.replicas | quote }} }
            {{- with .Values.sites.home }}
            - { name: TAVOLA_HOME_ZONE, value: {{ quote . }} }
            {{- end }}
            - { name: TAVOLA_DATA_DIR, value: /data }
            {{- include "tavola.storeEnv" . | trim | nindent 12 }}
            - { name: TAVOLA_NATS, value: {{ include "tavola.natsUrls" . | quote }} }
            {{- if and .Values.nats.enabled (gt (int (include "tavola.natsSets" .)) 1) }}
            # `tavola remove-nats` runs in these pods.
            - { name: TAVOLA_NATS_STORE_MB, value: {{ include "tavola.natsStoreMb" . | quote }} }
            {{- end }}
            {{- range include "tavola.changesEnv" (list . "server") | fromJsonArray }}
            - {{ toJson . }}
            {{- end }}
            {{- with .Values.triggers.functionEndpoint }}
            - { name: TAVOLA_FUNCTION_ENDPOINT, value: {{ . | quote }} }
            {{- end }}
            {{- with .Values.triggers.hosts }}
            - { name: TAVOLA_TRIGGER_HOSTS, value: {{ join "," . | quote }} }
            {{- end }}
            {{- with .Values.triggers.existingSecret }}
            - name: TAVOLA_TRIGGER_SECRET
              valueFrom: { secretKeyRef: { name: {{ . }}, key: secret } }
            - name: TAVOLA_TRIGGER_KEY_ID
              valueFrom: { secretKeyRef: { name: {{ . }}, key: keyId, optional: true } }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with include "tavola.awsSecret" . }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            {{- if $hasPlainPort }}
            - { name: api, containerPort: 8000, protocol: TCP }
            {{- end }}
            {{- if $settings.secrets.https }}
            - { name: https, containerPort: 8443, protocol: TCP }
            {{- end }}
            {{- if .Values.console.enabled }}
            - { name: console, containerPort: 8001, protocol: TCP }
            {{- end }}
            {{- if include "tavola.servesTeams" . }}
            - { name: nats, containerPort: 4222, protocol: TCP }
            {{- end }}
          {{- include "tavola.probes" (ternary "api" "https" $hasPlainPort) | nindent 10 }}
          # The pod keeps serving until it has been removed from the endpoints.
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
          resources: {{ include "tavola.resources" .Values.server.resources }}
          {{- include "tavola.containerSecurity" . | nindent 10 }}
          volumeMounts:
            # Without this mount, the image's VOLUME would be writable storage that disappears with the pod.
            - { name: data, mountPath: /data, readOnly: true }
            {{- include "tavola.security" (list . "server" "volumeMounts") | nindent 12 }}
            {{- include "tavola.mounts" . | nindent 12 }}
      volumes:
        {{- if include "tavola.operatorLabelsZones" . }}
        - { name: labels, downwardAPI: { items: [{ path: labels, fieldRef: { fieldPath: metadata.labels } }] } }
        {{- end }}
        - { name: data, emptyDir: {} }
        {{- include "tavola.security" (list . "server" "volumes") | nindent 8 }}
        {{- include "tavola.volumes" . | nindent 8 }}
{{- if and .Values.server.autoscaling.enabled (not $operatorScales) }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "tavola.metadata" (list . "server" $name) | nindent 2 }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: {{ $name }} }
  minReplicas: {{ .Values.server.autoscaling.minReplicas }}
  maxReplicas: {{ .Values.server.autoscaling.maxReplicas }}
  metrics:
    - type: Resource
      resource: { name: cpu, target: { type: Utilization, averageUtilization: {{ .Values.server.autoscaling.targetCPU }} } }
{{- end }}
