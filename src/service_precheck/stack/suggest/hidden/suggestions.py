"""Decide which hidden addresses get a target."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.catalogue.lookup import default_port
from service_precheck.core.errors import OperatorError
from service_precheck.stack.model.api.sources import EnvVar, Source, SourceKind
from service_precheck.stack.model.api.unknown import UNKNOWN
from service_precheck.stack.model.containers.gates import has_gate_image, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_containers
from service_precheck.stack.model.containers.secrets import SecretValue
from service_precheck.stack.model.containers.settings import Meaning, key_named
from service_precheck.stack.model.needs.evidence import Evidence, Origin
from service_precheck.stack.model.needs.servers import Server
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.stack.suggest.risks.reasons import risks_of_hidden_server
from service_precheck.stack.suggest.settings.neighbors import named_servers
from service_precheck.stack.suggest.suggestion import Suggestion
from service_precheck.targets.parsing.grammar import parse_all

from .addresses import HiddenAddress, Shape, store_address
from .hosts import host_checks
from .urls import url_check, url_obstacles

_UNKNOWN_KIND = "the address is hidden, and its name does not suggest a store"
_NOT_SHARED = "the gate cannot get the host, or the port is unknown"


def for_hidden_addresses(
    workload: Workload, incomplete: set[Evidence], stack: Stack
) -> list[Suggestion]:
    """Return the suggestions for the variables whose addresses are unknown, or `incomplete`."""
    suggestions = []
    addresses: dict[Source | str, HiddenAddress] = {}
    for variable, container in _hidden_variables(workload, incomplete, stack):
        if address := store_address(variable, container):
            addresses.setdefault(variable.source or variable.name, address)
        elif variable.source and key_named(variable.name).meaning is Meaning.HOST:
            evidence = _evidence(variable, container)
            suggestions.append(Suggestion(workload, variable.name, evidence, reason=_UNKNOWN_KIND))

    # A host besides a URL of the same kind most likely names the same server.
    with_url = set()
    for address in sorted(addresses.values(), key=lambda address: address.shape is not Shape.URL):
        kind = address.category, address.scheme
        if address.shape is not Shape.URL and kind in with_url:
            continue
        suggestion = _suggestion(address)
        suggestions.append(suggestion)
        if address.shape is Shape.URL and not suggestion.reason:
            with_url.add(kind)
    return suggestions


def _hidden_variables(
    workload: Workload, incomplete: set[Evidence], stack: Stack
) -> Iterator[tuple[EnvVar, ResolvedContainer]]:
    """Yield each hidden variable once, those of the main containers first."""
    named = {edge.evidence for edge, _ in named_servers(workload, stack)} - incomplete
    done = {evidence.name for evidence in named}
    wanted = {evidence.name for evidence in incomplete}
    containers = resolved_containers(workload, stack)
    for container in sorted(containers, key=lambda container: container.where is not Where.MAIN):
        if has_gate_image(container.spec) or is_gate(container.spec):
            continue
        for name, variable in container.declarations.items():
            if name not in done and (name in wanted or _is_hidden(variable, container)):
                done.add(name)
                yield variable, container


def _is_hidden(variable: EnvVar, container: ResolvedContainer) -> bool:
    value = container.environment.get(variable.name)
    if value is None:
        return variable.source is not None
    if isinstance(value, SecretValue):
        return value.hides_host
    return "$" in value or bool(UNKNOWN.search(value))


def _evidence(variable: EnvVar, container: ResolvedContainer) -> Evidence:
    is_secret = variable.source and variable.source.kind is SourceKind.SECRET
    origin = Origin.SECRET if is_secret else Origin.VARIABLE
    return Evidence(origin, container.name, variable.name)


def _suggestion(address: HiddenAddress) -> Suggestion:
    container = address.container
    evidence = _evidence(address.variable, container)
    suggestion = Suggestion(
        container.workload, address.name, evidence, address.scheme, is_hidden=True
    )
    server = Server(address.category, address.scheme, default_port(address.scheme))
    reasons = list(risks_of_hidden_server(address.name, server, container))
    is_whole_url = address.shape is Shape.URL and address.variable.source is not None
    if is_whole_url:
        reasons += url_obstacles(address)
    if reasons:
        suggestion.reason = reasons[0]
        return suggestion

    checks = [url_check(address)] if is_whole_url else host_checks(address)
    suggestion.checks = {check.target: check for check in checks if _is_excusable(check.target)}
    if not suggestion.checks:
        suggestion.reason = _NOT_SHARED
    return suggestion


def _is_excusable(target: str) -> bool:
    """Return False if the gate would reject a target's own text, such as the name of a variable."""
    try:
        parse_all([(f"{target}#timeout=1#on-timeout=start", "")], probed=False, excuses=True)
    except OperatorError:
        return False
    return True
