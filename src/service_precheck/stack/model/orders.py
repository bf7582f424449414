"""Find out in which order Helm, Argo CD and Flux create workloads.

See "Chart Hooks" in the documentation of Helm, "Sync Phases and Waves" in that of Argo CD, and
"Health checks" in that of Flux.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Iterator
from itertools import groupby

from service_precheck.kubernetes.objects import part

from .objects import HOOK, Object, Release, Stack, Workload, once_per_stack

WEIGHT = "helm.sh/hook-weight"
ARGO_HOOK, WAVE = "argocd.argoproj.io/hook", "argocd.argoproj.io/sync-wave"
BEFORE, DURING, AFTER = range(3)


class Order(ABC):
    """A tool that creates workloads in batches. `ranks` has the phase and weight of each."""

    def __init__(self, ranks: dict[Workload, tuple[int, int]]) -> None:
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
        if self.ranks[batch[0]][0] == DURING:
            # Without --wait-for-jobs, Helm does not wait for plain jobs.
            return [workload for workload in batch if workload.kind != "Job"]
        return [hook for hook in batch if hook.kind in ("Job", "Pod")]

    def describe(self, first: Workload, then: Workload) -> tuple[str, str]:
        phase = self.ranks[first][0]
        if phase == DURING:
            why = f"helm install --wait creates the post-install hook {then.name}"
            return f"{why} only after {first.name} is ready", _plain(then)
        if phase == self.ranks[then][0]:
            why = f"Helm creates the hook {then.name} only after the hook {first.name} has finished"
            return why, f"give {first.name} a higher {WEIGHT} than {then.name}"
        why = f"Helm creates {then.name} only after the pre-install hook {first.name} has finished"
        return why, _plain(first)


class _Argo(Order):
    def describe(self, first: Workload, then: Workload) -> tuple[str, str]:
        phase = self.ranks[first][0]
        why = f"Argo CD creates {then.name} only after {first.name} is healthy"
        if phase == self.ranks[then][0]:
            remedy = f"give {first.name} a higher {WAVE} than {then.name}"
            return f"{why} (an earlier sync wave)", remedy
        hook, when = (first, "PreSync") if phase == BEFORE else (then, "PostSync")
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
    spec = part(release.manifest, "spec")
    is_helm = release.kind == "HelmRelease"
    if spec.get("wait") is True or (is_helm and not part(spec, "install").get("disableWait")):
        checked: list[Object | None] = [*_members(stack).get(release, ())]
    else:
        checked = [
            stack.named(check.kind, check.namespace, check.name) for check in release.health_checks
        ]
    return [
        member
        for member in checked
        if (isinstance(member, Workload) and _runs(member))
        or (isinstance(member, Release) and member != release)
    ]


def release_of(resource: Object, stack: Stack) -> Release | None:
    """Return the release that creates an object, or None.

    If a release applies itself, even through others, then somebody has bootstrapped it.
    """
    parents: list[Release] = []
    child = resource
    while (parent := stack.release(child.applied_by)) and parent not in parents:
        parents.append(child := parent)
    return parents[0] if parents and resource not in parents else None


@once_per_stack
def _members(stack: Stack) -> dict[Release | None, list[Object]]:
    members = defaultdict[Release | None, list[Object]](list)
    for resource in stack.objects:
        members[release_of(resource, stack)].append(resource)
    return members


def _runs(workload: Workload) -> bool:
    return workload.kind != "CronJob" and not workload.is_off


def _ranks(
    workloads: list[Workload], hook: str, weight: str, phases: tuple[str, str, str]
) -> dict[Workload, tuple[int, int]]:
    """Return the phase and the weight of each workload that the first installation creates."""
    ranks = {}
    for workload in workloads:
        hooks = str(workload.annotations.get(hook, phases[DURING])).replace(" ", "").split(",")
        # Helm ignores the weight of an object that is not a hook.
        number = str(workload.annotations.get(weight)) if any(hooks) else ""
        for phase, name in enumerate(phases):
            if name in hooks:
                ranks[workload] = phase, int(number) if re.fullmatch(r"[+-]?\d{1,9}", number) else 0
                break
    return ranks


def _plain(hook: Workload) -> str:
    return f"make {hook.name} a plain {hook.kind}: remove its annotation {HOOK}"
