# Required: the image of your service.
image: ""
# The number of pods. `helm upgrade` drains the pods that a lower number removes.
replicas: 3
# Runs `akkapaxos init` at install, unless the release has volumes already, or Helm cannot look for them.
init: true
# Requires an even spread over at least three zones, and gives no zone two replicas of a group.
# Pods need their node's label topology.kubernetes.io/zone, which the feature gate PodTopologyLabelsAdmission copies.
zones: false
# The cluster's name, which keeps an empty pod from joining another cluster. Empty: the service's default.
clusterName: ""
repairAfter: 5m
port: 8080
# The paths of MapHealthChecks, on a second port that the Service does not expose.
probes: { port: 8081, ready: /readyz, live: /livez }
# A node sizes its memory budget by the limit (docs/reference/limits.md). Without limits.memory, a new, empty release is limited to its
# request, but to at least 1Gi. A release that has data from before gets no limit until you set one.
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
# An upgrade with a larger size expands the volumes, if their storage class allows it.
storage: { size: 8Gi, className: "" }
backup:
  # An existing ReadWriteMany claim, which the sidecar mounts at /backups.
  claim: ""
  # A cron schedule, such as "0 3 * * *". Empty: no backups are saved.
  schedule: ""
  # The file is RELEASE-SUFFIX.backup, and this is the suffix as a format of `date`. By default, each day of the week has one file.
  suffix: "%a"
# A file in backup.claim. While this is set, no pod runs, and Jobs restore the file into new volumes.
restore: { file: "" }
# How long a pod keeps serving after its deletion, while the Service stops sending calls to it.
preStopSeconds: 5
# Keep it above preStopSeconds plus the host's shutdown timeout (30 s), in which a pod gets groups repaired that would lose their majority.
terminationGracePeriodSeconds: 60
# Refuses an upgrade that would stop a majority by restarting a ready pod while others are down.
rolloutCheck: true
# Admits only the release's pods to the peer ports.
networkPolicy: true
# Additions to the pod and its main container, for example for TLS.
env: []
envFrom: []
volumes: []
volumeMounts: []
imagePullSecrets: []
nodeSelector: {}
tolerations: []
affinity: {}
podAnnotations: {}
serviceAnnotations: {}
# An existing service account for the pods. Its token is mounted only with automountToken.
serviceAccount: { name: "", automountToken: false }
