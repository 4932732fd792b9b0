apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
spec:
  clusterIP: None
  # Nodes must resolve each other before they are ready.
  publishNotReadyAddresses: true
  selector: {{ include "store.labels" . }}
  ports:
    - { name: nodes, port: 4053 }
    - { name: links, port: 5053 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  selector: {{ include "store.labels" . }}
  ports:
    - { name: clients, port: 2379 }
{{- if .Values.networkPolicy }}
---
# Peer ports are unauthenticated without TLS.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
spec:
  podSelector:
    matchLabels: {{ include "store.labels" . }}
  ingress:
    - ports: [{ port: clients }, { port: metrics }]
    - ports: [{ port: nodes }, { port: links }]
      from:
        - podSelector:
            matchLabels: {{ include "store.labels" . }}
{{- end }}
