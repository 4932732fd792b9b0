# Required: the image of your service.
image: ""
# The number of pods. `helm upgrade` drains the pods that a lower number removes.
replicas: 3
# Runs `akkapaxos init` at install, unless the release has volumes already.
init: true
# Requires an even spread over at least three zones, and gives no zone two replicas of a group.
# Pods need their node's label topology.kubernetes.io/zone, which the feature gate PodTopologyLabelsAdmission copies.
zones: false
repairAfter: 5m
port: 8080
# The paths of MapHealthChecks, on a second port that the Service does not expose.
probes: { port: 8081, ready: /readyz, live: /livez }
resources:
  requests: { cpu: 500m, memory: 1Gi }
# The sidecar in which `akkapaxos` runs.
admin:
  # Required: your build of deploy/Dockerfile.
  image: ""
  # The prefix of MapPaxos.
  prefix: /paxos
  # If MapPaxos has a policy, set AKKAPAXOS_TOKEN from a Secret here.
  env: []
  # The limit for each pod. Give helm a --timeout that covers all of them.
  drainTimeout: 30m
  # Jobs reach the sidecar with `kubectl exec`.
  kubectlImage: registry.k8s.io/kubectl:v1.34.3
  resources:
    requests: { cpu: 10m, memory: 64Mi }
storage: { size: 8Gi, className: "" }
# Admits only the release's pods to the peer ports.
networkPolicy: true
# Additions to the pod and its main container, for example for TLS.
env: []
volumes: []
volumeMounts: []
imagePullSecrets: []
nodeSelector: {}
tolerations: []
