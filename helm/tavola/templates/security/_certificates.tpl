{{- /*
Every certificate that Helm generates is valid for clients too, and etcd, NATS and storage nodes admit all clients of
their CA. The API therefore has its own CA. Where an installation has one CA for both, a Job limits the API's certificate
to servers; operator/migrations/api-certificate.ts says why.
*/ -}}

{{- /* The Secret data of the existing CA of a certificate, as JSON: (list . "tls" or "https") */ -}}
{{- define "tavola.storedCa" -}}
{{- $root := first . }}
{{- $name := include "tavola.fullname" $root }}
{{- $namespace := $root.Release.Namespace }}
{{- $ca := (lookup "v1" "Secret" $namespace (print $name "-ca")).data }}
{{- if eq (last .) "https" }}
{{- $previous := (include "tavola.settings" $root | fromJson).previous }}
{{- $hasClients := or (ne ($previous.https | default "disabled") "disabled") (lookup "v1" "Secret" $namespace (print $name "-https")) }}
{{- $shared := and $hasClients (not $previous.httpsCaSecret) $ca }}
{{- $ca = (lookup "v1" "Secret" $namespace (print $name "-https-ca")).data | default $shared }}
{{- end }}
{{- pick ($ca | default dict) "tls.crt" "tls.key" | toJson }}
{{- end }}

{{- /* The bytes of the first certificate in a Secret's entry. */ -}}
{{- define "tavola.der" -}}
{{- index (b64dec . | splitList "-----") 2 | nospace | b64dec }}
{{- end }}

{{- /* Not empty if internal ports might admit the certificate in a Secret's data: (list . data) */ -}}
{{- define "tavola.opensCluster" -}}
{{- $root := first . }}
{{- $internal := (include "tavola.settings" $root | fromJson).secrets.tls }}
{{- $trusted := get (include "tavola.storedCa" (list $root "tls") | fromJson) "tls.crt" | b64dec }}
{{- with $internal }}
{{- $trusted = print $trusted (dig "data" "ca.crt" "" (lookup "v1" "Secret" $root.Release.Namespace .) | b64dec) }}
{{- end }}
{{- $ca := get (include "tavola.storedCa" (list $root "https") | fromJson) "tls.crt" | b64dec | trim }}
{{- if and $ca (contains $ca $trusted) (contains $ca (get (last .) "ca.crt" | b64dec)) }}
{{- /* The Job notes the digest of a certificate that it has checked or replaced (operator/migrations/api-certificate.ts). */}}
{{- $stored := lookup "v1" "Secret" $root.Release.Namespace (include "tavola.settings" $root | fromJson).secrets.https }}
{{- $checked := dig "metadata" "annotations" "tavola.dev/checked-certificate" "" $stored }}
{{- if ne $checked (get (last .) "tls.crt" | b64dec | sha256sum) }}true{{ end }}
{{- end }}
{{- end }}

{{- /* The metadata of the Job's objects, which follow the Secrets: (list . "name" weight) */ -}}
{{- define "tavola.certificateHook" -}}
metadata:
  {{- include "tavola.metadata" (list (first .) "certificate" (index . 1)) | nindent 2 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: {{ last . | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{- define "tavola.certificateJob" -}}
{{- $name := print (include "tavola.fullname" .) "-certificate" }}
{{- $secret := (include "tavola.settings" . | fromJson).secrets.https }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "tavola.certificateHook" (list . $name 1) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "tavola.certificateHook" (list . $name 1) }}
rules:
  - { apiGroups: [''], resources: [secrets], resourceNames: [{{ $secret }}], verbs: [get, patch] }
  - { apiGroups: [''], resources: [secrets], resourceNames: [{{ $secret }}-ca], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "tavola.certificateHook" (list . $name 2) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }} }
---
apiVersion: batch/v1
kind: Job
{{ include "tavola.certificateHook" (list . $name 3) }}
spec:
  backoffLimit: 2
  template:
    metadata:
      {{- include "tavola.podMetadata" (list . "certificate" dict) | nindent 6 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      {{- include "tavola.podSpec" (list . "operator" 1000) | nindent 6 }}
      containers:
        - name: certificate
          {{- include "tavola.node" (list . "server") | nindent 10 }}
          command: {{ list "node" "operator/migrations/api-certificate.ts" .Release.Namespace $secret | toJson }}
          env:
            {{- include "tavola.noProxy" . | nindent 12 }}
{{- end }}
