{{- /* The class that the values choose for a component's volumes, if any: (list . "component") */ -}}
{{- define "tavola.storageClass" -}}
{{- $values := (first .).Values -}}
{{- (index $values (index . 1)).storageClassName | default $values.storageClassName | default "" -}}
{{- end }}

{{- /* The claim template of a StatefulSet: (list . "component" "name"). An existing one keeps its class, which is immutable. */ -}}
{{- define "tavola.claims" -}}
{{- $root := first . -}}
{{- $class := include "tavola.storageClass" . -}}
{{- range ((lookup "apps/v1" "StatefulSet" $root.Release.Namespace (last .)).spec).volumeClaimTemplates }}
{{- $class = .spec.storageClassName }}
{{- end -}}
persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data
      labels:
        {{- include "tavola.selector" . | nindent 8 }}
    spec:
      accessModes: [ReadWriteOnce]
      {{- with $class }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests:
          storage: {{ (index $root.Values (index . 1)).size }}
{{- end }}

{{- /* The existing claims of the StatefulSets whose names match a pattern, as JSON: (list . "pattern") */ -}}
{{- define "tavola.claimsOf" -}}
{{- $pattern := printf "^data-%s-[0-9]+$" (last .) -}}
{{- $found := list -}}
{{- range (lookup "v1" "PersistentVolumeClaim" (first .).Release.Namespace "").items }}
{{- if regexMatch $pattern .metadata.name }}
{{- $found = append $found (dict "name" .metadata.name "class" (.spec.storageClassName | default "") "isBound" (not (empty .spec.volumeName))) }}
{{- end }}
{{- end -}}
{{- toJson $found }}
{{- end }}

{{- /* The components that have volumes, each with the pattern of its StatefulSets, as JSON. */ -}}
{{- define "tavola.volumeOwners" -}}
{{- $name := include "tavola.fullname" . | regexQuoteMeta -}}
{{- $owners := dict "storage" "default-pool" -}}
{{- if .Values.etcd.enabled }}{{ $_ := set $owners "etcd" (print $name "-etcd") }}{{ end -}}
{{- if .Values.nats.enabled }}{{ $_ := set $owners "nats" (print $name "-nats(-set[0-9]+)?") }}{{ end -}}
{{- toJson $owners }}
{{- end }}

{{- /* One line for each component whose existing claims have another class than its values. */ -}}
{{- define "tavola.ignoredClasses" -}}
{{- range $component, $pattern := include "tavola.volumeOwners" . | fromJson }}
{{- with $wanted := include "tavola.storageClass" (list $ $component) }}
{{- $others := list }}
{{- range include "tavola.claimsOf" (list $ $pattern) | fromJsonArray }}
{{- if ne .class $wanted }}{{ $others = append $others (.class | default "no class") }}{{ end }}
{{- end }}
{{- with $others }}
- The claims of {{ $component }} keep {{ uniq . | join " and " }} instead of {{ $wanted }}.
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /*
Refuses claims that nothing would bind. Volumes that an administrator has created need no StorageClass object, and
neither do claims that are already bound. Kubernetes binds no new claim to a Released or Failed volume.
*/ -}}
{{- define "tavola.checkClasses" -}}
{{- $names := list }}
{{- $usable := list }}
{{- range (lookup "storage.k8s.io/v1" "StorageClass" "" "").items }}
{{- $names = append $names .metadata.name }}
{{- $marks := pick (.metadata.annotations | default dict) "storageclass.kubernetes.io/is-default-class" "storageclass.beta.kubernetes.io/is-default-class" }}
{{- if has "true" (values $marks) }}{{ $usable = append $usable "" }}{{ end }}
{{- end }}
{{- $usable = concat $usable $names }}
{{- $choices := printf "The cluster has these classes: %s." (join ", " $names | default "none") }}
{{- range $component, $pattern := include "tavola.volumeOwners" . | fromJson }}
{{- $wanted := dict "class" (include "tavola.storageClass" (list $ $component)) }}
{{- range $claim := include "tavola.claimsOf" (list $ $pattern) | fromJsonArray | default (list $wanted) }}
{{- $works := or $claim.isBound (has $claim.class $usable) }}
{{- if not $works }}
{{- range (lookup "v1" "PersistentVolume" "" "").items }}
{{- if and (eq (.spec.storageClassName | default "") $claim.class) (eq (toString (.status).phase) "Available") }}{{ $works = true }}{{ end }}
{{- end }}
{{- end }}
{{- if $works }}
{{- else if $claim.name }}
{{- fail (printf "storageClassName: the claim %s of an earlier installation has no usable class, and would stay Pending. It has no volume, so delete it. See \"Storage classes\" in docs/operate/troubleshooting.md." $claim.name) }}
{{- else if $claim.class }}
{{- fail (printf "storageClassName: the claims of %s would stay Pending, because the class %s does not exist. %s" $component $claim.class $choices) }}
{{- else }}
{{- fail (printf "storageClassName: the claims of %s would stay Pending, because there is no default class. Set the top-level value storageClassName, which applies to all volumes. %s" $component $choices) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
