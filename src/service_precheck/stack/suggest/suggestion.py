"""The result for one dependency of a workload."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.api.sources import EnvVar
from service_precheck.stack.model.needs.evidence import Evidence
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.suggest.reasons import Reason
from service_precheck.stack.suggest.targets.check import Strength, TargetCheck
from service_precheck.targets.values import write_duration

from .resources import GateResources, smallest


class Decision(Enum):
    """What `.precheck.yaml` says about a dependency."""

    NONE = auto()
    REQUIRE = auto()
    IGNORE = auto()
    # A target in `wait-for` checks the same server.
    REPLACE = auto()
    # This is a target from `wait-for`.
    WRITE = auto()

    @property
    def is_wanted(self) -> bool:
        """True if the user wants this target. It then gets no timeout, and no guess removes it."""
        return self in (Decision.REQUIRE, Decision.WRITE)

    @property
    def reason(self) -> Reason | None:
        """Why the user wants no suggested target, or None."""
        return {Decision.IGNORE: Reason.IGNORED, Decision.REPLACE: Reason.ALREADY_CHECKED}.get(self)


@dataclass(eq=False)
class Suggestion:
    """One dependency of a workload. It is left out if there is a `reason`.

    workload: the first of those that run one pod template, and so get the same gate.
    name: what the output calls the server. It contains no part of a Secret.
    scheme: the server's scheme, even if the gate checks only its port; or "" if it is unknown.
    names: all hosts and variables by which `.precheck.yaml` can refer to it.
    checks: one for each `HOST:PORT` that the setting lists for this Service. Any one is enough.
    overruled: the reason to leave it out, if the user wants it anyway.
    is_hidden: True if only the running pod knows the address. The keys of `checks` are targets.
    timeout: the seconds after which the workload starts anyway, or None to wait for ever.
    earliest_position: the number of init containers that must run before the check.
    migration: the Job that migrates the same database, if any.
    resources: those of the whole gate.
    """

    workload: Workload
    name: str
    evidence: Evidence
    scheme: str = ""
    category: Category = Category.SERVICE
    names: set[str] = field(default_factory=set)
    decision: Decision = Decision.NONE
    checks: dict[str, TargetCheck] = field(default_factory=dict)
    reason: Reason | None = None
    overruled: Reason | None = None
    is_hidden: bool = False
    timeout: float | None = None
    earliest_position: int = 0
    migration: Workload | None = None
    resources: GateResources = field(default_factory=GateResources)

    def note_risk(self, risk: Reason | None) -> None:
        """Leave a guess out because of a risk. If the user wants the target, only keep the risk."""
        if self.decision.is_wanted:
            self.overruled = self.overruled or risk
        else:
            self.reason = risk

    @property
    def target(self) -> str:
        """The argument of the gate."""
        target = any_of(check.target for check in self.checks.values())
        if self.timeout is None:
            return target
        return f"{target}#timeout={write_duration(self.timeout)}#on-timeout=start"

    @property
    def has_timeout(self) -> bool:
        """True if the target can only delay the start."""
        return self.timeout is not None

    @property
    def variables(self) -> list[EnvVar]:
        """The variables that the target needs."""
        return [variable for check in self.checks.values() for variable in check.variables]

    @property
    def strengths(self) -> list[Strength]:
        """The strength of each check, to compare suggestions for the same addresses."""
        return [check.strength for check in self.checks.values()]


Plans = Mapping[Stack, list[Suggestion]]


def gates_in(suggestions: list[Suggestion]) -> dict[Workload, list[Suggestion]]:
    """Return the suggestions that are not left out, by the owner of their pod template."""
    gates = defaultdict(list)
    for suggestion in suggestions:
        if not suggestion.reason:
            gates[suggestion.workload.template_owner].append(suggestion)
    return dict(gates)


def share_cpu(plans: Plans, place: Callable[[Workload, Stack], Hashable] | None = None) -> None:
    """Give the copies of a workload the same CPU, so that one patch fits them all.

    Clusters often differ only in their sizes. With `place`, only copies in the same place share.
    """
    copies = defaultdict[Hashable, list[Suggestion]](list)
    for stack, suggestions in plans.items():
        for workload, gate in gates_in(suggestions).items():
            if not gate[0].resources.is_prescribed:
                home = place(workload, stack) if place else None
                copies[home, workload.kind, workload.patch_name] += gate
    for suggestions in copies.values():
        cpu = smallest(suggestion.resources.cpu for suggestion in suggestions)
        for suggestion in suggestions:
            suggestion.resources = replace(suggestion.resources, cpu=cpu)


def any_of(targets: Iterable[str]) -> str:
    """Return a target that is ready if one of these is."""
    distinct = list(dict.fromkeys(targets))
    if len(distinct) == 1:
        return distinct[0]
    return f"any({', '.join(distinct)})"
