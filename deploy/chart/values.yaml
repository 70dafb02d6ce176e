# The image that `npm run image` builds. Without a value it is dwcp:<appVersion>.
image: ""
imagePullSecrets: []

replicas: 3
# How many pods are members from the start. It must never change: add later pods with `dwcp cluster add`.
founders: 3

# true allows only the post-quantum key exchange.
postQuantum: false
# Further flags of `dwcp node`, such as [--allow-fetch, example.com].
extraArgs: []

api:
  # The name of a Secret of the type kubernetes.io/tls. With it the HTTP API is served at <release>-api:7480.
  tlsSecret: ""

storage:
  size: 10Gi
  className: ""
  # A node's lock does not hold between pods. Use ReadWriteOnce only if the driver lacks this mode.
  accessMode: ReadWriteOncePod

# A node offers its limits to workloads.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { cpu: "2", memory: 1Gi }
nodeSelector: {}
tolerations: []
clusterDomain: cluster.local

# A second kube-scheduler that asks `dwcp kube extender`. Pods choose it with `schedulerName: <release>`.
scheduler:
  enabled: false
  # Without a value it is Kubernetes' own image, in the version of the cluster.
  image: ""
  # Such as packing=1,cost=1.
  objectives: ""
  # The chosen node gets 100 points times this. The scheduler's own rules give up to 100 to 300 each.
  weight: 5
