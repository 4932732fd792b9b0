{{- /* `helm template` takes every rendering for an install, and its lookups return nothing, not even an empty list. */}}
{{- $seesCluster := lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}
{{- $isNew := and .Values.init $seesCluster .Release.IsInstall (eq (include "service.volumes" .) "0") }}
{{- if and $isNew (not (include "service.restoreFile" .)) }}
# Not a post-install hook: `helm install --wait` runs those after the pods are ready, and readiness needs this Job.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-init
spec:
  # It fails until three pods are running.
  backoffLimit: 15
  template:
    {{- include "service.kubectlPod" (list . "exec" (printf "%s-0" .Release.Name) "-c" "admin" "--" "akkapaxos" "init") | nindent 4 }}
{{- end }}
