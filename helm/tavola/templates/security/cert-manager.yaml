{{- if .Values.certManager.enabled }}
{{- $name := include "tavola.fullname" . }}
{{- $settings := include "tavola.settings" . | fromJson }}
# etcd and NATS admit every certificate of their CA, so the installation has its own CA and never a shared issuer.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "tavola.metadata" (list . "security" (print $name "-self-signed")) | nindent 2 }}
spec: { selfSigned: {} }
{{- $stored := lookup "v1" "Secret" .Release.Namespace (print $name "-ca") }}
{{- /* cert-manager would replace a CA that the chart generated earlier. The Issuer can use it as it is. */}}
{{- if not (dig "metadata" "annotations" "helm.sh/hook" "" $stored) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "tavola.metadata" (list . "security" (print $name "-ca")) | nindent 2 }}
  annotations: { helm.sh/resource-policy: keep, argocd.argoproj.io/sync-options: 'Prune=false,Delete=false' }
spec:
  isCA: true
  commonName: {{ $name }} CA
  secretName: {{ $name }}-ca
  duration: 175200h0m0s
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { name: {{ $name }}-self-signed }
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "tavola.metadata" (list . "security" (print $name "-ca")) | nindent 2 }}
spec: { ca: { secretName: {{ $name }}-ca } }
{{- range $kind, $names := include "tavola.certificateNames" . | fromYaml }}
{{- $secret := get $settings.secrets $kind }}
{{- if and $secret (not (index $.Values $kind).existingSecret) }}
{{- $issuer := and (eq $kind "https") $.Values.certManager.httpsIssuerRef }}
{{- /* Clients trust the CA that the chart generated for the API, if there is one. */}}
{{- if and (eq $kind "https") (not $issuer) (lookup "v1" "Secret" $.Release.Namespace (print $secret "-ca")) }}
{{- $issuer = dict "name" (print $secret "-ca") }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "tavola.metadata" (list $ "security" $issuer.name) | nindent 2 }}
spec: { ca: { secretName: {{ $issuer.name }} } }
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "tavola.metadata" (list $ "security" $secret) | nindent 2 }}
spec:
  secretName: {{ $secret }}
  subject: { organizations: [{{ $secret }}] }
  dnsNames: {{ toJson $names }}
  usages: [digital signature, server auth{{ if eq $kind "tls" }}, client auth{{ end }}]
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: {{ $issuer | default (dict "name" (print $name "-ca")) | toJson }}
{{- end }}
{{- end }}
{{- end }}
