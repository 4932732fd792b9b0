# The Jobs may run commands in the first pod. Only resize.yaml grants more.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}-admin
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ .Release.Name }}-admin
rules:
  - { apiGroups: [""], resources: [pods], resourceNames: [{{ .Release.Name }}-0], verbs: [get] }
  - { apiGroups: [""], resources: [pods/exec], resourceNames: [{{ .Release.Name }}-0], verbs: [get, create] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ .Release.Name }}-admin
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Release.Name }}-admin }
subjects:
  - { kind: ServiceAccount, name: {{ .Release.Name }}-admin, namespace: {{ quote .Release.Namespace }} }
