"""Apply all rules to a stack."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.kubernetes.objects import text as text_of
from service_precheck.protocols.kube.options import Spec
from service_precheck.stack.model.names import LOCAL, lacking_svc, place_of
from service_precheck.stack.model.objects import Stack
from service_precheck.stack.model.startup import Startup
from service_precheck.stack.model.waits import (
    targets_of,
    waits,
)

from .cycles import check_cycles, check_local
from .findings import Finding, Level
from .gates import check_gates
from .hosts import check_host
from .objects import check_object, check_release
from .sources import check_sources
from .uses import Use, uses

# This annotation lists the rules that do not apply to an object.
IGNORE = "service-precheck/ignore"


def findings(startup: Startup) -> Iterator[Finding]:
    """Yield each mistake in a stack once, the errors first, unless an annotation ignores it."""
    seen = set()
    for finding in sorted(_all(startup), key=lambda finding: finding.level != Level.ERROR):
        key = finding.rule, finding.subject, finding.cause or finding.problem
        ignored = text_of(finding.subject.annotations, IGNORE).replace(",", " ").split()
        if key not in seen and finding.rule not in ignored:
            seen.add(key)
            yield finding


def skipped(stack: Stack) -> Iterator[tuple[str, str]]:
    """Yield each awaited host or object outside the files, and its namespace or ""."""
    for workload in stack.workloads:
        nodes = (wait.node for wait in waits(workload, stack) if wait.is_sure)
        for target in (leaf for node in nodes for leaf in targets_of(node)):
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
        for wait in (wait for wait in waits(workload, stack) if wait.is_sure):
            for target in targets_of(wait.node):
                if target.scheme.name == "kube":
                    yield from check_object(workload, target, wait, stack)
                elif target.host in LOCAL:
                    yield from check_local(workload, target, wait)
        yield from filter(None, (check_host(use, stack) for use in uses(workload, stack)))
        yield from check_sources(workload, stack)
    for release in stack.releases:
        yield from check_release(release, stack)
    yield from check_cycles(startup)
