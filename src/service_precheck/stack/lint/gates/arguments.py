"""Find errors in the arguments and variables of a gate."""

from collections.abc import Iterator

from service_precheck.catalogue.lookup import service_named
from service_precheck.core.errors import similar
from service_precheck.protocols.kube.options import NODE_NAME_HINT, Spec
from service_precheck.stack.lint.findings import Finding, Level, Rule, missing
from service_precheck.stack.model.containers.gates import (
    GateCall,
    gate,
    is_gate,
    may_have_any_variable,
)
from service_precheck.stack.model.containers.resolved import ResolvedContainer
from service_precheck.stack.model.names.spelling import lookalikes
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.targets.auto import REQUIRED
from service_precheck.targets.common_options import OPTIONAL, TIMEOUT
from service_precheck.targets.groups import may_start_without

# A longer timeout costs little, and makes the gate read a corrected Secret or ConfigMap.
_MIN_TIMEOUT_SECONDS = 120.0


def check_arguments(container: ResolvedContainer) -> Iterator[Finding]:
    """Yield the errors in the input of a container, if it is a gate."""
    if not is_gate(container.spec):
        return
    found = gate(container)
    yield from _rejections(found, container.workload)
    if not may_have_any_variable(container):
        yield from _missing_node_name(found, container)
        yield from _missing_links(found, container)
    yield from _native_ports(found, container.workload)
    if container.where is Where.INIT:
        yield from _harmful_timeouts(found, container.workload)


def _rejections(found: GateCall, workload: Workload) -> Iterator[Finding]:
    for error in found.errors:
        problem = f"the gate rejects its input: {error.problem}"
        if error.given:
            problem += f" ({error.given!r})"
        yield Finding(Level.ERROR, Rule.TARGET, workload, problem, error.correction)
    for error in found.skipped:
        problem = f"the gate will skip a target: {error.problem}"
        yield Finding(Level.WARNING, Rule.TARGET, workload, problem, error.correction)


def _missing_node_name(found: GateCall, container: ResolvedContainer) -> Iterator[Finding]:
    for target in found.leaves:
        if target.scheme.name != "kube":
            continue
        if Spec(target).same_node and not container.may_have("NODE_NAME"):
            problem = f"it waits for {target}, but the environment variable NODE_NAME is not set"
            yield Finding(Level.ERROR, Rule.TARGET, container.workload, problem, NODE_NAME_HINT)


def _missing_links(found: GateCall, container: ResolvedContainer) -> Iterator[Finding]:
    """Yield a warning for each variable such as `DB_SERVICE_HOST` whose Service is absent."""
    workload, stack = container.workload, container.stack
    for name in found.unknown:
        service = container.linked_service(name)
        if not service or (workload.namespace, service) in stack.services:
            continue
        others = lookalikes("service", workload.namespace, service, stack)
        near = similar(service, (other.name for other in others))
        yield missing(workload, f"waits for env({name})", f"service {service}", near, is_sure=False)


def _native_ports(found: GateCall, workload: Workload) -> Iterator[Finding]:
    for target in found.leaves:
        service = service_named(target.scheme.name)
        if service is None or service.native is None:
            continue
        native = service.native
        if target.port in native.ports:
            port = f"{native.product}'s native port {target.port}"
            problem = f"it waits for {port}, but the gate uses HTTP"
            remedy = f"use {native.http}, or {native.https} for TLS"
            yield Finding(Level.WARNING, Rule.PORT, workload, problem, remedy)


def _failing_timeouts(found: GateCall) -> Iterator[tuple[str, float]]:
    """Yield the option and the seconds of each timeout that makes the gate fail."""
    if found.timeout:
        yield "--timeout", found.timeout
    if found.auto and found.auto[REQUIRED] and (limit := found.auto[TIMEOUT]):
        yield "#timeout=", limit
    for node in found.targets:
        seconds = node[TIMEOUT]
        if seconds is not None and not node[OPTIONAL] and not may_start_without(node):
            yield "#timeout=", seconds


def _harmful_timeouts(found: GateCall, workload: Workload) -> Iterator[Finding]:
    for option, seconds in _failing_timeouts(found):
        if workload.lifetime is not Lifetime.ENDLESS:
            problem = f"the gate in an init container has {option}, so a slow server makes it fail"
        elif seconds < _MIN_TIMEOUT_SECONDS:
            problem = (
                f"the gate in an init container has a short {option}. After repeated timeouts, "
                "the pod goes into Init:CrashLoopBackOff, which delays its start"
            )
        else:
            continue
        yield Finding(Level.WARNING, Rule.TIMEOUT, workload, problem, f"remove {option}")
