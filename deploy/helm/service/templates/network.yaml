apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
spec:
  clusterIP: None
  # Nodes must resolve each other before they are ready.
  publishNotReadyAddresses: true
  selector: {{ include "service.labels" . }}
  ports:
    - { name: nodes, port: 4053 }
    - { name: links, port: 5053 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  annotations: {{ dig "serviceAnnotations" dict .Values.AsMap | toJson }}
spec:
  selector: {{ include "service.labels" . }}
  ports:
    - { name: http, port: {{ .Values.port }} }
{{- if .Values.networkPolicy }}
---
# Peer ports are unauthenticated without TLS.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
spec:
  podSelector:
    matchLabels: {{ include "service.labels" . }}
  ingress:
    - ports: [{ port: http }, { port: probes }]
    - ports: [{ port: nodes }, { port: links }]
      from:
        - podSelector:
            matchLabels: {{ include "service.labels" . }}
{{- end }}
