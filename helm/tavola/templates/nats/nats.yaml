{{- if .Values.nats.enabled }}
{{- $name := printf "%s-nats" (include "tavola.fullname" .) }}
{{- $settings := include "tavola.settings" . | fromJson }}
{{- $hasTls := ne $settings.tls "disabled" }}
{{- $isHidden := include "tavola.hidesNatsMonitor" . }}
{{- /* A probe finds a port by name only in its own container. */}}
{{- $probed := empty $isHidden | ternary "monitor" "8223, scheme: HTTPS" }}
{{- $sets := int (include "tavola.natsSets" .) }}
{{- include "tavola.checkRemovedNatsSets" . }}
{{- include "tavola.checkAddedNatsSets" . }}
apiVersion: v1
kind: Service
metadata:
  {{- include "tavola.metadata" (list . "nats" $name) | nindent 2 }}
spec:
  clusterIP: None
  # Servers have to find each other before any is ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "tavola.selector" (list . "nats") | nindent 4 }}
  ports:
    - { name: client, port: 4222, targetPort: client, protocol: TCP, appProtocol: tcp }
    - { name: route, port: {{ include "tavola.natsRoutePort" . }}, targetPort: route, protocol: TCP, appProtocol: tcp }
    {{- if $isHidden }}
    - { name: monitor, port: 8223, targetPort: 8223, protocol: TCP, appProtocol: https }
    {{- else }}
    - { name: monitor, port: 8222, targetPort: monitor, protocol: TCP, appProtocol: http }
    {{- end }}
{{- range $index := until $sets }}
{{- with $ }}
{{- $set := add1 $index }}
{{- $setName := include "tavola.natsSetName" (list . $set) }}
{{- $config := include "tavola.natsConfig" (list . $set $sets) }}
{{- /* Only a server that starts empty needs the routes of later sets, so they restart no pod. */}}
{{- $checksum := include "tavola.natsConfig" (list . $set $set) | sha256sum | trunc 16 }}
{{- $label := "tavola.dev/nats-set" }}
{{- $labels := dict }}
{{- $ofSet := dict }}
{{- if gt $set 1 }}
{{- $labels = dict $label (toString $set) }}
{{- $ofSet = dict "key" $label "operator" "In" "values" (list (toString $set)) }}
{{- else if gt $sets 1 }}
{{- $ofSet = dict "key" $label "operator" "DoesNotExist" }}
{{- end }}
---
{{- /* Each set has its own budget, so that a node with servers of several sets can be drained. */}}
{{ include "tavola.budget" (list . "nats" $setName $ofSet) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "tavola.metadata" (list . "nats" $setName) | nindent 2 }}
data:
  nats.conf: |
    {{- $config | nindent 4 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "tavola.metadata" (list . "nats" $setName) | nindent 2 }}
spec:
  replicas: 3
  serviceName: {{ $name }}
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels:
      {{- include "tavola.selector" (list . "nats") | nindent 6 }}
      {{- with $labels }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
  template:
    metadata:
      {{- include "tavola.podMetadata" (list . "nats" (dict "tavola.dev/config" $checksum) $labels) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      {{- if $hasTls }}
      shareProcessNamespace: true
      {{- end }}
      terminationGracePeriodSeconds: 60
      {{- include "tavola.podSpec" (list . "nats" 1000) | nindent 6 }}
      {{- include "tavola.spread" (list . "nats" (include "tavola.threeZones" .) $ofSet) | nindent 6 }}
      containers:
        - name: nats
          image: {{ .Values.nats.image.repository }}:{{ .Values.nats.image.tag }}
          imagePullPolicy: {{ .Values.nats.image.pullPolicy }}
          args: [--config, /etc/nats/nats.conf]
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - { name: ZONE_TAG, value: 'az:$(ZONE)' }
            {{- include "tavola.goLimits" .Values.nats.resources | trim | nindent 12 }}
          ports:
            - { name: client, containerPort: 4222, protocol: TCP }
            - { name: route, containerPort: {{ include "tavola.natsRoutePort" . }}, protocol: TCP }
            {{- if not $isHidden }}
            - { name: monitor, containerPort: 8222, protocol: TCP }
            {{- end }}
          # The startup probe passes when the server has caught up, which makes it safe to restart the next one.
          startupProbe: { httpGet: { path: /healthz, port: {{ $probed }} }, periodSeconds: 2, failureThreshold: 450, timeoutSeconds: 5 }
          {{- if gt $set 1 }}
          # A server that has been removed runs without JetStream. It becomes unready, but a restart would make it join again.
          livenessProbe:
            {{- /* The other images of NATS have no shell. */}}
            {{- if contains "alpine" (toString .Values.nats.image.tag) }}
            # NATS deletes this folder on a removal, and keeps it when JetStream stops after an error.
            exec:
              command:
                - sh
                - -c
                - |
                  if [ -d '/data/jetstream/$SYS/_js_/_meta_' ]; then check=js-enabled-only; else check=js-server-only; fi
                  exec wget -q -Y off -O /dev/null "http://127.0.0.1:8222/healthz?$check=true"
            {{- else }}
            httpGet: { path: '/healthz?js-server-only=true', port: {{ $probed }} }
            {{- end }}
            periodSeconds: 10
            failureThreshold: 6
            timeoutSeconds: 5
          readinessProbe: { httpGet: { path: '/healthz?js-enabled-only=true', port: {{ $probed }} }, periodSeconds: 3, failureThreshold: 3, timeoutSeconds: 5 }
          {{- else }}
          livenessProbe: { httpGet: { path: '/healthz?js-enabled-only=true', port: {{ $probed }} }, periodSeconds: 10, failureThreshold: 6, timeoutSeconds: 5 }
          readinessProbe: { httpGet: { path: '/healthz?js-server-only=true', port: {{ $probed }} }, periodSeconds: 3, failureThreshold: 3, timeoutSeconds: 5 }
          {{- end }}
          resources: {{ include "tavola.resources" .Values.nats.resources }}
          {{- include "tavola.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/nats, readOnly: true }
        {{- if $hasTls }}
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: run, mountPath: /run/nats }
        {{- include "tavola.natsSidecars" . | nindent 8 }}
        {{- end }}
      volumes:
        {{- if $hasTls }}
        - { name: tls, secret: { secretName: {{ $settings.secrets.tls }} } }
        - { name: run, emptyDir: {} }
        {{- end }}
        {{- if include "tavola.operatorLabelsZones" . }}
        - { name: labels, downwardAPI: { items: [{ path: labels, fieldRef: { fieldPath: metadata.labels } }] } }
        {{- end }}
        - { name: config, configMap: { name: {{ $setName }} } }
  {{- include "tavola.claims" (list . "nats" $setName) | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
