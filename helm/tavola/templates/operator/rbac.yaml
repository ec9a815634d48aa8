{{- if .Values.operator.enabled }}
{{- $name := printf "%s-operator" (include "tavola.fullname" .) }}
# Tables may be in any namespace, unless `watchNamespaces` says in which.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}
  labels:
    {{- include "tavola.labels" (list . "operator") | nindent 4 }}
rules:
  - apiGroups: [tavola.dev]
    resources: [tables, backups]
    verbs: [get, list, watch, create, patch, delete]
  # `patch` sets the finalizers.
  - apiGroups: [tavola.dev]
    resources: [accesskeys, accessroles]
    verbs: [get, list, watch, patch]
  - apiGroups: [tavola.dev]
    resources: [streamtriggers, tablerestores]
    verbs: [list, watch, patch]
  - apiGroups: [tavola.dev]
    resources: [scheduledbackups, restorerehearsals, tablequotas]
    verbs: [list, watch]
  - apiGroups: [tavola.dev]
    resources: [tables/status, backups/status, scheduledbackups/status, streamtriggers/status]
    verbs: [patch]
  - apiGroups: [tavola.dev]
    resources: [accesskeys/status, accessroles/status, restorerehearsals/status, tablequotas/status, tablerestores/status]
    verbs: [patch]
  {{- if .Values.operator.accessKeys }}
  # Each AccessKey and AccessRole gets a Secret. OpenShift requires `delete` to set the owner of a restored one.
  - apiGroups: ['']
    resources: [secrets]
    verbs: [get, create, update{{ if .Values.omitUserIds }}, delete{{ end }}]
  {{- end }}
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [list, watch, create, patch, delete]
  - apiGroups: ['']
    resources: [services]
    verbs: [list, watch, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list, watch, create, patch, delete]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list, watch, create, patch, delete]
  # Pods are restarted one at a time; volumes grow, and go with tables whose policy is Delete.
  - apiGroups: ['']
    resources: [pods]
    verbs: [list, watch, delete{{ if include "tavola.operatorLabelsZones" . }}, patch{{ end }}]
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    verbs: [list, watch, patch, delete]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
  # Events explain why a pod or volume is not created.
  - apiGroups: ['']
    resources: [events]
    verbs: [list]
  # The UID tells a namespace from an earlier one of its name. That of kube-system identifies the cluster.
  - apiGroups: ['']
    resources: [namespaces]
    verbs: [get]
  {{- if not .Values.operator.watchNamespaces }}
  # After it has rewritten the resources of all namespaces, the operator notes that only v1beta1 is stored.
  {{- $definitions := list "tables.tavola.dev" "backups.tavola.dev" "scheduledbackups.tavola.dev" "streamtriggers.tavola.dev" }}
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: {{ toJson $definitions }}
    verbs: [get]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions/status]
    resourceNames: {{ toJson $definitions }}
    verbs: [patch]
  {{- end }}
{{- with .Values.operator.watchNamespaces }}
---
# A RoleBinding is deleted with its namespace, and the operator must still learn of that deletion.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $.Release.Namespace }}-{{ $name }}-namespaces
  labels:
    {{- include "tavola.labels" (list $ "operator") | nindent 4 }}
rules:
  - { apiGroups: [''], resources: [namespaces], resourceNames: {{ append . "kube-system" | uniq | toJson }}, verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $.Release.Namespace }}-{{ $name }}-namespaces
  labels:
    {{- include "tavola.labels" (list $ "operator") | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $.Release.Namespace }}-{{ $name }}-namespaces }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace }} }
{{- end }}
{{- if include "tavola.operatorLabelsZones" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}-zones
  labels:
    {{- include "tavola.labels" (list . "operator") | nindent 4 }}
rules:
  - { apiGroups: [''], resources: [nodes], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ .Release.Namespace }}-{{ $name }}-zones
  labels:
    {{- include "tavola.labels" (list . "operator") | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ .Release.Namespace }}-{{ $name }}-zones }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }} }
{{- end }}
{{- $watched := .Values.operator.watchNamespaces | default list }}
{{- range empty $watched | ternary (list "") (append $watched .Release.Namespace | uniq) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ empty . | ternary "ClusterRoleBinding" "RoleBinding" }}
metadata:
  name: {{ $.Release.Namespace }}-{{ $name }}
  {{- with . }}
  namespace: {{ . }}
  {{- end }}
  labels:
    {{- include "tavola.labels" (list $ "operator") | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $.Release.Namespace }}-{{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace }} }
{{- end }}
{{- range .Values.operator.secretNamespaces }}
---
# The signing Secrets of StreamTriggers.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $.Release.Namespace }}-{{ $name }}-secrets
  namespace: {{ . }}
  labels:
    {{- include "tavola.labels" (list $ "operator") | nindent 4 }}
rules:
  - apiGroups: ['']
    resources: [secrets]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $.Release.Namespace }}-{{ $name }}-secrets
  namespace: {{ . }}
  labels:
    {{- include "tavola.labels" (list $ "operator") | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $.Release.Namespace }}-{{ $name }}-secrets }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ $.Release.Namespace }} }
{{- end }}
---
# Leader election, and the memory of the installation.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "tavola.metadata" (list . "operator" $name) | nindent 2 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [tavola-operator]
    verbs: [get, update]
  # OpenShift requires `delete` to set the owners.
  - apiGroups: ['']
    resources: [configmaps]
    resourceNames: [tavola-installation]
    verbs: [get, create, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "tavola.metadata" (list . "operator" $name) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }} }
{{- end }}
{{- if or .Values.crds.install .Values.operator.enabled }}
{{- $roles := dict "view" (list "get" "list" "watch") "edit" (list "create" "update" "patch" "delete" "deletecollection") }}
{{- range $role, $verbs := $roles }}
---
# Extends the built-in view, edit and admin roles to Tavola's resources.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $.Release.Namespace }}-{{ include "tavola.fullname" $ }}-{{ $role }}
  labels:
    {{- include "tavola.labels" (list $ "operator") | nindent 4 }}
    {{- if eq $role "view" }}
    rbac.authorization.k8s.io/aggregate-to-view: 'true'
    {{- end }}
    rbac.authorization.k8s.io/aggregate-to-edit: 'true'
    rbac.authorization.k8s.io/aggregate-to-admin: 'true'
rules:
  - apiGroups: [tavola.dev]
    resources: [tables, backups, scheduledbackups, streamtriggers{{ if eq $role "edit" }}, tables/scale{{ end }}]
    verbs: {{ toJson $verbs }}
  # As with ResourceQuotas, these roles cannot change TableQuotas.
  - apiGroups: [tavola.dev]
    resources: [accesskeys, accessroles, restorerehearsals, tablerestores{{ if eq $role "view" }}, tablequotas{{ end }}]
    verbs: {{ toJson $verbs }}
{{- end }}
{{- end }}
