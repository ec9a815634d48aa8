{{- /*
Refuses an upgrade that would start this version beside processes that are too old for it. `helm template` sees no
cluster, so there the new pods wait instead; see docs/operate/kubernetes.md.
*/ -}}
{{- define "tavola.checkInstalledVersion" -}}
{{- $name := include "tavola.fullname" . }}
{{- $namespace := .Release.Namespace }}
{{- $oldest := "0.8" }}
{{- $tooOld := `0\.[1-7]\.[0-9]+` }}
{{- /* An uninstall leaves the ConfigMap. */}}
{{- $settings := lookup "v1" "ConfigMap" $namespace (print $name "-settings") }}
{{- $installed := lookup "apps/v1" "Deployment" $namespace (print $name "-server") | default $settings }}
{{- $version := dig "metadata" "labels" "app.kubernetes.io/version" .Chart.AppVersion $installed }}
{{- if regexMatch (print "^" $tooOld) $version }}
{{- fail (printf "This installation has the version %s, and nothing was changed. Upgrade it with the chart and the image of %s first, wait until all pods run that image, and then repeat this upgrade. See docs/operate/upgrading.md" $version $oldest) }}
{{- end }}

{{- /* The operator restarts storage pods after Helm has finished, and not at all for a paused Table or a retained table. */}}
{{- if ne $version .Chart.AppVersion }}
{{- $namespaces := list $namespace }}
{{- if .Values.operator.enabled }}
{{- $trusted := dig "data" "storageNamespaces" "" $settings | splitList "," | compact }}
{{- range $trusted | default .Values.operator.watchNamespaces | default (list "") }}
{{- range (lookup "apps/v1" "StatefulSet" . "").items }}
{{- if eq (dig "labels" "app.kubernetes.io/managed-by" "" .metadata) "tavola-operator" }}
{{- $namespaces = append $namespaces .metadata.namespace }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- range uniq $namespaces }}
{{- range (lookup "v1" "Pod" . "").items }}
{{- $labels := .metadata.labels | default dict }}
{{- $container := first .spec.containers }}
{{- if and (eq (get $labels "app.kubernetes.io/name") "tavola") (has (get $labels "app.kubernetes.io/instance") (list "" $.Release.Name))
  (has $container.name (list "server" "storage" "operator")) (has .status.phase (list "Pending" "Running"))
  (regexMatch (print ":" $tooOld "(@|$)") $container.image) }}
{{- fail (printf "The pod %s/%s still runs %s, and nothing was changed. Complete the upgrade to %s first: wait for the pod's restart, correct image.tag, or resume its paused Table. If its table is retained, adopt that with a Table" .metadata.namespace .metadata.name $container.image $oldest) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The templates rely on the defaults in values.yaml. */ -}}
{{- define "tavola.checkDefaults" -}}
{{- $needed := dict "changes.publish" (.Values.changes).publish "scaling.servers" (.Values.scaling).servers
  "encryption.kms" (.Values.encryption).kms "encryption.vault" (.Values.encryption).vault }}
{{- range list "auth" "capacity" "certManager" "console" "globalTables" "https" "sites" }}
{{- $_ := set $needed . (index $.Values .) }}
{{- end }}
{{- range $name, $value := $needed }}
{{- if kindIs "invalid" $value }}
{{- fail (printf "%s: this value is missing. Do not leave it empty in your values, and upgrade with --reset-then-reuse-values instead of --reuse-values" $name) }}
{{- end }}
{{- end }}
{{- end }}
