"""A pod, in a manifest or in a cluster, and its storage. Times are in seconds since 1970."""

from functools import cached_property

from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.api.pods import PodStatus

from .base import Object
from .workload_kinds import WORKLOAD_KINDS
from .workloads import Workload


class Pod(Workload):
    """A pod. `state` is its field `status`."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.state = self._read(PodStatus, "status")

    @cached_property
    def owner(self) -> Reference | None:
        """The workload or the operator's object that the pod belongs to, or None."""
        controller = self.controller
        if controller is None or controller.kind != "replicaset":
            return controller
        # A workload names each of its ReplicaSets after itself, so nobody has to request these.
        for kind in WORKLOAD_KINDS:
            revision = self.labels.get(kind.revision_label)
            if revision and controller.name.endswith(f"-{revision}"):
                name = controller.name.removesuffix(f"-{revision}")
                return Reference(kind.group, kind.name.lower(), self.namespace, name)
        return controller

    @cached_property
    def revision(self) -> str:
        """A text that is the same for all pods of a workload that have the same template."""
        for kind in WORKLOAD_KINDS:
            if kind.revision_label in self.labels:
                return self.labels[kind.revision_label]
        return self.labels.get("controller-revision-hash", "")

    @property
    def is_active(self) -> bool:
        """True unless the pod has ended or is being deleted."""
        if self.metadata.deletion_timestamp:
            return False
        return self.state.phase not in ("Succeeded", "Failed")

    @property
    def was_stopped(self) -> bool:
        """True if Kubernetes itself has stopped the pod, for example by an eviction."""
        return bool(self.state.reason)

    @property
    def pull_secrets(self) -> tuple[Reference, ...]:
        """The Secrets with credentials for registries, including those of its service account."""
        secrets = self.pod.image_pull_secrets
        return tuple(Reference("", "secret", self.namespace, secret.name) for secret in secrets)

    @property
    def node(self) -> str:
        """The name of the pod's node, or "" if it has none yet."""
        return self.pod.node_name

    @property
    def ready_since(self) -> float:
        """The time at which the pod became ready, or 0 if it is not ready."""
        ready = self.condition("Ready")
        return ready.last_transition_time if ready.is_true else 0.0


class Claim(Object):
    """A PersistentVolumeClaim. It `is_bound` once it has a volume."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.is_bound = self._read(str, "status", "phase") == "Bound"
