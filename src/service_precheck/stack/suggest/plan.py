"""Decide which dependencies get a target."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass

from service_precheck.catalogue.rows import Category
from service_precheck.kubernetes.objects import parts
from service_precheck.stack.model.edges import Edge, address_edges, wait_edges
from service_precheck.stack.model.evidence import Evidence, Origin
from service_precheck.stack.model.names import place_of
from service_precheck.stack.model.objects import Stack, Workload
from service_precheck.stack.model.servers import Server, server_of
from service_precheck.stack.model.settings import Meaning, key_named
from service_precheck.stack.model.startup import Startup

from .risks import risks
from .targets import Check, public_host, strongest
from .variables import variables_of

# No real container can have this name.
_TRIAL = "trial gate"


@dataclass(eq=False)
class Suggestion:
    """One dependency of a workload. It is left out if there is a `reason`.

    checks: one for each `HOST:PORT` that the setting lists for this Service. Any one is enough.
    """

    workload: Workload
    name: str
    evidence: Evidence
    checks: dict[str, Check]
    reason: str = ""


def plan(stack: Stack, *, with_services: bool = False) -> list[Suggestion]:
    """Return a suggestion for each server that a workload names."""
    found = [
        suggestion
        for workload in stack.workloads
        for suggestion in _suggestions(workload, stack, with_services=with_services)
    ]
    for suggestion in _on_cycles([other for other in found if not other.reason], stack):
        suggestion.reason = "waiting for it could cause a deadlock"
    return found


def any_of(targets: list[str]) -> str:
    """Return a target that is ready if one of these is."""
    first, *others = dict.fromkeys(targets)
    return f"any({', '.join((first, *others))})" if others else first


def _suggestions(workload: Workload, stack: Stack, *, with_services: bool) -> Iterator[Suggestion]:
    awaited = {
        edge.server or edge.address: edge.evidence
        for edge in wait_edges(workload, stack)
        if edge.is_sure and edge.scheme != "dns" and edge.evidence.origin is not Origin.PROBE
    }
    settings = defaultdict[tuple[object, Server, Evidence], list[Edge]](list)
    for edge in address_edges(workload, stack):
        # The unknown hosts in one variable are members of one cluster.
        is_list = edge.evidence.origin in (Origin.VARIABLE, Origin.SECRET)
        subject = edge.server or ("" if is_list else edge.address)
        settings[subject, server_of(edge, stack), edge.evidence].append(edge)
    rivals = defaultdict[object, list[Suggestion]](list)
    for (_, server, evidence), edges in settings.items():
        service = edges[0].service
        name = service.name if service else public_host(edges[0], stack) or str(evidence)
        found = Suggestion(workload, name, evidence, {})
        same = [service, *stack.servers(service)] if service else [edge.address for edge in edges]
        if wait := next((awaited[other] for other in same if other in awaited), None):
            found.reason = f"the {wait} already checks it"
        elif server.category is Category.TELEMETRY:
            found.reason = "telemetry must not block a start"
        elif not (server.category.is_store or with_services):
            found.reason = "not a store; see --services" if server.port else "the port is unknown"
        else:
            _add_checks(found, edges, server, stack)
        places = (place_of(e.address, workload.namespace, stack) or e.address for e in edges)
        rivals[frozenset(places), server.port].append(found)
    for group in rivals.values():
        yield max(group, key=lambda rival: [check.strength for check in rival.checks.values()])
    yield from _hidden_addresses(workload, stack)


def _hidden_addresses(workload: Workload, stack: Stack) -> Iterator[Suggestion]:
    reason = "the address is in a Secret that is encrypted, or not in the input"
    for container in parts(workload.pod, "containers"):
        for name, variable in variables_of(container, workload, stack).items():
            if variable.is_hidden and key_named(name).meaning is Meaning.HOST:
                yield Suggestion(workload, name, Evidence(Origin.SECRET, name=name), {}, reason)


def _add_checks(found: Suggestion, edges: list[Edge], server: Server, stack: Stack) -> None:
    reason = ""
    for edge in edges:
        reason = next(risks(edge, server, found.workload, stack), "")
        if not reason and (check := strongest(edge, server, found.workload, stack)):
            found.checks[f"{edge.address}:{server.port}"] = check
    if not found.checks:
        found.reason = reason or "the host is a part of a Secret, or the port is unknown"


def _on_cycles(suggestions: list[Suggestion], stack: Stack) -> set[Suggestion]:
    """Play through the start with all these suggestions at once."""
    targets = defaultdict[Workload, list[str]](list)
    for index, suggestion in enumerate(suggestions):
        targets[suggestion.workload].append(f"{any_of(list(suggestion.checks))}#name={index}")
    gated = []
    for workload, arguments in targets.items():
        gated.append(copy := Workload(deepcopy(workload.manifest), workload.namespace))
        gate = {"name": _TRIAL, "image": "service-precheck", "args": arguments}
        copy.pod["initContainers"] = [gate, *parts(copy.pod, "initContainers")]
    return {
        suggestions[int(str(wait.node.option("name")))]
        for wait in Startup(Stack([*stack.objects, *gated])).waits_on_cycles()
        if wait.container == _TRIAL
    }
