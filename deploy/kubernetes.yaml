# A three-node AkkaPaxos cluster for Kubernetes 1.28 or later. docs/cluster/deploying.md explains the settings.
#   kubectl apply -f deploy/kubernetes.yaml

# The headless service for peer DNS names: akkapaxos-1.akkapaxos, akkapaxos-2.akkapaxos, akkapaxos-3.akkapaxos.
apiVersion: v1
kind: Service
metadata:
  name: akkapaxos
  labels: { app: akkapaxos }
spec:
  clusterIP: None
  # Nodes must resolve each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: akkapaxos }
  ports:
    - { name: nodes, port: 4053 }
    - { name: links, port: 5053 }
---
# The client service, which routes to ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: akkapaxos-client
  labels: { app: akkapaxos }
spec:
  selector: { app: akkapaxos }
  ports:
    - { name: clients, port: 2379 }
---
# Peer ports are unauthenticated without TLS, so only the nodes may reach them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: akkapaxos
spec:
  podSelector:
    matchLabels: { app: akkapaxos }
  ingress:
    - ports: [{ port: clients }, { port: metrics }]
    - ports: [{ port: nodes }, { port: links }]
      from:
        - podSelector:
            matchLabels: { app: akkapaxos }
---
# Evict one pod at a time, to keep a majority.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: akkapaxos
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: akkapaxos }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: akkapaxos
  labels: { app: akkapaxos }
spec:
  serviceName: akkapaxos
  replicas: 3
  # The pod's ordinal is the node ID, and IDs start at 1.
  ordinals: { start: 1 }
  # Bootstrap needs all initial members, so pods must start in parallel.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: akkapaxos }
  template:
    metadata:
      labels: { app: akkapaxos }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 2379
        runAsGroup: 2379
        fsGroup: 2379
        fsGroupChangePolicy: OnRootMismatch # keeps the files at mode 0600
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: akkapaxos }
      containers:
        - name: node
          image: akkapaxos
          imagePullPolicy: IfNotPresent
          env:
            - name: AKKAPAXOS__NODE_ID
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            - name: AKKAPAXOS__MEMBERS
              value: >-
                [{ id = 1, address = "akka.tcp://akkapaxos@akkapaxos-1.akkapaxos:4053" },
                { id = 2, address = "akka.tcp://akkapaxos@akkapaxos-2.akkapaxos:4053" },
                { id = 3, address = "akka.tcp://akkapaxos@akkapaxos-3.akkapaxos:4053" }]
            - name: AKKAPAXOS__KV__QUOTA
              value: 512 MiB
            # Probes and Prometheus use this port, so the client port can require certificates.
            - name: AKKAPAXOS__GATEWAY__METRICS_PORT
              value: "2381"
          ports:
            - { name: clients, containerPort: 2379 }
            - { name: metrics, containerPort: 2381 }
            - { name: nodes, containerPort: 4053 }
            - { name: links, containerPort: 5053 }
          # Before it opens any port, the node may wait five minutes for DNS.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            failureThreshold: 180
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            # .NET's heap gets 75 % of the limit, and a full store needs 4 x quota + 512 MiB of it (docs/reference/limits.md).
            requests: { cpu: 500m, memory: 3584Mi }
            limits: { memory: 3584Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/akkapaxos }
            - { name: temporary, mountPath: /tmp }
      volumes:
        - name: temporary
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
