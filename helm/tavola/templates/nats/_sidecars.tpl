{{- /* The containers that accompany a NATS server with TLS. */ -}}
{{- define "tavola.natsSidecars" -}}
- name: monitor
  image: {{ include "tavola.image" . }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  command: [node, --max-semi-space-size=1, --input-type=module, -e]
  args:
    - |
      {{- .Files.Get "files/nats-sidecar.mjs" | trim | nindent 6 }}
  ports:
    - { name: monitor{{ if not (include "tavola.hidesNatsMonitor" .) }}-tls{{ end }}, containerPort: 8223, protocol: TCP }
  resources:
    requests: { cpu: 5m, memory: 32Mi }
    limits: { memory: 128Mi{{ if ((.Values.nats.resources).limits).cpu }}, cpu: 100m{{ end }} }
  {{- include "tavola.containerSecurity" . | nindent 2 }}
  volumeMounts:
    - { name: tls, mountPath: /tls, readOnly: true }
    - { name: run, mountPath: /run/nats, readOnly: true }
{{- if eq (include "tavola.tlsMode" .) "accept" }}
- name: route-bridge
  {{- include "tavola.script" (list . "route-bridge.mjs" "nats") | nindent 2 }}
  readinessProbe: { tcpSocket: { port: 6223 }, periodSeconds: 3 }
  volumeMounts:
    - { name: tls, mountPath: /tls, readOnly: true }
{{- end }}
{{- end }}

{{- /*
Not empty if the monitoring port is reachable only through the sidecar. In the other modes, NATS itself admits clients
without a certificate, and storage nodes in the mode `accept` use the plain port.
*/ -}}
{{- define "tavola.hidesNatsMonitor" -}}
{{- if eq (include "tavola.tlsMode" .) "required" }}true{{ end }}
{{- end }}
