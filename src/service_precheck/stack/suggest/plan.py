"""Decide which dependencies get a target."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace

from service_precheck.catalogue.rows import MIN_QUORUM_SIZE, Category
from service_precheck.stack.inputs.settings import Settings
from service_precheck.stack.model.containers.gates import is_gate, written_targets
from service_precheck.stack.model.containers.resolved import resolved_container
from service_precheck.stack.model.names.hosts import MEMBER, place_of
from service_precheck.stack.model.needs.edges import Edge, wait_edges
from service_precheck.stack.model.needs.evidence import Evidence, Origin
from service_precheck.stack.model.needs.servers import Server
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import servers
from service_precheck.stack.suggest.hidden.suggestions import (
    for_dropped_variables,
    for_hidden_addresses,
)
from service_precheck.stack.suggest.risks.lost_fields import partly_read
from service_precheck.stack.suggest.risks.mesh import has_late_proxy
from service_precheck.stack.suggest.risks.reasons import risks
from service_precheck.stack.suggest.targets.address import named_servers, public_host
from service_precheck.stack.suggest.targets.choice import choose
from service_precheck.stack.suggest.targets.connection import Connection
from service_precheck.targets.parsing.variables import REFERENCE

from .deadlocks import TrialStart
from .decisions import Decisions
from .delivery import why_undeliverable
from .migrations import note_migrations
from .position import earliest_position
from .reasons import Reason
from .resources import gate_resources
from .suggestion import Suggestion

# In seconds. Helm and Flux wait five minutes for a release by default.
DATABASE_TIMEOUT_SECONDS = 240.0
TIMEOUT_SECONDS = 120.0
_ADDRESS_VARIABLE = re.compile(r"^(?:\w+://)?(?:[\w.-]+:)?env\(([\w.-]+)\)")


@dataclass(frozen=True)
class _Alternatives:
    """The addresses that one setting lists for one server or cluster."""

    server: Server
    evidence: Evidence
    edges: list[Edge]

    @property
    def service(self) -> Service | None:
        return self.edges[0].service


def plan(
    stack: Stack, settings: Settings, *, with_services: bool = False, timeout: float | None = None
) -> list[Suggestion]:
    """Return a suggestion for each server that a workload names, and for each item of `wait-for`.

    `timeout` replaces the usual timeouts, in seconds. Raises UsageError for an unusable item.
    """
    suggestions: list[Suggestion] = []
    for workload, *_ in stack.template_users.values():
        decisions = Decisions(workload, settings)
        suggestions += _guesses(workload, decisions, stack, with_services=with_services)
        for written in decisions.written(stack):
            if has_late_proxy(workload, stack):
                written.note_risk(Reason.MESH)
            suggestions.append(written)
    for suggestion in suggestions:
        suggestion.resources = gate_resources(suggestion.workload, stack)
        if not suggestion.reason and not suggestion.resources.has_enough_memory:
            suggestion.reason = Reason.TOO_LITTLE_MEMORY
        suggestion.reason = why_undeliverable(suggestion, stack) or suggestion.reason
    trial = TrialStart(suggestions, stack)
    for suggestion in trial.waiting_for(partly_read(stack)):
        suggestion.note_risk(Reason.INVALID_FIELD)
    for suggestion in trial.on_cycles():
        suggestion.note_risk(Reason.DEADLOCK)
    for suggestion in suggestions:
        if not suggestion.decision.is_wanted:
            is_database = suggestion.category is Category.DATABASE
            usual = DATABASE_TIMEOUT_SECONDS if is_database else TIMEOUT_SECONDS
            suggestion.timeout = timeout or usual
        suggestion.earliest_position = earliest_position(suggestion, stack)
    note_migrations(suggestions, stack)
    return suggestions


def _guesses(
    workload: Workload, decisions: Decisions, stack: Stack, *, with_services: bool
) -> list[Suggestion]:
    known = list(_for_known_addresses(workload, decisions, stack, with_services=with_services))
    incomplete = {found.evidence for found in known if found.reason is Reason.UNKNOWN_ADDRESS}
    hidden = for_hidden_addresses(workload, incomplete, decisions, stack)
    replaced = {found.evidence.name for found in hidden}
    suggestions = [found for found in known if found.evidence.name not in replaced] + hidden
    handled = {name for found in (*known, *hidden) for name in found.names}
    suggestions += for_dropped_variables(workload, handled, decisions, stack)
    for suggestion in filter(_is_variable_in_gate, suggestions):
        suggestion.reason = Reason.ALREADY_CHECKED
    return suggestions


def _is_variable_in_gate(suggestion: Suggestion) -> bool:
    """Return True if a gate has the variable with the address. We may not know its server."""
    names = {suggestion.evidence.name}
    for check in suggestion.checks.values():
        names.update(_ADDRESS_VARIABLE.findall(check.target))
    for container in filter(is_gate, suggestion.workload.containers):
        targets = written_targets(container, suggestion.workload.template)
        if names.intersection(REFERENCE.findall(" ".join(targets))):
            return True
    return False


def _for_known_addresses(
    workload: Workload, decisions: Decisions, stack: Stack, *, with_services: bool
) -> Iterator[Suggestion]:
    """Yield the strongest suggestion for each server. Several settings may name the same one."""
    by_server = defaultdict(list)
    for listed in _with_joined_quorums(list(_alternatives(workload, stack))):
        hosts = frozenset(_full_host(edge, stack) for edge in listed.edges)
        by_server[hosts, listed.server.port].append(listed)
    for settings in by_server.values():
        names = {name for listed in settings for name in _names(listed, stack)}
        decision = decisions.about(names)
        suggestions = []
        for listed in settings:
            name, server = _name(listed, stack), listed.server
            found = Suggestion(
                workload, name, listed.evidence, server.scheme, server.category, names, decision
            )
            found.reason = decision.reason
            if not found.reason and _is_awaited(listed, workload, stack):
                found.reason = Reason.ALREADY_CHECKED
            if not found.reason and not decision.is_wanted:
                found.reason = _why_needless(server, with_services=with_services)
            if not found.reason:
                _add_checks(found, listed, stack)
            suggestions.append(found)
        yield max(suggestions, key=lambda suggestion: suggestion.strengths)


def _alternatives(workload: Workload, stack: Stack) -> Iterator[_Alternatives]:
    groups = defaultdict[tuple[object, Server, Evidence], list[Edge]](list)
    for edge, server in named_servers(workload, stack):
        if edge.evidence.origin in (Origin.VARIABLE, Origin.SECRET):
            # The unknown hosts in one variable are members of one cluster.
            groups[edge.server, server, edge.evidence].append(edge)
        else:
            groups[_peer(edge), server, edge.evidence].append(edge)
    for (_, server, evidence), edges in groups.items():
        yield _Alternatives(server, evidence, edges)


def _with_joined_quorums(settings: list[_Alternatives]) -> Iterator[_Alternatives]:
    """Join the settings that each name one member of a quorum. A gate must not need them all."""
    clusters = defaultdict[object, list[_Alternatives]](list)
    for position, listed in enumerate(settings):
        member = MEMBER.fullmatch(listed.edges[0].address)
        if member and len(listed.edges) == 1 and listed.server.has_quorum:
            cluster = member["set"], member["domain"], listed.server, listed.evidence.container
            clusters[cluster].append(listed)
        else:
            clusters[position].append(listed)
    for members in clusters.values():
        edges = [listed.edges[0] for listed in members]
        if len({edge.address for edge in edges}) < MIN_QUORUM_SIZE:
            yield from members
        else:
            yield replace(members[0], edges=edges)


def _name(listed: _Alternatives, stack: Stack) -> str:
    if listed.service:
        return listed.service.name
    if host := public_host(listed.edges[0], stack):
        return host
    return str(listed.evidence)


def _names(listed: _Alternatives, stack: Stack) -> set[str]:
    """Return the names by which `.precheck.yaml` can refer to a setting or its servers."""
    hosts = (public_host(edge, stack) for edge in listed.edges)
    return {_name(listed, stack), listed.evidence.name, *hosts} - {""}


def _peer(edge: Edge) -> Object | str:
    """Return the object that an edge leads to, or its address if the stack lacks it."""
    return edge.server or edge.address


def _full_host(edge: Edge, stack: Stack) -> str:
    """Return the same name for `db` and `db.shop.svc`."""
    place = place_of(edge.address, edge.client.namespace, stack)
    return place.host if place else edge.address


def _why_needless(server: Server, *, with_services: bool) -> Reason | None:
    if server.category is Category.TELEMETRY:
        return Reason.TELEMETRY
    if server.category.is_backing_service or with_services:
        return None
    return Reason.NOT_BACKING_SERVICE if server.port else Reason.UNKNOWN_ADDRESS


def _is_awaited(listed: _Alternatives, workload: Workload, stack: Stack) -> bool:
    peers = [_peer(edge) for edge in listed.edges]
    if listed.service:
        peers += servers(listed.service, stack)
    return not _awaited(workload, stack).isdisjoint(peers)


@once_per_stack
def _awaited(workload: Workload, stack: Stack) -> set[Object | str]:
    """Return the objects and hosts for which a workload already waits before it starts."""
    return {
        _peer(edge)
        for edge in wait_edges(workload, stack)
        if edge.is_sure and edge.scheme != "dns" and edge.evidence.origin is not Origin.PROBE
    }


def _add_checks(suggestion: Suggestion, listed: _Alternatives, stack: Stack) -> None:
    """Add a check for each address without a risk. If there is none, add the last reason."""
    workload, server = suggestion.workload, listed.server
    container = resolved_container(listed.evidence.container, workload, stack)
    connection = Connection(listed.evidence.name, server, container)
    risk = None
    for edge in listed.edges:
        risk = _first_risk(edge, server, workload, stack)
        if suggestion.decision.is_wanted:
            suggestion.note_risk(risk)
            risk = None
        if not risk and server.port and (check := choose(edge, connection)):
            suggestion.checks[f"{edge.address}:{server.port}"] = check
    if not suggestion.checks:
        suggestion.reason = risk or Reason.UNKNOWN_ADDRESS


def _first_risk(edge: Edge, server: Server, workload: Workload, stack: Stack) -> Reason | None:
    """Return the clearest risk for any workload that would get the same gate, or None."""
    for client in stack.template_users[workload.template_owner]:
        for risk in risks(edge, server, client, stack):
            return risk
    return None
