{{- define "service.labels" -}}
{ app.kubernetes.io/name: {{ .Chart.Name }}, app.kubernetes.io/instance: {{ .Release.Name | quote }} }
{{- end }}

{{/* The DNS domain of the pods. */}}
{{- define "service.domain" -}}
{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The number of the release's volumes. They outlive an uninstall. */}}
{{- define "service.volumes" -}}
{{- $count := 0 }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
{{- if regexMatch (printf "^data-%s-[0-9]+$" $.Release.Name) .metadata.name }}{{ $count = add1 $count }}{{ end }}
{{- end }}
{{- $count }}
{{- end }}

{{/* The number of pods before this install or upgrade. If none runs, it is the number of volumes. */}}
{{- define "service.currentReplicas" -}}
{{ lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "spec" "replicas" 0 | default (include "service.volumes" .) }}
{{- end }}

{{- define "service.restricted" -}}
{ allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
{{- end }}

{{/* The pod of a Job that runs a command in the first pod's sidecar. Takes the root context, followed by the command's words. */}}
{{- define "service.adminPod" -}}
{{- $root := first . -}}
spec:
  restartPolicy: Never
  serviceAccountName: {{ $root.Release.Name }}-admin
  imagePullSecrets: {{ toJson $root.Values.imagePullSecrets }}
  nodeSelector: {{ toJson $root.Values.nodeSelector }}
  tolerations: {{ toJson $root.Values.tolerations }}
  securityContext: { runAsNonRoot: true, runAsUser: 2379, seccompProfile: { type: RuntimeDefault } }
  containers:
    - name: kubectl
      image: {{ quote $root.Values.admin.kubectlImage }}
      args: {{ concat (list "exec" (printf "%s-0" $root.Release.Name) "-c" "admin" "--") (rest .) | toJson }}
      resources: {{ toJson $root.Values.admin.resources }}
      securityContext: {{ include "service.restricted" $root }}
{{- end }}
