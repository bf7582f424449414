"""Find out who waits for whom, and which pods can never start.

A pod goes through three stages: it has an address, its containers have started, and it is ready. A
stage is reached when everything that it needs is reached. Stages that are never reached belong to a
cycle, or need one.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from graphlib import CycleError, TopologicalSorter

from service_precheck.kubernetes.kinds import built_in
from service_precheck.kubernetes.objects import text
from service_precheck.protocols.kube.options import Spec
from service_precheck.targets.groups import Node, leaves
from service_precheck.targets.target import Target

from .names import place_of
from .objects import Object, Service, Stack, Workload
from .orders import orders
from .selectors import selected
from .waits import (
    ContainerWait,
    Where,
    containers,
    waits,
)

# The conditions that only a ready pod has. It may have others, such as PodScheduled, while it still
# waits.
_READY = frozenset(("containersready", "containersready=true", "ready", "ready=true"))


class Milestone(StrEnum):
    """What a pod reaches during its start, in this order."""

    ADDRESS = "address"
    STARTED = "started"
    READY = "ready"


@dataclass(frozen=True)
class Stage:
    """A stage of a workload's pods. For a StatefulSet, `pod` is the name of one pod."""

    workload: Workload
    milestone: Milestone
    pod: str = ""


def stages(workload: Workload, milestone: Milestone) -> list[Stage]:
    """Return a stage of each of a workload's pods, or one stage if their names are unknown."""
    return [Stage(workload, milestone, pod) for pod in workload.pods or ("",)]


@dataclass(frozen=True)
class Need:
    """What a stage needs: at least `count` of its `parts`, which are stages or further needs.

    `reason` is the wait of a container, or a sentence about an order that Kubernetes or Helm keeps.
    It is None for the stages of the same pod. `remedy` is the way to change the order of Helm or
    Argo CD.
    """

    parts: Sequence[Need | Stage]
    count: int = 1
    reason: ContainerWait | str | None = None
    remedy: str = ""

    def is_met(self, reached: set[Stage]) -> bool:
        """Return True if enough of the parts are reached."""
        met = sum(
            part in reached if isinstance(part, Stage) else part.is_met(reached)
            for part in self.parts
        )
        return met >= self.count

    def missing(self, reached: set[Stage]) -> Iterator[Stage]:
        """Yield the stages whose absence keeps this need from being met."""
        for part in self.parts:
            if isinstance(part, Stage):
                if part not in reached:
                    yield part
            elif not part.is_met(reached):
                yield from part.missing(reached)


_MET = Need((), 0)


class Startup:
    """Who waits for whom in a stack. `waits` contains what each workload waits for."""

    def __init__(self, stack: Stack) -> None:
        self.stack = stack
        self.waits: dict[Workload, tuple[ContainerWait, ...]] = {}
        self._needs: dict[Stage, list[Need]] = {}
        for workload in stack.workloads:
            # If the files contain a workload twice, the last one counts.
            self.waits.pop(workload, None)
            self.waits[workload] = tuple(waits(workload, stack))
        for workload in self.waits:
            self._add(workload)
        for order in orders(list(self.waits)):
            need = Need(
                stages(order.first, Milestone.READY)[-1:], reason=order.why, remedy=order.remedy
            )
            for address in stages(order.then, Milestone.ADDRESS):
                self._needs[address].append(need)
        self._reached: set[Stage] = set()
        before = -1
        while len(self._reached) > before:
            before = len(self._reached)
            # Each stage counts at once, so one round is enough for all pods of a StatefulSet.
            for stage, needs in self._needs.items():
                if stage not in self._reached and all(need.is_met(self._reached) for need in needs):
                    self._reached.add(stage)

    def _add(self, workload: Workload) -> None:
        """Add the stages of a workload, as if its waits were the only problem."""
        before: Stage | None = None
        for pod in workload.pods or ("",):
            address, started, ready = (Stage(workload, milestone, pod) for milestone in Milestone)
            self._needs[address] = []
            if before is not None and workload.is_ordered:
                order = f"Kubernetes starts {pod} only after {before.pod} is ready"
                self._needs[address].append(Need((before,), reason=order))
            self._needs[started] = [Need((address,))]
            self._needs[ready] = [Need((started,))]
            for wait in self.waits[workload]:
                if wait.is_sure and (held := _held_back(wait, workload)):
                    need = Need((self._of_node(wait.node, wait, workload),), reason=wait)
                    self._needs[Stage(workload, held, pod)].append(need)
            before = ready

    def _of_node(self, node: Node, wait: ContainerWait, workload: Workload) -> Need:
        if isinstance(node, Target):
            if node.flag("optional"):
                return _MET
            stages = self._stages(node, wait, workload)
            return Need(stages) if stages else _MET
        if node.kind == "not" or node.option("optional"):
            return _MET
        return Need([self._of_node(member, wait, workload) for member in node.members], node.need)

    def _stages(self, target: Target, wait: ContainerWait, workload: Workload) -> list[Stage]:
        """Return the stages of which a target needs one.

        The list is empty if the files do not show this.
        """
        if target.scheme.name == "kube":
            if target.text("selector"):
                return self._selected(target, workload)
            found = object_of(target, workload, self.stack)
            if isinstance(found, Service) and not found.is_external:
                return list(self._behind(found, "", is_name=False))
            if not isinstance(found, Workload):
                return []
            spec = Spec.from_target(target)
            if found.kind == "Pod" or found.name != spec.name:
                return [Stage(found, Milestone.READY, spec.name)] * (
                    _is_about_ready(spec) and spec.name in found.pods
                )
            return stages(found, Milestone.READY)[-1:]
        place = place_of(target.host, workload.namespace, self.stack)
        service = place and self.stack.services.get((place.namespace, place.service))
        is_name = target.scheme.name == "dns" and not wait.connects
        if not place or not service or service.is_external or (is_name and not service.is_headless):
            return []
        return list(self._behind(service, place.pod, is_name=is_name))

    def _selected(self, target: Target, workload: Workload) -> list[Stage]:
        """Return the stages of which a target with a selector needs one, if this is certain.

        The gate needs all selected objects that exist, but it may open before the others are
        created. So one object can be enough, unless the gate's own workload is selected, which
        always exists.
        """
        spec = Spec.from_target(target)
        kind = built_in(spec.kind)
        if kind is None or spec.absent or spec.exists or not _is_about_ready(spec):
            return []
        # Objects outside the files, such as the pods of the last release, may be enough for `min`.
        if (
            (spec.min_ready and not spec.needs_all)
            or target.text("kubeconfig")
            or target.text("context")
        ):
            return []
        namespace = spec.namespace or workload.namespace
        near = (
            candidate
            for candidate in self.waits
            if spec.all_namespaces or candidate.namespace == namespace
        )
        found = selected(kind.name, spec.selector, near)
        if workload in found:
            found = [workload]
        elif not self.stack.is_complete:
            return []
        if any(candidate.is_off for candidate in found):
            return []
        return [
            stage
            for candidate in found
            for stage in stages(
                candidate,
                Milestone.ADDRESS
                if kind.name != "job" and self._is_ready_early(candidate)
                else Milestone.READY,
            )
        ]

    def _is_ready_early(self, workload: Workload) -> bool:
        """Return True if a workload's pods may be Ready while a main container still waits."""
        waiting = {wait.container for wait in self.waits[workload] if wait.where == Where.MAIN}
        return any(
            text(container, "name") in waiting
            and not {"readinessProbe", "startupProbe"} & set(container)
            for container, _ in containers(workload)
        )

    def _behind(self, service: Service, pod: str, *, is_name: bool) -> Iterator[Stage]:
        """Yield the stages in which a Service, or one pod behind it, can be used."""
        stage = Milestone.READY
        if service.publishes_early:
            stage = Milestone.ADDRESS if is_name else Milestone.STARTED
        behind = self.stack.behind(service)
        # Jobs and tests often share the labels of a server, but they do not serve its port.
        servers = [backend for backend in behind if backend.kind not in ("CronJob", "Job", "Pod")]
        for workload in servers or behind:
            for pod_stage in stages(workload, stage):
                if not pod or pod_stage.pod in ("", pod):
                    yield pod_stage

    def label(self, workload: Workload) -> str:
        """Return a workload's kind and name, after its namespace if the stack has several."""
        several = any(other.namespace != workload.namespace for other in self.waits)
        return f"{workload.namespace}/{workload}" if several else str(workload)

    def edges(self, workload: Workload) -> Iterator[tuple[str, list[str]]]:
        """Yield each target that a workload waits for, and the objects or hosts behind it.

        `?` marks a guess.
        """
        for wait in self.waits[workload]:
            for target in leaves(wait.node):
                where = target.where() or str(target)
                found = self._stages(target, wait, workload)
                behind = dict.fromkeys(self.label(candidate.workload) for candidate in found)
                yield where + "?" * (not wait.is_sure), list(behind) or [where]

    def cycles(self) -> Iterator[list[tuple[Stage, Need]]]:
        """Yield each cycle once, as stages with their unmet needs."""
        unmet = {
            stage: next(need for need in needs if not need.is_met(self._reached))
            for stage, needs in self._needs.items()
            if stage not in self._reached
        }
        while True:
            sorter = TopologicalSorter[Stage](dict.fromkeys(unmet, ()))
            for stage, need in unmet.items():
                sorter.add(next(need.missing(self._reached)), stage)
            try:
                sorter.prepare()
            except CycleError as error:
                yield [(stage, unmet.pop(stage)) for stage in error.args[1][:-1]]
            else:
                return


def _is_about_ready(spec: Spec) -> bool:
    """Return True unless a target is for a field, or for a condition of a waiting pod."""
    return not spec.paths and _READY.issuperset(map(str.lower, spec.conditions))


def _held_back(wait: ContainerWait, workload: Workload) -> Milestone | None:
    """Return the stage that a pod cannot reach during a wait, if any."""
    places = {
        text(container, "name"): (container, where) for container, where in containers(workload)
    }
    container, place = places[wait.container]
    if wait.where == Where.INIT or (place == Where.SIDECAR and wait.where == Where.STARTUP_PROBE):
        return Milestone.STARTED
    if wait.where == Where.SIDECAR:
        # The other containers wait for a sidecar only if it has a probe.
        if "startupProbe" in container:
            return Milestone.STARTED
        return Milestone.READY if "readinessProbe" in container else None
    if wait.where == Where.MAIN:
        if sum(where == Where.MAIN for _, where in places.values()) == 1:
            return Milestone.STARTED
        return Milestone.READY if workload.kind == "Job" or "readinessProbe" in container else None
    return Milestone.READY


def name_of(target: Target, workload: Workload) -> tuple[str, str, str] | None:
    """Return the kind, namespace and name of the object that a target needs to be ready."""
    spec = Spec.from_target(target)
    kind = built_in(spec.kind)
    if kind is None or spec.absent or spec.exists or not spec.name:
        return None
    return kind.name, spec.namespace or workload.namespace, spec.name


def object_of(target: Target, workload: Workload, stack: Stack) -> Object | None:
    """Return the object that a `kube:` target names, if it must be more than just there.

    For a pod such as `db-0`, return the StatefulSet `db`, even if it has too few replicas.
    """
    named = name_of(target, workload)
    if named is None:
        return None
    kind, namespace, name = named
    found = stack.named(*named)
    owner, _, ordinal = name.rpartition("-")
    if found is None and kind == "pod" and ordinal.isdecimal():
        return stack.named("statefulset", namespace, owner)
    return found
