"""Play through the start of a stack, and find out which pods can never start.

A pod goes through three stages: it has an address, its containers have started, and it is ready. A
release of Flux has started once it is applied. A stage is reached when everything that it needs is
reached. Stages that are never reached belong to a cycle, or need one.
"""

from __future__ import annotations

import re
from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from functools import cache
from itertools import pairwise
from typing import NamedTuple, cast

from service_precheck.kubernetes.kinds import built_in
from service_precheck.kubernetes.objects import text
from service_precheck.protocols.kube.options import Spec
from service_precheck.targets.groups import Node
from service_precheck.targets.target import Target

from .containers import Where, containers
from .creators import may_appear
from .graphs import components
from .names import object_of, place_of, selected
from .objects import Object, Release, Service, Stack, Workload
from .orders import Order, health_checks, orders, release_of
from .waits import ContainerWait, waits

# The conditions that only a ready pod has. It may have others, such as PodScheduled, while it still
# waits.
_READY = frozenset(("containersready", "containersready=true", "ready", "ready=true"))


class Milestone(StrEnum):
    """What a pod reaches during its start, in this order."""

    ADDRESS = "address"
    STARTED = "started"
    READY = "ready"


class Stage(NamedTuple):
    """A stage of a release, or of a workload's pods. For a StatefulSet, `pod` names one pod."""

    subject: Workload | Release
    milestone: Milestone
    pod: str = ""


def stages(subject: Workload | Release, milestone: Milestone) -> list[Stage]:
    """Return a stage of each of a workload's pods, or one stage if there are no known names."""
    pods = subject.pods if isinstance(subject, Workload) else ()
    return [Stage(subject, milestone, pod) for pod in pods or ("",)]


@dataclass(frozen=True, eq=False)
class Need:
    """At least `count` of some stages or further needs. Many stages can share one need.

    `reason` is the wait of a container, the order of a tool, or a sentence. `remedy` is the way to
    remove the need.
    """

    parts: Sequence[Need | Stage]
    count: int = 1
    reason: ContainerWait | Order | str = ""
    remedy: str = ""


@dataclass(frozen=True)
class Step:
    """One link of a cycle: a wait of the subject, or a sentence about an order with its remedy."""

    subject: Workload | Release
    reason: ContainerWait | str
    remedy: str = ""


_MET = Need((), 0)


class Startup:
    """The start of a stack, as if its waits were the only problem. The cost is linear.

    waits: what each workload waits for.
    reached: each reachable stage and need, with the parts that were enough for it.
    """

    def __init__(self, stack: Stack) -> None:
        self.stack = stack
        self.waits = {workload: waits(workload, stack) for workload in stack.workloads}
        self._needs = defaultdict[Stage, list[Need | Stage]](list)
        self._behind = cache(self._of_service)
        for workload in stack.workloads:
            self._add_workload(workload)
        for release in stack.releases:
            self._add_release(release)
        for order in orders(stack):
            self._add_order(order)
        self._users = self._find_users()
        self.reached = self._play()

    def cycles(self) -> Iterator[list[Step]]:
        """Yield the cycles that the first unmet need of each stage leads to, each once."""
        seen: set[Need | Stage] = set()
        for stage in (stage for stage in self._needs if stage not in self.reached):
            node: Need | Stage = stage
            path = []
            while node not in seen:
                seen.add(node)
                path.append(node)
                node = next(part for part in self._parts(node) if part not in self.reached)
            if node in path:
                yield list(_steps(path[path.index(node) :]))

    def waits_on_cycles(self) -> Iterator[ContainerWait]:
        """Yield the waits on all cycles, also on those that overlap."""
        unmet = {
            node: [part for part in self._parts(node) if part not in self.reached]
            for node in self._users
            if node not in self.reached
        }
        component = components(unmet)
        for node, (first, *_) in unmet.items():
            # The need of a wait has only one part.
            reason = node.reason if isinstance(node, Need) else None
            if isinstance(reason, ContainerWait) and component[node] == component[first]:
                yield reason

    def _parts(self, node: Need | Stage) -> Sequence[Need | Stage]:
        return node.parts if isinstance(node, Need) else self._needs[node]

    def _find_users(self) -> dict[Need | Stage, list[Need | Stage]]:
        """Return each stage and need, with those that it is a part of."""
        users: dict[Need | Stage, list[Need | Stage]] = {stage: [] for stage in self._needs}
        pending = list(users)
        while pending:
            for part in self._parts(node := pending.pop()):
                if part not in users:
                    pending.append(part)
                users.setdefault(part, []).append(node)
        return users

    def _play(self) -> dict[Need | Stage, list[Need | Stage]]:
        """Reach all that can be reached. This is Kahn's algorithm, with "some of" for "all of"."""
        counts = {
            node: node.count if isinstance(node, Need) else len(self._parts(node))
            for node in self._users
        }
        met = defaultdict[Need | Stage, list[Need | Stage]](list)
        queue, reached = deque(node for node, count in counts.items() if not count), {}
        while queue:
            node = queue.popleft()
            reached[node] = met[node][: counts[node]]
            for user in self._users[node]:
                met[user].append(node)
                if len(met[user]) == counts[user]:
                    queue.append(user)
        return reached

    def _add_workload(self, workload: Workload) -> None:
        needs = [
            (held, Need([self._of_node(wait.node, wait, workload)], reason=wait))
            for wait in self.waits[workload]
            if wait.is_sure and (held := _held_back(wait, workload))
        ]
        before: Stage | None = None
        for pod in workload.pods or ("",):
            address, started, ready = (Stage(workload, milestone, pod) for milestone in Milestone)
            self._needs[address] = [self._applied(workload)]
            if before is not None and workload.is_ordered:
                order = f"Kubernetes starts {pod} only after {before.pod} is ready"
                self._needs[address].append(Need([before], reason=order))
            self._needs[started], self._needs[ready] = [address], [started]
            for milestone, need in needs:
                self._needs[Stage(workload, milestone, pod)].append(need)
            before = ready

    def _add_release(self, release: Release) -> None:
        applied, ready = Stage(release, Milestone.STARTED), Stage(release, Milestone.READY)
        self._needs[applied], self._needs[ready] = [self._applied(release)], [applied]
        for name in release.depends_on:
            if first := self.stack.release(name):
                reason = f"{release} depends on {first.name}"
                remedy = f"remove {first.name} from the dependsOn of {release}"
                self._needs[applied].append(Need(_ready(first), reason=reason, remedy=remedy))
        for member in health_checks(release, self.stack):
            reason = f"{release} is ready only after {member}"
            self._needs[ready].append(Need(_ready(member), reason=reason))

    def _applied(self, resource: Object) -> Need:
        """Return the need for the release that creates an object."""
        if release := release_of(resource, self.stack):
            return Need(stages(release, Milestone.STARTED), reason=f"{release} creates {resource}")
        return _MET

    def _add_order(self, order: Order) -> None:
        earlier = _MET
        for batch, following in pairwise(order.batches()):
            awaited = [stage for workload in order.awaited(batch) for stage in _ready(workload)]
            earlier = Need([earlier, *awaited], 1 + len(awaited))
            for workload in following:
                for address in stages(workload, Milestone.ADDRESS):
                    self._needs[address].append(Need([earlier], reason=order))

    def _of_node(self, node: Node, wait: ContainerWait, workload: Workload) -> Need:
        """Return what a target or a group needs, as far as the stack shows it."""
        if node.option("optional"):
            return _MET
        if not isinstance(node, Target):
            members = [self._of_node(member, wait, workload) for member in node.members]
            return _MET if node.kind == "not" else Need(members, node.need)
        if node.scheme.name == "kube":
            return self._of_object(node, workload)
        place = place_of(node.host, workload.namespace, self.stack)
        service = place and self.stack.services.get((place.namespace, place.service))
        if not place or not service:
            return _MET
        is_name = node.scheme.name == "dns" and not wait.connects
        return self._behind(service, place.pod, is_name=is_name)

    def _of_object(self, target: Target, workload: Workload) -> Need:
        if target.text("selector"):
            return _any_of(self._selected(target, workload))
        found = object_of(target, workload, self.stack)
        if isinstance(found, Service):
            return self._behind(found, "", is_name=False)
        if not isinstance(found, Workload):
            return self._applied(found) if found else _MET
        spec = Spec.from_target(target)
        if found.kind != "Pod" and found.name == spec.name:
            return Need(_ready(found))
        is_needed = _is_about_ready(spec) and spec.name in found.pods
        return Need([Stage(found, Milestone.READY, spec.name)]) if is_needed else _MET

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
        is_elsewhere = target.text("kubeconfig") or target.text("context")
        if is_elsewhere or (spec.min_ready and not spec.needs_all):
            return []
        namespace = "" if spec.all_namespaces else spec.namespace or workload.namespace
        found = selected(kind.name, spec.selector, namespace, self.stack)
        if workload in found:
            found = [workload]
        elif may_appear(kind.name, namespace, re.findall(r"=([^=,]+)", spec.selector), self.stack):
            return []
        if any(candidate.is_off for candidate in found):
            return []
        early = [other for other in found if kind.name != "job" and self._is_ready_early(other)]
        milestones = dict.fromkeys(found, Milestone.READY) | dict.fromkeys(early, Milestone.ADDRESS)
        return [stage for other in found for stage in stages(other, milestones[other])]

    def _is_ready_early(self, workload: Workload) -> bool:
        """Return True if a workload's pods may be Ready while a main container still waits."""
        waiting = {wait.container for wait in self.waits[workload] if wait.where == Where.MAIN}
        return any(
            text(container, "name") in waiting
            and not {"readinessProbe", "startupProbe"} & set(container)
            for container, _ in containers(workload)
        )

    def _of_service(self, service: Service, pod: str, *, is_name: bool) -> Need:
        """Return what a Service, or one pod behind it, needs before it can be used."""
        if is_name and not service.is_headless:
            return self._applied(service)
        milestone = Milestone.READY
        if service.publishes_early:
            milestone = Milestone.ADDRESS if is_name else Milestone.STARTED
        pods = [
            stage
            for workload in self.stack.servers(service)
            for stage in stages(workload, milestone)
            if not pod or stage.pod in ("", pod)
        ]
        return Need([_any_of(pods), self._applied(service)], 2)


def _ready(subject: Workload | Release) -> list[Stage]:
    """Return the stage in which a release, or the last pod of a workload, is ready."""
    return stages(subject, Milestone.READY)[-1:]


def _any_of(options: list[Stage]) -> Need:
    """Return the need for one of some stages. Without any, the stack shows no need."""
    return Need(options) if options else _MET


def _steps(cycle: list[Need | Stage]) -> Iterator[Step]:
    """Yield the needs of a cycle that have a reason."""
    marks = [(at, node.subject) for at, node in enumerate(cycle) if isinstance(node, Stage)]
    marks.append((marks[0][0] + len(cycle), marks[0][1]))
    twice = cycle * 2
    for (start, subject), (end, first) in pairwise(marks):
        for need in (node for node in twice[start:end] if isinstance(node, Need) and node.reason):
            if isinstance(need.reason, Order):
                pair = cast("tuple[Workload, Workload]", (first, subject))
                yield Step(subject, *need.reason.describe(*pair))
            else:
                yield Step(subject, need.reason, need.remedy)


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
