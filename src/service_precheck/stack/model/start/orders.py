"""Find out in which order Helm and Argo CD create workloads.

See "Chart Hooks" in the documentation of Helm, and "Sync Phases and Waves" in that of Argo CD.
"""

import re
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping
from enum import IntEnum, auto
from itertools import groupby
from typing import NamedTuple

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.configs import ConfigMap
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.producer import applier

from .membership import Operation, helm_waits_for, owner_chain, runs_at_start

WEIGHT = "helm.sh/hook-weight"
ARGO_HOOK, WAVE = "argocd.argoproj.io/hook", "argocd.argoproj.io/sync-wave"


class Phase(IntEnum):
    """The hooks before and after the plain objects have phases of their own."""

    BEFORE = auto()
    DURING = auto()
    AFTER = auto()


_HELM_PHASES = {
    Operation.INSTALL: {"pre-install": Phase.BEFORE, "post-install": Phase.AFTER},
    Operation.UPGRADE: {"pre-upgrade": Phase.BEFORE, "post-upgrade": Phase.AFTER},
}
_ARGO_PHASES = {"PreSync": Phase.BEFORE, "Sync": Phase.DURING, "PostSync": Phase.AFTER}
# Argo CD cannot tell an installation from an upgrade.
_HELM_PHASES_IN_ARGO = _HELM_PHASES[Operation.INSTALL] | _HELM_PHASES[Operation.UPGRADE]


class Rank(NamedTuple):
    """The place of a workload in an order.

    Only Helm's hooks have a `name`. Helm runs them one at a time, and sorts those of equal weight
    by name, whatever their kinds are. See `hookByWeight` in its `pkg/action/hooks.go`.
    """

    phase: Phase
    weight: int
    name: str = ""


class Order(ABC):
    """A tool that creates workloads in batches."""

    def __init__(self) -> None:
        self.ranks: dict[Workload, Rank] = {}
        self._awaited: set[Workload] = set()

    def add(self, workload: Workload, rank: Rank, *, is_awaited: bool) -> None:
        """Give a workload its place."""
        self.ranks[workload] = rank
        if is_awaited:
            self._awaited.add(workload)

    def batches(self) -> list[list[Workload]]:
        """Return the workloads of each rank, the earliest first."""
        rank = self.ranks.__getitem__
        return [list(batch) for _, batch in groupby(sorted(self.ranks, key=rank), rank)]

    def awaited(self, batch: list[Workload]) -> list[Workload]:
        """Return the workloads of a batch that must be ready before the tool goes on."""
        return [workload for workload in batch if workload in self._awaited]

    @abstractmethod
    def describe(self, first: Workload, then: Workload) -> tuple[str, str]:
        """Return why the tool creates one workload after another, and how to change this."""


class _Helm(Order):
    def __init__(self, operation: Operation) -> None:
        super().__init__()
        self._operation = operation

    def describe(self, first: Workload, then: Workload) -> tuple[str, str]:
        phase, operation = self.ranks[first].phase, self._operation
        if phase is Phase.DURING:
            why = f"helm {operation} --wait creates the post-{operation} hook {then.name}"
            return f"{why} only after {first.name} is ready", _plain(then)
        if phase == self.ranks[then].phase:
            why = f"Helm creates the hook {then.name} only after the hook {first.name} has finished"
            if self.ranks[first].weight == self.ranks[then].weight:
                why += " (it sorts hooks of equal weight by name)"
            return why, f"give {first.name} a higher {WEIGHT} than {then.name}"
        why = f"Helm creates {then.name} only after the pre-{operation} hook {first.name}"
        return f"{why} has finished", _plain(first)


class _Argo(Order):
    def __init__(self) -> None:
        super().__init__()
        # The object from which each workload has its rank: itself, or its Application.
        self.ranked_by: dict[Workload, Object] = {}

    def describe(self, first: Workload, then: Workload) -> tuple[str, str]:
        phase = self.ranks[first].phase
        why = f"Argo CD creates {then.name} only after {first.name} is healthy"
        if phase == self.ranks[then].phase:
            remedy = f"give {self._name(first)} a higher {WAVE} than {self._name(then)}"
            return f"{why} (an earlier sync wave)", remedy
        hook, when = (first, "PreSync") if phase is Phase.BEFORE else (then, "PostSync")
        return f"{why} ({hook.name} is a {when} hook)", f"set {ARGO_HOOK}: Sync on {hook.name}"

    def _name(self, workload: Workload) -> str:
        member = self.ranked_by[workload]
        return workload.name if member == workload else str(member)


def orders(stack: Stack, operation: Operation) -> Iterator[Order]:
    """Yield the order within each release of Helm, and within each Application."""
    running = list(filter(runs_at_start, stack.workloads))
    yield from _helm_orders(running, stack, operation)

    awaits_applications = _checks_applications(stack)
    syncs = defaultdict[Reference | None, _Argo](_Argo)
    for workload in running:
        for application, member, rank in _sync_places(workload, stack):
            order = syncs[application]
            if workload not in order.ranks:
                order.add(workload, rank, is_awaited=member == workload or awaits_applications)
                order.ranked_by[workload] = member
    yield from syncs.values()


def _helm_orders(workloads: list[Workload], stack: Stack, operation: Operation) -> Iterator[Order]:
    releases = defaultdict[Hashable, _Helm](lambda: _Helm(operation))
    for workload in workloads:
        gitops_object = applier(workload, stack)
        if gitops_object and gitops_object.kind != "helmrelease":
            continue
        release: Hashable = gitops_object
        if workload.is_live and not gitops_object:
            # A file has one rendered chart, but a namespace has many. Helm does not mark its hooks.
            instance = workload.metadata.labels.get("app.kubernetes.io/instance")
            release = workload.namespace, instance or workload
        if rank := _helm_rank(workload, operation):
            is_awaited = helm_waits_for(workload, stack.release(gitops_object), operation)
            releases[release].add(workload, rank, is_awaited=is_awaited)
    yield from releases.values()


def _sync_places(resource: Object, stack: Stack) -> Iterator[tuple[Reference | None, Object, Rank]]:
    """Yield each Application above an object, the nearest first, with its own member's rank.

    None stands for an unknown Application, which may apply all files that name no other.
    """
    for member in owner_chain(resource, stack):
        if isinstance(member, Release) and member != resource:
            break
        gitops_object = applier(member, stack)
        if gitops_object and gitops_object.kind != "application":
            continue
        if member.is_live and not gitops_object:
            break
        rank = _argo_rank(member, is_tracked=gitops_object is not None)
        if rank is None:
            break
        yield gitops_object, member, rank


def _checks_applications(stack: Stack) -> bool:
    """Return True if the stack shows that an app of apps waits for its Applications.

    It does so only with a health check for them in the settings of Argo CD.
    """
    for settings in stack.all(ConfigMap):
        if settings.name != "argocd-cm":
            continue
        if "resource.customizations.health.argoproj.io_Application" in settings.keys:
            return True
        older_form = settings.values.get("resource.customizations", "")
        if re.search(r"argoproj\.io/(Application\b|\*)", older_form) and "health.lua" in older_form:
            return True
    return False


def _helm_rank(resource: Object, operation: Operation) -> Rank | None:
    if hooks := resource.listed_in(HOOK):
        weight = _number(resource.annotations.get(WEIGHT, ""))
        rank = _hook_rank(hooks, _HELM_PHASES[operation], weight)
        return rank and Rank(rank.phase, weight, resource.name)
    return Rank(Phase.DURING, 0)


def _argo_rank(resource: Object, *, is_tracked: bool) -> Rank | None:
    annotations = resource.annotations
    wave = _number(annotations.get(WAVE, ""))
    if hooks := resource.listed_in(ARGO_HOOK):
        return _hook_rank(hooks, _ARGO_PHASES, wave)
    hooks = resource.listed_in(HOOK)
    if not hooks:
        return Rank(Phase.DURING, wave)
    if not is_tracked:
        # Helm itself may run this hook.
        return None
    if WAVE not in annotations:
        wave = _number(annotations.get(WEIGHT, ""))
    return _hook_rank(hooks, _HELM_PHASES_IN_ARGO, wave)


def _hook_rank(hooks: list[str], phases: Mapping[str, Phase], weight: int) -> Rank | None:
    """Return the rank of a hook's first run, or None if it runs in none of the phases."""
    return min((Rank(phases[hook], weight) for hook in hooks if hook in phases), default=None)


def _number(written: str) -> int:
    return int(written) if re.fullmatch(r"[+-]?\d{1,9}", written) else 0


def _plain(hook: Workload) -> str:
    return f"make {hook.name} a plain {hook.kind}: remove its annotation {HOOK}"
