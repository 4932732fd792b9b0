{{- $file := include "service.restoreFile" . }}
{{- $before := include "service.restoredFile" . }}
{{- $replicas := int .Values.replicas }}
{{- if $file }}
{{- if not (include "service.backupClaim" .) }}{{ fail "restore.file needs backup.claim, the volume that has the file" }}{{ end }}
{{- if and (ne $file $before) (ne (include "service.volumes" .) "0") }}
{{- fail "a restore needs new volumes: install it under another release name, or uninstall this release and delete its volumes first" }}
{{- end }}
{{- $labels := printf "{ akkapaxos/restore: %q }" .Release.Name }}
{{- range until $replicas }}
---
# The StatefulSet adopts this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $.Release.Name }}-{{ . }}
  labels: {{ include "service.labels" $ }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  {{- include "service.claimSpec" $ | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $.Release.Name }}-restore-{{ . }}
spec:
  backoffLimit: 2
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      restartPolicy: Never
      {{- include "service.podSettings" (list $ $labels) | nindent 6 }}
      containers:
        - name: restore
          image: {{ $.Values.image | quote }}
          args: [paxos, restore, {{ printf "/backups/%s" $file | quote }}]
          env:
            - { name: POD_NAME, value: {{ $.Release.Name }}-{{ . }} }
            {{- /* A restore spreads the groups over the seed nodes. */}}
            {{- include "service.env" (list $ $replicas) | nindent 12 }}
          envFrom: {{ dig "envFrom" list $.Values.AsMap | toJson }}
          resources: {{ toJson $.Values.resources }}
          securityContext: {{ include "service.restricted" $ }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/akkapaxos }
            - { name: backups, mountPath: /backups, readOnly: true }
            - { name: temporary, mountPath: /tmp }
            {{- range $.Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: data-{{ $.Release.Name }}-{{ . }} } }
        - { name: backups, persistentVolumeClaim: { claimName: {{ include "service.backupClaim" $ | quote }} } }
        - { name: temporary, emptyDir: {} }
        {{- range $.Values.volumes }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
{{- else if $before }}
{{- range until (int (max $replicas (include "service.volumes" .))) }}
{{- $job := printf "%s-restore-%d" $.Release.Name . }}
{{- if or (ge . $replicas) (not (lookup "batch/v1" "Job" $.Release.Namespace $job | dig "status" "succeeded" 0)) }}
{{- fail (printf "the restore is not complete: keep replicas as they were, and see `kubectl logs job/%s`" $job) }}
{{- end }}
{{- end }}
{{- end }}
