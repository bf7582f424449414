"""Apply all rules to a stack."""

from collections.abc import Iterator
from dataclasses import replace

from service_precheck.stack.inputs.schema_errors import wrong_fields
from service_precheck.stack.lint.connections.check import check_connection
from service_precheck.stack.lint.connections.ports import check_service
from service_precheck.stack.lint.gates.annotations import check_annotations
from service_precheck.stack.lint.gates.arguments import check_arguments
from service_precheck.stack.lint.gates.empty import check_empty_gate
from service_precheck.stack.lint.gates.folders import check_folders
from service_precheck.stack.lint.gates.passwords import check_passwords
from service_precheck.stack.lint.gates.programs import check_programs
from service_precheck.stack.lint.gates.renamed import renamed_service
from service_precheck.stack.lint.gates.results import check_missing_gates, check_results
from service_precheck.stack.lint.gates.sources import check_sources
from service_precheck.stack.lint.upgrades.jobs import check_job
from service_precheck.stack.lint.upgrades.quorums import check_count, check_members
from service_precheck.stack.lint.upgrades.requirements import unlimited_waits
from service_precheck.stack.lint.upgrades.rollouts import check_replicas, check_rollout
from service_precheck.stack.lint.upgrades.unsafe import UnsafeWait, merged_warnings
from service_precheck.stack.model.api.injection import is_injected
from service_precheck.stack.model.containers.resolved import resolved_containers
from service_precheck.stack.model.needs.edges import Edge, needs
from service_precheck.stack.model.objects.base import IGNORE
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.start.startup import Startup

from .cycles import check_cycles, check_local
from .findings import Finding, Level, Rule, about_guess
from .objects import check_object, check_release, check_template


def findings(startup: Startup) -> Iterator[Finding]:
    """Yield each problem in a stack once, the errors first, unless an annotation ignores it."""
    seen = set()
    for finding in sorted(_all(startup), key=lambda finding: finding.level != Level.ERROR):
        if finding.rule in finding.subject.listed_in(IGNORE) + finding.location.listed_in(IGNORE):
            continue
        key = finding.rule, finding.subject, finding.cause or finding.problem
        if key not in seen:
            seen.add(key)
            yield finding


def _all(startup: Startup) -> Iterator[Finding]:
    stack = startup.stack
    for workload in stack.written_workloads:
        yield from _of_workload(workload, stack)
        for container in resolved_containers(workload, stack):
            yield from check_empty_gate(container, startup)
    for service in stack.services.values():
        yield from check_service(service, stack)
    for release in stack.releases:
        yield from check_release(release, stack)
    yield from check_cycles(startup)
    yield from check_results(stack)
    yield from check_missing_gates(stack)
    for field in wrong_fields(stack.objects):
        # The errors are among the broken files.
        if not field.is_error:
            yield Finding(Level.WARNING, Rule.MANIFEST, field.owner, field.problem, field.remedy)


def _of_edge(workload: Workload, edge: Edge, stack: Stack) -> Iterator[Finding]:
    if edge.names_object:
        found = check_object(workload, edge, stack)
    elif renamed := renamed_service(workload, edge, stack):
        # Even with a timeout, this gate delays every start, and protects nothing.
        yield renamed
        return
    else:
        found = check_connection(edge, stack)
    for finding in found:
        if edge.wait and edge.wait.guessed_from and finding.subject == workload:
            finding = about_guess(finding, edge.wait)
        # A wait that ends only delays the start.
        yield replace(finding, level=Level.WARNING) if edge.is_limited else finding


def _of_workload(workload: Workload, stack: Stack) -> Iterator[Finding]:
    yield from check_template(workload, stack)
    yield from check_annotations(workload)
    containers = resolved_containers(workload, stack)
    for container in containers:
        yield from check_arguments(container)
        yield from check_programs(container)
        yield from check_folders(container)
        yield from check_passwords(container)
    yield from check_local(workload, stack)
    for edge in needs(workload, stack):
        yield from _of_edge(workload, edge, stack)
    for container in containers:
        # An injected gate has only the sources of the application.
        if not is_injected(container.spec):
            yield from check_sources(container)
    yield from merged_warnings(workload, _unsafe_waits(workload, stack))


def _unsafe_waits(workload: Workload, stack: Stack) -> Iterator[UnsafeWait]:
    """Yield each wait that is unsafe when a pod is replaced."""
    all_required = list(unlimited_waits(workload, stack))
    for required in all_required:
        yield from check_job(required, stack)
        yield from check_rollout(required, stack)
        yield from check_replicas(required, stack)
        yield from check_count(required, stack)
    yield from check_members(all_required, stack)
