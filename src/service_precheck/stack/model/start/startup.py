"""Play through the start of a stack, and find out which pods can never start.

A pod goes through three stages: it has an address, its containers have started, and it is ready. A
release of Flux has started once it is applied. A stage is reached when everything that it needs is
reached. Stages that are never reached belong to a cycle, or need one.

During an upgrade, the pods of the previous release still serve their clients. So a wait then needs
only what the upgrade adds: a migration, or a Job that the installation has not run.
"""

import re
from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from functools import cache, partial
from itertools import pairwise
from typing import NamedTuple, cast

from service_precheck.protocols.kube.options import Spec, names_cluster
from service_precheck.stack.model.graphs import reachable
from service_precheck.stack.model.names.hosts import service_at
from service_precheck.stack.model.names.targets import object_of
from service_precheck.stack.model.needs.migrations import awaited_migrations
from service_precheck.stack.model.needs.skips import is_skipped
from service_precheck.stack.model.needs.waits import ContainerWait, waits
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime, workload_kind_named
from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.stack.model.producers.creators import may_appear
from service_precheck.stack.model.routing.faults import NoSuchPod, OtherServiceName, ServiceFault
from service_precheck.stack.model.routing.route import Outside, Route, route
from service_precheck.stack.model.routing.selectors import ALL_NAMESPACES, selected, servers
from service_precheck.targets.common_options import OPTIONAL
from service_precheck.targets.groups import (
    GroupKind,
    Node,
    leaves,
    may_start_without,
    skippable_leaves,
)
from service_precheck.targets.options.kube import SELECTOR
from service_precheck.targets.target import Target

from .membership import Operation, health_checks, release_of, takes_part
from .orders import Order, orders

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
    pods = subject.pod_names if isinstance(subject, Workload) else ()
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
class Link:
    """One link of a cycle: a wait of the subject, or a sentence about an order with its remedy."""

    subject: Workload | Release
    reason: ContainerWait | str
    remedy: str = ""


_MET = Need((), 0)


class Startup:
    """The start of a stack, as if its waits were the only problem. The cost is linear.

    operation: whether the stack is new, or replaces a previous release.
    awaits_guesses: pretend that `auto` never skips a server, to find the cycles that this ends.
    waits: what each workload waits for.
    limited_guesses: the waits for servers of `auto` without which a workload may start.
    reached: each reachable stage and need, with the parts that were enough for it.
    """

    def __init__(
        self,
        stack: Stack,
        operation: Operation = Operation.INSTALL,
        *,
        awaits_guesses: bool = False,
    ) -> None:
        self._operation = operation
        self._awaits_guesses = awaits_guesses
        self.stack = stack
        self.waits = {workload: waits(workload, stack) for workload in stack.workloads}
        self.limited_guesses: set[tuple[Workload, ContainerWait]] = set()
        self._orders = list(orders(stack, operation))
        self._needs = defaultdict[Stage, list[Need | Stage]](list)
        self._behind = cache(self._of_service)
        for workload in stack.workloads:
            self._add_workload(workload)
        for release in stack.releases:
            self._add_release(release)
        for order in self._orders:
            self._add_order(order)
        self._users = self._find_users()
        self.reached = self._play()

    def cycles(self) -> Iterator[list[Link]]:
        """Yield the cycles that the first unmet need of each stage leads to, each once."""
        seen: set[Need | Stage] = set()
        for stage in self._needs:
            if stage in self.reached:
                continue
            node: Need | Stage = stage
            path = []
            while node not in seen:
                seen.add(node)
                path.append(node)
                node = next(part for part in self._parts(node) if part not in self.reached)
            if node in path:
                yield list(_links(path[path.index(node) :]))

    def comes_after(self, later: Workload, earlier: Workload) -> bool:
        """Return True if a wait or the order of a deployment makes one workload need another."""
        ready: Need | Stage = Need(_ready(later))
        needed: set[Need | Stage] = reachable(ready, self._parts)
        return any(isinstance(part, Stage) and part.subject == earlier for part in needed)

    def _parts(self, node: Need | Stage) -> Sequence[Need | Stage]:
        return node.parts if isinstance(node, Need) else self._needs[node]

    def _find_users(self) -> dict[Need | Stage, list[Need | Stage]]:
        """Return each stage and need, with those that it is a part of."""
        users: dict[Need | Stage, list[Need | Stage]] = {stage: [] for stage in self._needs}
        pending = list(users)
        while pending:
            node = pending.pop()
            for part in self._parts(node):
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
        queue = deque(node for node, count in counts.items() if not count)
        reached = {}
        while queue:
            node = queue.popleft()
            reached[node] = met[node][: counts[node]]
            for user in self._users[node]:
                met[user].append(node)
                if len(met[user]) == counts[user]:
                    queue.append(user)
        return reached

    def _add_workload(self, workload: Workload) -> None:
        needs = []
        for wait in self.waits[workload]:
            held = _held_back(wait, workload)
            if wait.is_sure and held:
                needs.append((held, Need([self._to_pass(wait.node, wait, workload)], reason=wait)))
        runs = partial(takes_part, stack=self.stack, operation=self._operation)
        for wait, migrators in awaited_migrations(workload, self.stack, runs):
            if held := _held_back(wait, workload):
                # A pod may migrate before its own waits, so its existence is enough.
                pods = [stages(migrator, Milestone.ADDRESS)[0] for migrator in migrators]
                needs.append((held, Need([Need(pods)], reason=wait)))
        before: Stage | None = None
        for pod in workload.pod_names or ("",):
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
        for member in health_checks(release, self.stack, self._operation):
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

    def _to_pass(self, node: Node, wait: ContainerWait, workload: Workload) -> Need:
        """Return what a target or a group needs to be ready, or skipped by `#on-timeout=start`."""
        if wait.guessed_from:
            return self._of_guess(wait, workload)
        if may_start_without(node):
            return _MET
        ready = self._of_node(node, wait, workload)
        if isinstance(node, Target) or not any(skippable_leaves(node)):
            return ready
        members = [self._to_pass(member, wait, workload) for member in node.members]
        return Need([Need(members, len(members)), ready])

    def _of_guess(self, wait: ContainerWait, workload: Workload) -> Need:
        """Return what a server of `auto` needs to be ready, or to be skipped."""
        ready = self._of_node(wait.node, wait, workload)
        if self._awaits_guesses:
            return ready

        def skips(*, has_other_server: bool) -> bool:
            return all(
                is_skipped(
                    target,
                    has_host=self._resolves_early(target.host, workload),
                    has_other_server=has_other_server,
                )
                for target in leaves(wait.node)
            )

        if may_start_without(wait.node) or skips(has_other_server=wait.may_hide_servers):
            alternatives = [_MET]
        elif skips(has_other_server=True):
            alternatives = [self._of_node(other, wait, workload) for other in wait.other_servers]
        else:
            return ready
        self.limited_guesses.add((workload, wait))
        return Need([ready, *alternatives])

    def _resolves_early(self, host: str, client: Workload) -> bool:
        """Return True if a host exists when its client starts, even if its pods are not ready."""
        service = service_at(host, client.namespace, self.stack)
        if service is None or service.is_headless:
            return False
        if release_of(service, self.stack) not in (None, release_of(client, self.stack)):
            return False
        # A Service usually comes with its workload.
        return not any(
            order.ranks[server] > order.ranks[client]
            for order in self._orders
            if client in order.ranks
            for server in servers(service, self.stack)
            if server in order.ranks
        )

    def _of_node(self, node: Node, wait: ContainerWait, workload: Workload) -> Need:
        """Return what a target or a group needs, as far as the stack shows it."""
        if node[OPTIONAL]:
            return _MET
        if not isinstance(node, Target):
            members = [self._of_node(member, wait, workload) for member in node.members]
            return _MET if node.kind is GroupKind.NOT else Need(members, node.need)
        if self._operation is Operation.UPGRADE and not self._is_for_new_job(node, workload):
            return _MET
        if node.scheme.name == "kube":
            return self._of_object(node, workload)
        is_name = node.scheme.name == "dns" and not wait.connects
        match route(workload, node.host, None, self.stack):
            # Once somebody has corrected the name of a pod, the wait needs this pod.
            case Route() | NoSuchPod() | OtherServiceName() as end:
                return self._behind(end.service, end.pod, is_name=is_name)
            case ServiceFault(service) | Outside(Service() as service):
                return self._applied(service)
            case _:
                return _MET

    def _is_for_new_job(self, target: Target, workload: Workload) -> bool:
        """Return True if a target names a Job that an installation does not run."""
        if target.scheme.name != "kube" or target[SELECTOR]:
            return False
        found = object_of(target, workload, self.stack)
        if not isinstance(found, Workload) or found.lifetime is not Lifetime.TASK:
            return False
        return not takes_part(found, self.stack, Operation.INSTALL)

    def _of_object(self, target: Target, workload: Workload) -> Need:
        if target[SELECTOR]:
            return _any_of(self._selected(target, workload))
        found = object_of(target, workload, self.stack)
        if isinstance(found, Service):
            return self._behind(found, "", is_name=False)
        if not isinstance(found, Workload):
            return self._applied(found) if found else _MET
        spec = Spec(target)
        if found.lifetime is not Lifetime.POD and found.name == spec.name:
            return Need(_ready(found))
        if _is_about_ready(spec) and spec.name in found.pod_names:
            return Need([Stage(found, Milestone.READY, spec.name)])
        return _MET

    def _selected(self, target: Target, workload: Workload) -> list[Stage]:
        """Return the stages of which a target with a selector needs one, if this is certain.

        The gate needs all selected objects that exist, but it may open before the others are
        created. So one object can be enough, unless the gate's own workload is selected, which
        always exists.
        """
        spec = Spec(target)
        traits = workload_kind_named(spec.kind)
        if traits is None or not _needs_selected_objects(target):
            return []
        kind = traits.name.lower()
        namespace = spec.namespace or workload.namespace
        if spec.all_namespaces:
            namespace = ALL_NAMESPACES
        found = selected(kind, spec.selector, namespace, self.stack)
        if workload in found:
            found = [workload]
        elif may_appear(kind, namespace, re.findall(r"=([^=,]+)", spec.selector), self.stack):
            return []
        options = []
        for candidate in found:
            if candidate.inactivity:
                return []
            if traits.lifetime is not Lifetime.TASK and self._is_ready_early(candidate):
                options += stages(candidate, Milestone.ADDRESS)
            else:
                options += stages(candidate, Milestone.READY)
        return options

    def _is_ready_early(self, workload: Workload) -> bool:
        """Return True if a workload's pods may be Ready while a main container still waits."""
        for wait in waits(workload, self.stack):
            container = workload.container(wait.container)
            is_probed = container.readiness_probe or container.startup_probe
            if wait.where is Where.MAIN and not is_probed:
                return True
        return False

    def _of_service(self, service: Service, pod: str, *, is_name: bool) -> Need:
        """Return what a Service, or one pod behind it, needs before it can be used."""
        if is_name and not service.is_headless:
            return self._applied(service)
        milestone = Milestone.READY
        if service.publishes_early:
            milestone = Milestone.ADDRESS if is_name else Milestone.STARTED
        by_pod = _stages_by_pod(service, milestone, self.stack)
        # A workload whose pods have unknown names may have this pod, too.
        names = (pod, "") if pod else by_pod
        options = []
        for name in names:
            options += by_pod.get(name, [])
        return Need([_any_of(options), self._applied(service)], 2)


@once_per_stack
def _stages_by_pod(service: Service, milestone: Milestone, stack: Stack) -> dict[str, list[Stage]]:
    index = defaultdict(list)
    for workload in servers(service, stack):
        for stage in stages(workload, milestone):
            index[stage.pod].append(stage)
    return index


def _ready(subject: Workload | Release) -> list[Stage]:
    """Return the stage in which a release, or the last pod of a workload, is ready."""
    return stages(subject, Milestone.READY)[-1:]


def _any_of(options: list[Stage]) -> Need:
    """Return the need for one of some stages. Without any, the stack shows no need."""
    return Need(options) if options else _MET


def _links(cycle: list[Need | Stage]) -> Iterator[Link]:
    """Yield the needs of a cycle that have a reason."""
    marks = [(at, node.subject) for at, node in enumerate(cycle) if isinstance(node, Stage)]
    marks.append((marks[0][0] + len(cycle), marks[0][1]))
    twice = cycle * 2
    for (start, subject), (end, first) in pairwise(marks):
        for need in twice[start:end]:
            if not isinstance(need, Need) or not need.reason:
                continue
            if isinstance(need.reason, Order):
                pair = cast("tuple[Workload, Workload]", (first, subject))
                yield Link(subject, *need.reason.describe(*pair))
            else:
                yield Link(subject, need.reason, need.remedy)


def _needs_selected_objects(target: Target) -> bool:
    """Return True if only ready objects of this stack can satisfy a target with a selector."""
    spec = Spec(target)
    if spec.absent or spec.exists:
        return False
    if names_cluster(target):
        return False
    # Objects outside the files, such as the pods of the last release, may be enough for `min`.
    if spec.min_ready and not spec.needs_all:
        return False
    return _is_about_ready(spec)


def _is_about_ready(spec: Spec) -> bool:
    """Return True unless a target is for a field, or for a condition of a waiting pod."""
    return not spec.paths and _READY.issuperset(map(str.lower, spec.conditions))


def _held_back(wait: ContainerWait, workload: Workload) -> Milestone | None:
    """Return the stage that a pod cannot reach during a wait, if any."""
    container = workload.container(wait.container)
    is_sidecar = workload.containers[container] is Where.SIDECAR
    match wait.where:
        case Where.INIT:
            return Milestone.STARTED
        # The other containers wait for a sidecar only if it has a startup probe.
        case Where.SIDECAR | Where.STARTUP_PROBE if is_sidecar and container.startup_probe:
            return Milestone.STARTED
        case Where.MAIN if len(workload.pod.containers) == 1:
            return Milestone.STARTED
        case Where.MAIN if workload.lifetime is Lifetime.TASK:
            return Milestone.READY
        case Where.MAIN | Where.SIDECAR if not container.readiness_probe:
            return None
        case _:
            return Milestone.READY
