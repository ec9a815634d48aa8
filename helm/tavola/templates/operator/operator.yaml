{{- if .Values.operator.enabled }}
{{- $name := printf "%s-operator" (include "tavola.fullname" .) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "tavola.metadata" (list . "operator" $name) | nindent 2 }}
  {{- with (.Values.operator.serviceAccount).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
---
{{ include "tavola.budget" (list . "operator" $name) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "tavola.metadata" (list . "operator" $name) | nindent 2 }}
spec:
  # One pod is elected; the others are on standby.
  replicas: {{ .Values.operator.replicas }}
  selector:
    matchLabels:
      {{- include "tavola.selector" (list . "operator") | nindent 6 }}
  template:
    metadata:
      {{- include "tavola.podMetadata" (list . "operator" dict) | nindent 6 }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "tavola.podSpec" (list . "operator" 1000) | nindent 6 }}
      {{- include "tavola.spread" (list . "operator" "ScheduleAnyway") | nindent 6 }}
      containers:
        - name: operator
          image: {{ include "tavola.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [operator]
          env:
            {{- include "tavola.environment" . | nindent 12 }}
            {{- include "tavola.security" (list . "operator" "env") | nindent 12 }}
            {{- include "tavola.operatorKeyEnv" . | trim | nindent 12 }}
            - { name: TAVOLA_PORT, value: '9090' }
            - { name: TAVOLA_NAMESPACE, value: {{ .Release.Namespace }} }
            {{- with .Values.operator.watchNamespaces }}
            - { name: TAVOLA_WATCH_NAMESPACES, value: {{ join "," . | quote }} }
            {{- end }}
            - { name: TAVOLA_NATS, value: {{ include "tavola.natsUrls" . | quote }} }
            {{- if include "tavola.servesTeams" . }}
            - { name: TAVOLA_CLIENT_NATS, value: {{ include "tavola.teamsUrl" . | quote }} }
            {{- end }}
            - { name: TAVOLA_LOG_REPLICAS, value: {{ .Values.nats.replicas | quote }} }
            - { name: TAVOLA_IMAGE, value: {{ include "tavola.image" . | quote }} }
            - { name: TAVOLA_IMAGE_PULL_POLICY, value: {{ .Values.image.pullPolicy }} }
            - { name: TAVOLA_POOL_NODES, value: {{ .Values.storage.replicas | quote }} }
            - { name: TAVOLA_POOL_SIZE, value: {{ .Values.storage.size | quote }} }
            {{- with include "tavola.storageClass" (list . "storage") }}
            - { name: TAVOLA_POOL_STORAGE_CLASS, value: {{ . | quote }} }
            {{- end }}
            {{- with deepCopy .Values.scaling }}
            {{- if (.servers).maxPods }}
            {{- $_ := set .servers "deployment" (print (include "tavola.fullname" $) "-server") }}
            {{- end }}
            - { name: TAVOLA_SCALING, value: {{ toJson . | quote }} }
            {{- end }}
            - { name: TAVOLA_STORAGE_PODS, value: {{ include "tavola.storagePods" . | quote }} }
            {{- with (include "tavola.settings" . | fromJson).secrets.tls }}
            - { name: TAVOLA_STORAGE_TLS_SECRET, value: {{ . | quote }} }
            {{- end }}
          ports:
            - { name: status, containerPort: 9090, protocol: TCP }
          {{- include "tavola.probes" "status" | nindent 10 }}
          resources: {{ include "tavola.resources" .Values.operator.resources }}
          {{- include "tavola.containerSecurity" . | nindent 10 }}
          volumeMounts:
            # Without this mount, the image's VOLUME would be writable storage that disappears with the pod.
            - { name: data, mountPath: /data, readOnly: true }
            {{- include "tavola.security" (list . "operator" "volumeMounts") | nindent 12 }}
            {{- include "tavola.mounts" . | nindent 12 }}
      volumes:
        - { name: data, emptyDir: {} }
        {{- include "tavola.security" (list . "operator" "volumes") | nindent 8 }}
        {{- include "tavola.volumes" . | nindent 8 }}
{{- end }}
