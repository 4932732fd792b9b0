{{- $members := list }}
{{- range untilStep 1 (int (add1 .Values.replicas)) 1 }}
{{- $address := printf "akka.tcp://akkapaxos@%s-%d.%s:4053" $.Release.Name . (include "store.domain" $) }}
{{- $members = append $members (printf "{ id = %d, address = %q }" . $address) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-members
data:
  members: {{ printf "[%s]" (join ", " $members) | quote }}
