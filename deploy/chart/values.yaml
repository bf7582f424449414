# The image of the gate. Each annotated pod must be able to pull it.
image: service-precheck
# The policy adds this Secret to the imagePullSecrets of each pod that gets a gate.
# The Secret must exist in the pod's namespace.
pullSecret: ""
# With true, a node pulls the application's image before the gate starts, instead of after it opens.
# This adds an image volume to the pod. Kyverno's restricted policy rejects such volumes, and a
# registry that does not answer keeps the gate from starting.
pullEarly: false
# The policy changes only the pods in these namespaces. An empty list means all namespaces.
namespaces: []
# Let `helm template` use the beta API of Kubernetes 1.34 and 1.35.
# With a cluster, the chart chooses the API itself, and ignores this value.
beta: false
# With false, new pods get no gate. The policy stays in the cluster, so this needs no pruning.
enabled: true
# Before an installation or upgrade, a Job in the release's namespace checks that the image runs.
# Skip it if it cannot run there, for example because that namespace lacks the pull Secret.
skipImageCheck: false
prometheusRule:
  # Install the alerts about gates. They need the Prometheus Operator and kube-state-metrics.
  enabled: false
  # These labels must match the ruleSelector of your Prometheus, for example {release: kube-prometheus-stack}.
  labels: {}
  # This namespace must match its ruleNamespaceSelector. The default is the release's namespace.
  namespace: ""
