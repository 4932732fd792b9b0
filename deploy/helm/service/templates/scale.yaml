{{- $current := include "service.currentReplicas" . }}
{{- $new := toString (int .Values.replicas) }}
{{- if and .Release.IsUpgrade (ne $current "0") (ne $current $new) }}
# If this Job fails, the upgrade stops before it removes a pod.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-scale
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  template:
    {{- $arguments := list .Release.Name (include "service.domain" .) $current $new .Values.admin.drainTimeout }}
    {{- include "service.adminPod" (concat (list . "sh" "-c" (.Files.Get "scale.sh") "scale.sh") $arguments) | nindent 4 }}
{{- end }}
