{{- if .Values.scaling.servers.maxPods }}
{{- $name := include "tavola.fullname" . }}
# The operator sets the number of API servers.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "tavola.metadata" (list . "operator" (print $name "-scaling")) | nindent 2 }}
rules:
  - { apiGroups: [apps], resources: [deployments], resourceNames: [{{ $name }}-server], verbs: [get, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "tavola.metadata" (list . "operator" (print $name "-scaling")) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-scaling }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-operator, namespace: {{ .Release.Namespace }} }
{{- end }}
