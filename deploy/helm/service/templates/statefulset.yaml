{{- $replicas := int .Values.replicas }}
{{- if lt $replicas 3 }}{{ fail "replicas must be at least 3, the size of the placement group" }}{{ end }}
{{- $volumes := int (include "service.volumes" .) }}
{{- if and .Release.IsInstall (lt $replicas $volumes) }}
{{- fail (printf "%d volumes were kept: install with replicas=%d, or delete the volumes of drained pods" $volumes $volumes) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
spec:
  serviceName: {{ .Release.Name }}-peers
  replicas: {{ $replicas }}
  # No pod is ready without a majority.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "service.labels" . }}
  template:
    metadata:
      labels: {{ include "service.labels" . }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 2379
        runAsGroup: 2379
        fsGroup: 2379
        fsGroupChangePolicy: OnRootMismatch # keeps the files at mode 0600
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "service.labels" . }}
        {{- if .Values.zones }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{ include "service.labels" . }}
        {{- end }}
      {{- if .Values.zones }}
      # Without the label, each node would silently be its own zone.
      initContainers:
        - name: check-zone
          image: {{ .Values.admin.image | quote }}
          command: [sh, -c, ': "${ZONE:?the pod has no label topology.kubernetes.io/zone}"']
          env:
            - name: ZONE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
          resources: {{ toJson .Values.admin.resources }}
          securityContext: {{ include "service.restricted" . }}
      {{- end }}
      containers:
        - name: service
          image: {{ required "set image to the image of your service" .Values.image | quote }}
          ports:
            - { name: http, containerPort: {{ .Values.port }} }
            - { name: probes, containerPort: {{ .Values.probes.port }} }
            - { name: nodes, containerPort: 4053 }
            - { name: links, containerPort: 5053 }
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: ASPNETCORE_URLS, value: "http://*:{{ .Values.port }};http://*:{{ .Values.probes.port }}" }
            - { name: DOTNET_GCgen0size, value: "4000000" }
            - { name: Akka__Remote__DotNetty__Tcp__Hostname, value: "$(POD_NAME).{{ include "service.domain" . }}" }
            - { name: Akka__Remote__DotNetty__Tcp__BindHostname, value: 0.0.0.0 }
            - { name: Akka__Remote__DotNetty__Tcp__Port, value: "4053" }
            {{- range until 3 }}
            - name: Akka__Cluster__SeedNodes__{{ . }}
              value: akka.tcp://akkapaxos@{{ $.Release.Name }}-{{ . }}.{{ include "service.domain" $ }}:4053
            {{- end }}
            - { name: AkkaPaxos__DataDirectory, value: /var/lib/akkapaxos/data }
            - { name: AkkaPaxos__Placement__Bootstrap, value: "false" }
            - { name: AkkaPaxos__Placement__RepairAfter, value: {{ .Values.repairAfter | quote }} }
            {{- if .Values.zones }}
            - name: AkkaPaxos__Placement__Zone
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
            {{- end }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          startupProbe:
            httpGet: { path: {{ quote .Values.probes.live }}, port: probes }
            periodSeconds: 2
            failureThreshold: 180
          livenessProbe:
            httpGet: { path: {{ quote .Values.probes.live }}, port: probes }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: {{ quote .Values.probes.ready }}, port: probes }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext: {{ include "service.restricted" . }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/akkapaxos }
            - { name: temporary, mountPath: /tmp }
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
        # Commands run here, so the admin token never leaves the pod.
        - name: admin
          image: {{ required "set admin.image to your build of deploy/Dockerfile" .Values.admin.image | quote }}
          command: [sh, -c, "trap 'exit 0' TERM; sleep infinity & wait"]
          env:
            - { name: AKKAPAXOS_ENDPOINTS, value: "localhost:{{ .Values.port }}{{ .Values.admin.prefix }}" }
            {{- range .Values.admin.env }}
            - {{ toJson . }}
            {{- end }}
          resources: {{ toJson .Values.admin.resources }}
          securityContext: {{ include "service.restricted" . }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/akkapaxos, readOnly: true }
            - { name: temporary, mountPath: /tmp }
      volumes:
        - { name: temporary, emptyDir: {} }
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
