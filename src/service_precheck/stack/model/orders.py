"""Find out in which order Helm and Argo CD create workloads.

See "Chart Hooks" in the documentation of Helm, and "Sync Phases and Waves" in that of Argo CD.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product

from .objects import HOOK, Workload

WEIGHT = "helm.sh/hook-weight"
ARGO_HOOK, WAVE = "argocd.argoproj.io/hook", "argocd.argoproj.io/sync-wave"
BEFORE, DURING, AFTER = range(3)


@dataclass(frozen=True)
class Order:
    """A tool creates `then` only after `first` is ready.

    `why` describes this, and `remedy` how to change it.
    """

    first: Workload
    then: Workload
    why: str
    remedy: str


def orders(workloads: list[Workload]) -> Iterator[Order]:
    """Yield each pair of workloads that Helm or Argo CD creates one after the other."""
    running = [
        workload for workload in workloads if workload.kind != "CronJob" and not workload.is_off
    ]
    yield from _of_helm(running)
    # Argo CD has its own rules for the hooks of Helm.
    yield from _of_argo(
        [w for w in running if ARGO_HOOK in w.annotations or HOOK not in w.annotations]
    )


def _of_helm(workloads: list[Workload]) -> Iterator[Order]:
    ranks = _ranks(workloads, HOOK, WEIGHT, ("pre-install", "", "post-install"))
    for first, then in _pairs(ranks):
        phase, later = ranks[first][0], ranks[then][0]
        if phase == DURING:
            # Without --wait-for-jobs, Helm does not wait for plain jobs.
            if later == AFTER and first.kind != "Job":
                why = (
                    f"helm install --wait creates the post-install hook {then.name} only after "
                    f"{first.name} is ready"
                )
                yield Order(first, then, why, _plain(then))
        elif first.kind not in ("Job", "Pod"):
            # Helm does not wait for other kinds of hooks.
            continue
        elif phase == later:
            why = f"Helm creates the hook {then.name} only after the hook {first.name} has finished"
            yield Order(first, then, why, f"give {first.name} a higher {WEIGHT} than {then.name}")
        else:
            why = (
                f"Helm creates {then.name} only after the pre-install hook {first.name} has "
                "finished"
            )
            yield Order(first, then, why, _plain(first))


def _of_argo(workloads: list[Workload]) -> Iterator[Order]:
    ranks = _ranks(workloads, ARGO_HOOK, WAVE, ("PreSync", "Sync", "PostSync"))
    for first, then in _pairs(ranks):
        phase, later = ranks[first][0], ranks[then][0]
        why = f"Argo CD creates {then.name} only after {first.name} is healthy"
        if phase == later:
            remedy = f"give {first.name} a higher {WAVE} than {then.name}"
            yield Order(first, then, f"{why} (an earlier sync wave)", remedy)
        else:
            hook, when = (first, "PreSync") if phase == BEFORE else (then, "PostSync")
            remedy = f"set {ARGO_HOOK}: Sync on {hook.name}"
            yield Order(first, then, f"{why} ({hook.name} is a {when} hook)", remedy)


def _ranks(
    workloads: list[Workload], hook: str, weight: str, phases: tuple[str, str, str]
) -> dict[Workload, tuple[int, int]]:
    """Return the phase and the weight of each workload that the first installation creates."""
    ranks = {}
    for workload in workloads:
        hooks = str(workload.annotations.get(hook, phases[DURING])).replace(" ", "").split(",")
        number = str(workload.annotations.get(weight))
        for phase, name in enumerate(phases):
            if name in hooks:
                ranks[workload] = phase, int(number) if re.fullmatch(r"[+-]?\d{1,9}", number) else 0
                break
    return ranks


def _pairs(ranks: dict[Workload, tuple[int, int]]) -> Iterator[tuple[Workload, Workload]]:
    """Yield each workload with each one of a higher rank."""
    for first, then in product(ranks, ranks if len(set(ranks.values())) > 1 else ()):
        if ranks[first] < ranks[then]:
            yield first, then


def _plain(hook: Workload) -> str:
    return f"make {hook.name} a plain {hook.kind}: remove its annotation {HOOK}"
