"""Find out in which order Helm, Argo CD and Flux create workloads.

See "Chart Hooks" in the documentation of Helm, "Sync Phases and Waves" in that of Argo CD, and
"Health checks" in that of Flux.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Iterator, Sequence
from enum import IntEnum, auto
from itertools import groupby
from typing import NamedTuple

from service_precheck.stack.model.graphs import reachable
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Workload

WEIGHT = "helm.sh/hook-weight"
ARGO_HOOK, WAVE = "argocd.argoproj.io/hook", "argocd.argoproj.io/sync-wave"


class Phase(IntEnum):
    """The hooks before and after the plain objects have phases of their own."""

    BEFORE = auto()
    DURING = auto()
    AFTER = auto()


class Rank(NamedTuple):
    """The place of a workload in an order."""

    phase: Phase
    weight: int


class Order(ABC):
    """A tool that creates workloads in batches."""

    def __init__(self, ranks: dict[Workload, Rank]) -> None:
        self.ranks = ranks

    def batches(self) -> list[list[Workload]]:
        """Return the workloads of each rank, the earliest first."""
        rank = self.ranks.__getitem__
        return [list(batch) for _, batch in groupby(sorted(self.ranks, key=rank), rank)]

    def awaited(self, batch: list[Workload]) -> list[Workload]:
        """Return the workloads of a batch that must be ready before the tool goes on."""
        return batch

    @abstractmethod
    def describe(self, first: Workload, then: Workload) -> tuple[str, str]:
        """Return why the tool creates one workload after another, and how to change this."""


class _Helm(Order):
    def awaited(self, batch: list[Workload]) -> list[Workload]:
        if self.ranks[batch[0]].phase is Phase.DURING:
            # Without --wait-for-jobs, Helm does not wait for plain jobs.
            return [workload for workload in batch if workload.lifetime is not Lifetime.TASK]
        return [hook for hook in batch if hook.lifetime in (Lifetime.TASK, Lifetime.POD)]

    def describe(self, first: Workload, then: Workload) -> tuple[str, str]:
        phase = self.ranks[first].phase
        if phase is Phase.DURING:
            why = f"helm install --wait creates the post-install hook {then.name}"
            return f"{why} only after {first.name} is ready", _plain(then)
        if phase == self.ranks[then].phase:
            why = f"Helm creates the hook {then.name} only after the hook {first.name} has finished"
            return why, f"give {first.name} a higher {WEIGHT} than {then.name}"
        why = f"Helm creates {then.name} only after the pre-install hook {first.name} has finished"
        return why, _plain(first)


class _Argo(Order):
    def describe(self, first: Workload, then: Workload) -> tuple[str, str]:
        phase = self.ranks[first].phase
        why = f"Argo CD creates {then.name} only after {first.name} is healthy"
        if phase == self.ranks[then].phase:
            remedy = f"give {first.name} a higher {WAVE} than {then.name}"
            return f"{why} (an earlier sync wave)", remedy
        hook, when = (first, "PreSync") if phase is Phase.BEFORE else (then, "PostSync")
        return f"{why} ({hook.name} is a {when} hook)", f"set {ARGO_HOOK}: Sync on {hook.name}"


def orders(stack: Stack) -> Iterator[Order]:
    """Yield the orders of Helm and Argo CD. Flux's Kustomizations ignore their annotations."""
    running = [
        workload for workload in stack.workloads if _runs(workload) and not workload.applied_by
    ]
    yield _Helm(_ranks(running, HOOK, WEIGHT, ("pre-install", "", "post-install")))
    # Argo CD has its own rules for the hooks of Helm.
    synced = [w for w in running if ARGO_HOOK in w.annotations or HOOK not in w.annotations]
    yield _Argo(_ranks(synced, ARGO_HOOK, WAVE, ("PreSync", "Sync", "PostSync")))


def health_checks(release: Release, stack: Stack) -> list[Workload | Release]:
    """Return the workloads and releases that must be ready before a release is."""
    checked: Sequence[Object | None] = _members(stack).get(release, ())
    if not release.waits_for_all:
        checked = [
            stack.named(item.kind, item.namespace, item.name) for item in release.health_checks
        ]
    awaited: list[Workload | Release] = []
    for member in checked:
        match member:
            case Workload() if _runs(member):
                awaited.append(member)
            case Release() if member != release:
                awaited.append(member)
    return awaited


def release_of(resource: Object, stack: Stack) -> Release | None:
    """Return the release that creates an object, or None.

    If a release applies itself, even through others, then somebody has bootstrapped it.
    """
    release = stack.release(resource.applied_by)
    if release is None or not isinstance(resource, Release):
        return release
    ancestors = reachable(resource, lambda child: [stack.release(child.applied_by)])
    return None if resource in ancestors else release


@once_per_stack
def _members(stack: Stack) -> dict[Release | None, list[Object]]:
    members = defaultdict[Release | None, list[Object]](list)
    for resource in stack.objects:
        members[release_of(resource, stack)].append(resource)
    return members


def _runs(workload: Workload) -> bool:
    return workload.lifetime is not Lifetime.SCHEDULE and not workload.inactivity


def _ranks(
    workloads: list[Workload], hook: str, weight: str, phases: tuple[str, str, str]
) -> dict[Workload, Rank]:
    """Return the rank of each workload that the first installation creates.

    `hook` and `weight` are annotations. `phases` has the value of `hook` for each phase.
    """
    names = dict(zip(Phase, phases, strict=True))
    ranks = {}
    for workload in workloads:
        hooks = workload.annotations.get(hook, names[Phase.DURING]).replace(" ", "").split(",")
        written = workload.annotations.get(weight, "")
        # Helm ignores the weight of an object that is not a hook.
        if not any(hooks) or not re.fullmatch(r"[+-]?\d{1,9}", written):
            written = "0"
        for phase, name in names.items():
            if name in hooks:
                ranks[workload] = Rank(phase, int(written))
                break
    return ranks


def _plain(hook: Workload) -> str:
    return f"make {hook.name} a plain {hook.kind}: remove its annotation {HOOK}"
