"""The kinds of objects that run pods. A further kind with a pod template needs only a row here."""

from dataclasses import dataclass
from enum import Enum, auto

from service_precheck.kubernetes.kinds import built_in, split_kind
from service_precheck.stack.model.api.meta import Reference


class Lifetime(Enum):
    """How long a kind keeps its pods."""

    # It replaces each pod that ends.
    ENDLESS = auto()
    # It is done once its pods have succeeded.
    TASK = auto()
    # It starts tasks from time to time.
    SCHEDULE = auto()
    # It is a single pod, which nothing replaces.
    POD = auto()


@dataclass(frozen=True)
class WorkloadKind:
    """A kind of workload. The defaults fit a controller that keeps some equal pods running.

    template: the path of the pod template.
    has_replicas: True if `spec.replicas` sets the number of pods.
    numbers_pods: True if the pods have the names NAME-0, NAME-1 and so on.
    covers_nodes: True if it runs one pod on each suitable node.
    revision_label: if the kind owns its pods through ReplicaSets, the pods' label with the hash at
        the end of a ReplicaSet's name.
    service_labels: the labels by which a Service may choose pods, although the template lacks them.
    is_part: True if another workload nearly always owns it, so that nobody needs to list it.
    restart, resume, retry: kubectl's arguments for these actions, with `{}` for the name, or "".
    """

    name: str
    plural: str
    group: str
    lifetime: Lifetime = Lifetime.ENDLESS
    template: tuple[str, ...] = ("spec", "template")
    has_replicas: bool = True
    numbers_pods: bool = False
    covers_nodes: bool = False
    revision_label: str = ""
    service_labels: tuple[str, ...] = ()
    is_part: bool = False
    restart: str = ""
    resume: str = ""
    retry: str = ""

    @property
    def is_custom(self) -> bool:
        """True if a cluster has this kind only with its CustomResourceDefinition."""
        return "." in self.group

    @property
    def has_replica_sets(self) -> bool:
        """True if the kind creates a ReplicaSet for each revision of its template."""
        return bool(self.revision_label)

    @property
    def singular(self) -> str:
        """The kind in a `kube:` target."""
        name = self.name.lower()
        return f"{name}.{self.group}" if self.is_custom else name

    @property
    def resource(self) -> str:
        """The argument of `kubectl get`."""
        return f"{self.plural}.{self.group}" if self.is_custom else self.plural


POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name"

WORKLOAD_KINDS = (
    WorkloadKind(
        "Deployment",
        "deployments",
        "apps",
        revision_label="pod-template-hash",
        restart="rollout restart deployment/{}",
        resume="rollout resume deployment/{}",
    ),
    WorkloadKind(
        "StatefulSet",
        "statefulsets",
        "apps",
        numbers_pods=True,
        service_labels=(POD_NAME_LABEL, "apps.kubernetes.io/pod-index"),
        restart="rollout restart statefulset/{}",
    ),
    WorkloadKind(
        "DaemonSet",
        "daemonsets",
        "apps",
        has_replicas=False,
        covers_nodes=True,
        restart="rollout restart daemonset/{}",
    ),
    WorkloadKind("ReplicaSet", "replicasets", "apps", is_part=True),
    WorkloadKind("ReplicationController", "replicationcontrollers", ""),
    WorkloadKind("Job", "jobs", "batch", Lifetime.TASK, has_replicas=False),
    WorkloadKind(
        "CronJob",
        "cronjobs",
        "batch",
        Lifetime.SCHEDULE,
        template=("spec", "jobTemplate", "spec", "template"),
        has_replicas=False,
    ),
    WorkloadKind("Pod", "pods", "", Lifetime.POD, template=(), has_replicas=False),
    WorkloadKind(
        "Rollout",
        "rollouts",
        "argoproj.io",
        revision_label="rollouts-pod-template-hash",
        service_labels=("rollouts-pod-template-hash",),
        restart="argo rollouts restart {}",
        resume="argo rollouts promote {}",
        retry="argo rollouts retry rollout {}",
    ),
)


def workload_kind(reference: Reference) -> WorkloadKind | None:
    """Return the kind of an object if it is a workload, or else None.

    A built-in kind counts in any API group, because old versions and forks keep its fields.
    """
    fallback = None
    for kind in WORKLOAD_KINDS:
        if kind.name.lower() != reference.kind:
            continue
        if kind.group == reference.group:
            return kind
        if not kind.is_custom:
            fallback = kind
    return fallback


def workload_kind_named(word: str) -> WorkloadKind | None:
    """Return the kind that kubectl takes a word for, such as `deploy` or `rollouts.argoproj.io`."""
    name, _, group = split_kind(word.lower())
    if known := built_in(word):
        name = known.name
    for kind in WORKLOAD_KINDS:
        if name in (kind.name.lower(), kind.plural) and (known or group in ("", kind.group)):
            return kind
    return None
