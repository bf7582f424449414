"""The API groups of well-known kinds, for messages about kinds that lack their group."""

# The names of each group's kinds. Some are short names, such as `pdb`.
_KINDS = {
    "acid.zalan.do": "postgresql",
    "admissionregistration.k8s.io": "mutatingwebhookconfiguration validatingwebhookconfiguration",
    "apiregistration.k8s.io": "apiservice",
    "argoproj.io": (
        "analysisrun application applicationset appproject cronworkflow rollout workflow"
    ),
    "autoscaling": "horizontalpodautoscaler hpa",
    "bitnami.com": "sealedsecret",
    "cdi.kubevirt.io": "datavolume",
    "cert-manager.io": "cert certificate certificaterequest clusterissuer issuer",
    "cluster.x-k8s.io": "machine machinedeployment machineset",
    "coordination.k8s.io": "lease",
    "elasticsearch.k8s.elastic.co": "elasticsearch",
    "external-secrets.io": (
        "clusterexternalsecret clustersecretstore externalsecret pushsecret secretstore"
    ),
    "gateway.networking.k8s.io": "gatewayclass grpcroute httproute",
    "helm.toolkit.fluxcd.io": "helmrelease hr",
    "kafka.strimzi.io": "kafka kafkaconnect kafkaconnector kafkatopic kafkauser",
    "karpenter.sh": "nodeclaim nodepool",
    "keda.sh": "scaledjob scaledobject",
    "kubeflow.org": "notebook",
    "kubevirt.io": "virtualmachine virtualmachineinstance vm vmi",
    "kustomize.toolkit.fluxcd.io": "ks kustomization",
    "kyverno.io": "clusterpolicy",
    "metallb.io": "ipaddresspool",
    "monitoring.coreos.com": "alertmanager podmonitor prometheus prometheusrule servicemonitor",
    "networking.istio.io": "destinationrule serviceentry virtualservice",
    "operator.tigera.io": "tigerastatus",
    "operators.coreos.com": "catalogsource clusterserviceversion csv installplan subscription",
    "pkg.crossplane.io": "provider",
    "policy": "pdb poddisruptionbudget",
    "postgresql.cnpg.io": "cluster pooler",
    "postgres-operator.crunchydata.com": "postgrescluster",
    "rabbitmq.com": "rabbitmqcluster",
    "serving.kserve.io": "inferenceservice",
    "snapshot.storage.k8s.io": "volumesnapshot",
    "source.toolkit.fluxcd.io": (
        "gitrepo gitrepository helmchart helmrepo helmrepository ocirepo ocirepository"
    ),
    "sparkoperator.k8s.io": "sparkapplication",
    "tekton.dev": "pipelinerun taskrun",
}


def group_of(word: str) -> str:
    """Return the API group of a kind in the singular or plural, or "" if it is unknown."""
    word = word.lower()
    names = {word, word.removesuffix("s"), word.removesuffix("es")}
    if word.endswith("ies"):
        names.add(f"{word[:-3]}y")
    return next((group for group, kinds in _KINDS.items() if names & set(kinds.split())), "")
