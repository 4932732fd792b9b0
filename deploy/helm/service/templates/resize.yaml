{{- if ne (include "service.templateSize" .) (toString .Values.storage.size) }}
{{- $claims := list }}
{{- range until (int .Values.replicas) }}{{ $claims = append $claims (printf "data-%s-%d" $.Release.Name .) }}{{ end }}
# The StatefulSet's template keeps its first size, so each claim is expanded, including those that a scale-out has just created.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ .Release.Name }}-resize
rules:
  - { apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: {{ toJson $claims }}, verbs: [get, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ .Release.Name }}-resize
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Release.Name }}-resize }
subjects:
  - { kind: ServiceAccount, name: {{ .Release.Name }}-admin, namespace: {{ quote .Release.Namespace }} }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-resize
  annotations:
    helm.sh/hook: post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # A new claim can be expanded only once it is bound.
  backoffLimit: 5
  template:
    {{- $patch := dict "spec" (dict "resources" (dict "requests" (dict "storage" .Values.storage.size))) | toJson }}
    {{- include "service.kubectlPod" (concat (list . "patch" "pvc") $claims (list "-p" $patch)) | nindent 4 }}
{{- end }}
