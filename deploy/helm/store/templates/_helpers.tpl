{{- define "store.labels" -}}
{ app.kubernetes.io/name: {{ .Chart.Name }}, app.kubernetes.io/instance: {{ .Release.Name | quote }} }
{{- end }}

{{/* The DNS domain of the pods. */}}
{{- define "store.domain" -}}
{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The number of the release's volumes. They outlive an uninstall. */}}
{{- define "store.volumes" -}}
{{- $count := 0 }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if regexMatch (printf "^data-%s-[0-9]+$" $.Release.Name) .metadata.name }}{{ $count = add1 $count }}{{ end }}
{{- end }}
{{- $count }}
{{- end }}

{{/* The number of pods before this install or upgrade. If none runs, it is the number of volumes. */}}
{{- define "store.currentReplicas" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "spec" "replicas" 0 | default (include "store.volumes" .) }}
{{- end }}

{{- define "store.restricted" -}}
{ allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
{{- end }}
