"""The objects that run pods."""

import re
from collections.abc import Mapping
from enum import StrEnum
from functools import cached_property
from typing import Self

from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.api.injection import (
    future_gate,
    future_position,
    without_wrappers,
)
from service_precheck.stack.model.api.meta import Labels, Reference
from service_precheck.stack.model.api.pods import PodSpec, PodTemplate
from service_precheck.stack.model.api.sources import Source, SourceKind
from service_precheck.stack.model.api.workloads import WorkloadSpec, WorkloadStatus

from .base import Object
from .workload_kinds import Lifetime, WorkloadKind, workload_kind

# If a StatefulSet has more replicas, the names of its pods count as unknown.
MAX_NAMES = 1000
# A Deployment names its newest ReplicaSet only in the message of a condition.
_REPLICA_SET = re.compile(r'"[\w.-]+-(\w+)"')


class Where(StrEnum):
    """A part of a pod in which a program runs."""

    INIT = "init container"
    MAIN = "container"
    SIDECAR = "sidecar"
    READINESS_PROBE = "readiness probe"
    STARTUP_PROBE = "startup probe"


PROBES = (Where.READINESS_PROBE, Where.STARTUP_PROBE)


class Inactivity(StrEnum):
    """Why a workload starts no pods. The value follows its name in a sentence."""

    SCALED_TO_ZERO = "is scaled to 0"
    SUSPENDED = "is suspended"
    PAUSED = "is paused"


class Workload(Object):
    """An object that creates pods, or a single pod.

    traits: its row in the table of workload kinds.
    template_owner: the object in whose manifest the template is. See `WorkloadRef`.
    """

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.spec = self._read(WorkloadSpec, "spec")
        self.traits = self._traits()
        self.status = self._try_to_read(WorkloadStatus, "status")
        self.template = without_wrappers(self._read(PodTemplate, *self.traits.template))
        self.template_owner: Workload = self

    def _traits(self) -> WorkloadKind:
        traits = workload_kind(self.reference)
        assert traits is not None
        return traits

    def with_template_of(self, owner: Workload) -> Self:
        """Return a copy that runs the template of another workload."""
        twin = type(self)(self._document)
        twin.template = owner.template
        twin.template_owner = owner
        return twin

    @property
    def missing_template(self) -> Reference | None:
        """The object in `workloadRef`, if the stack has no template from it."""
        if self.spec.workload_ref is None or self.pod.containers:
            return None
        return self.template_source

    @property
    def lifetime(self) -> Lifetime:
        """How long the workload keeps its pods."""
        return self.traits.lifetime

    @property
    def pod(self) -> PodSpec:
        """The spec of the workload's pods."""
        return self.template.spec

    @property
    def image_name(self) -> str:
        """The image of the first container, without the registry and the tag, or ""."""
        if not self.pod.containers:
            return ""
        return self.pod.containers[0].image_name

    @property
    def labels(self) -> Labels:
        """The labels of the workload's pods."""
        return self.template.metadata.labels

    @cached_property
    def containers(self) -> Mapping[Container, Where]:
        """The containers in the order of their start, each with INIT, SIDECAR or MAIN."""
        init_containers = list(self.pod.init_containers)
        if self.injected_gate:
            init_containers.insert(future_position(self.template), self.injected_gate)
        found: dict[Container, Where] = {}
        for container in init_containers:
            found[container] = Where.SIDECAR if container.restart_policy == "Always" else Where.INIT
        return found | dict.fromkeys(self.pod.containers, Where.MAIN)

    def container(self, name: str) -> Container:
        """Return the container with a name. Raises KeyError if there is none."""
        by_name = {container.name: container for container in self.containers}
        return by_name[name]

    @cached_property
    def injected_gate(self) -> Container | None:
        """The container that the admission policy will add for the annotation, or None."""
        return None if self.is_live_pod else future_gate(self.template)

    @property
    def is_live_pod(self) -> bool:
        """True for a pod in a cluster, unlike a manifest or a template."""
        return bool(self.template.metadata.uid)

    @property
    def account(self) -> str:
        """The name of the pods' service account."""
        return self.pod.service_account_name or self.pod.service_account or "default"

    @cached_property
    def aliases(self) -> Mapping[str, str]:
        """The names in the pods' `hostAliases`, each with its first address."""
        addresses: dict[str, str] = {}
        for alias in self.pod.host_aliases:
            for name in alias.hostnames:
                addresses.setdefault(name, alias.ip)
        return addresses

    @property
    def sources(self) -> list[Source]:
        """The ConfigMaps and Secrets in the pods' variables and volumes."""
        found = []
        for container in self.containers:
            found += container.variable_sources
        for volume in self.pod.volumes:
            found += volume.sources
        return found

    @property
    def uses_config_maps(self) -> bool:
        """True if the pods refer to a ConfigMap, besides the one that every pod gets."""
        names = {source.name for source in self.sources if source.kind is SourceKind.CONFIG_MAP}
        return bool(names - {"", "kube-root-ca.crt"})

    @property
    def replicas(self) -> int:
        """The number of pods that the workload should have."""
        return 1 if self.spec.replicas is None else self.spec.replicas

    @property
    def inactivity(self) -> Inactivity | None:
        """Why the workload starts no pods, or None if it does."""
        if self.traits.has_replicas and self.replicas == 0:
            return Inactivity.SCALED_TO_ZERO
        if self.spec.suspend:
            return Inactivity.SUSPENDED
        # A paused Deployment keeps the pods that it has, but a new one never gets any.
        if self.spec.paused and not self.status.replicas:
            return Inactivity.PAUSED
        return None

    @property
    def queue(self) -> str:
        """The queue in which Kueue suspends the workload until its turn, or ""."""
        return self.metadata.labels.get("kueue.x-k8s.io/queue-name", "")

    @property
    def template_source(self) -> Reference:
        """The object that should have the pod template, even if the stack lacks it."""
        if self.spec.workload_ref is None:
            return self.reference
        return self.spec.workload_ref.seen_from(self.namespace)

    @property
    def preview_services(self) -> set[str]:
        """The names of the Services that need pods only during an update."""
        strategy = self.spec.strategy
        return {strategy.canary.canary_service, strategy.blue_green.preview_service} - {""}

    @property
    def has_stale_status(self) -> bool:
        """True if the status describes an older spec."""
        observed = str(self.status.observed_generation)
        return observed.isdecimal() and int(observed) < self.metadata.generation

    @property
    def has_failed(self) -> bool:
        """True for a Job or a pod that has failed, and will not try again."""
        has_given_up = self.condition("Failed").is_true or self.condition("FailureTarget").is_true
        return has_given_up or self.status.phase == "Failed"

    @property
    def has_succeeded(self) -> bool:
        """True for a Job or a pod that has ended well."""
        return self.condition("Complete").is_true or self.status.phase == "Succeeded"

    @property
    def is_aborted(self) -> bool:
        """True if the controller has given up an update, and returns to the stable version."""
        return self.status.abort or self.condition("Progressing").reason == "RolloutAborted"

    @property
    def awaits_promotion(self) -> bool:
        """True if the controller reports a pause in a gradual update."""
        return bool(self.status.pause_conditions) or self.status.phase == "Paused"

    @property
    def newest_revision(self) -> str | None:
        """The `revision` of the pods in the newest ReplicaSet, or None if the status lacks it."""
        if self.status.current_pod_hash:
            return self.status.current_pod_hash
        found = _REPLICA_SET.search(self.condition("Progressing").message)
        return found[1] if found else None

    @cached_property
    def pod_names(self) -> tuple[str, ...]:
        """The names of the pods if they are known in advance: for a StatefulSet and a Pod."""
        if self.lifetime is Lifetime.POD:
            return (self.name,)
        if not self.traits.numbers_pods or self.replicas > MAX_NAMES:
            return ()
        first = self.spec.ordinals.start
        return tuple(f"{self.name}-{ordinal}" for ordinal in range(first, first + self.replicas))

    @property
    def pods_below_partition(self) -> tuple[str, ...]:
        """The names of the pods that a rolling update leaves at their old revision."""
        return self.pod_names[: self.spec.update_strategy.rolling_update.partition]

    @property
    def updates_on_delete(self) -> bool:
        """True if a pod keeps its old revision until somebody deletes it."""
        return self.spec.update_strategy.type == "OnDelete"

    @property
    def is_ordered(self) -> bool:
        """True if each pod starts only after the one before it is ready."""
        return self.traits.numbers_pods and self.spec.pod_management_policy != "Parallel"


class ControllerRevision(Object):
    """One `template` of a StatefulSet or a DaemonSet. The latest has the highest `number`."""

    def __init__(self, document: Document) -> None:
        super().__init__(document)
        self.number = self._read(int, "revision")
        self.template = self._try_to_read(PodTemplate, "data", "spec", "template")
