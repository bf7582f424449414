"""Apply all rules to the stacks of an input, and merge their findings."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass

from service_precheck.core.text import escaped
from service_precheck.kubernetes.objects import text
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.inputs.repository import Inputs
from service_precheck.stack.model.names import LOCAL, lacking_svc, place_of
from service_precheck.stack.model.objects import Stack
from service_precheck.stack.model.startup import Startup
from service_precheck.stack.model.waits import needs

from .cycles import check_cycles, check_local
from .findings import Finding, Level
from .gates import check_gates
from .hosts import check_host
from .objects import check_object, check_release
from .passwords import check_passwords
from .sources import check_sources
from .uses import Use, uses

# This annotation lists the rules that do not apply to an object.
IGNORE = "service-precheck/ignore"
MAX_LINE_LENGTH = 2000


@dataclass(frozen=True)
class Result:
    """A finding, and its stacks. It `is_general` if it is in each stack with its object."""

    finding: Finding
    stacks: list[str]
    is_general: bool

    @property
    def message(self) -> str:
        """The object, the problem and the remedy, in one printable line."""
        finding = self.finding
        where = "" if self.is_general else f" in {', '.join(self.stacks)}"
        message = f"{finding.subject}{where}: {finding.problem}; {finding.remedy}"
        return escaped(message, MAX_LINE_LENGTH)


@dataclass(frozen=True)
class Report:
    """The results of one run, the errors first. `version` is that of the program."""

    inputs: Inputs
    results: list[Result]
    version: str

    @classmethod
    def of(cls, inputs: Inputs, version: str) -> Report:
        """Apply all rules to each stack."""
        merged = _merged(inputs.stacks)
        results = sorted(merged, key=lambda result: result.finding.level is not Level.ERROR)
        return cls(inputs, results, version)

    @property
    def unseen(self) -> dict[str, int]:
        """The number of parts of each kind that lint could not see."""
        return {kind.name.lower(): len(places) for kind, places in self.inputs.unseen.items()}

    def count(self, level: Level) -> int:
        """Return the number of findings with a level."""
        return sum(result.finding.level is level for result in self.results)


def findings(startup: Startup) -> Iterator[Finding]:
    """Yield each mistake in a stack once, the errors first, unless an annotation ignores it."""
    seen = set()
    for finding in sorted(_all(startup), key=lambda finding: finding.level != Level.ERROR):
        key = finding.rule, finding.subject, finding.cause or finding.problem
        ignored = text(finding.subject.annotations, IGNORE).replace(",", " ").split()
        if key not in seen and finding.rule not in ignored:
            seen.add(key)
            yield finding


def skipped(stack: Stack) -> Iterator[tuple[str, str]]:
    """Yield each awaited host or object outside the files, and its namespace or ""."""
    for workload in stack.workloads:
        for _, target in needs(workload, stack):
            if target.scheme.name == "kube":
                namespace = Spec.from_target(target).namespace or workload.namespace
            elif target.host and target.host not in LOCAL:
                host = lacking_svc(target.host) or target.host
                place = place_of(host, workload.namespace, stack)
                namespace = place.namespace if place else ""
            else:
                continue
            use = Use(workload, target.host, target.port, "")
            if namespace not in stack.namespaces and not (use.host and check_host(use, stack)):
                yield target.where() or str(target), namespace


def _all(startup: Startup) -> Iterator[Finding]:
    stack = startup.stack
    for workload in stack.workloads:
        yield from check_gates(workload, stack)
        yield from check_passwords(workload, stack)
        for wait, target in needs(workload, stack):
            if target.scheme.name == "kube":
                yield from check_object(workload, target, wait, stack)
            elif target.host in LOCAL:
                yield from check_local(workload, target, wait)
        yield from filter(None, (check_host(use, stack) for use in uses(workload, stack)))
        yield from check_sources(workload, stack)
    for release in stack.releases:
        yield from check_release(release, stack)
    yield from check_cycles(startup)


def _merged(stacks: list[Stack]) -> Iterator[Result]:
    users = defaultdict[str, set[str]](set)
    copies = defaultdict[tuple[str, ...], dict[str, Finding]](dict)
    for stack in stacks:
        for resource in stack.objects:
            users[resource.source].add(stack.name)
        for finding in findings(Startup(stack)):
            # Overlays may put the same object into different namespaces.
            subject = finding.subject
            key = subject.source, str(subject), finding.level, finding.problem, finding.remedy
            copies[key].setdefault(stack.name, finding)
    for (source, *_), by_stack in copies.items():
        yield Result(next(iter(by_stack.values())), list(by_stack), users[source] == set(by_stack))
