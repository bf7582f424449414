"""Decide which dependencies get a target."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace

from service_precheck.catalogue.rows import MIN_QUORUM_SIZE, Category
from service_precheck.command_line import before_command
from service_precheck.stack.model.containers.gates import is_gate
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
from service_precheck.stack.suggest.checks.address import public_host
from service_precheck.stack.suggest.checks.strongest import strongest
from service_precheck.stack.suggest.hidden.suggestions import for_hidden_addresses
from service_precheck.stack.suggest.risks.lost_fields import LOST_FIELD, partly_read
from service_precheck.stack.suggest.risks.reasons import risks
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.neighbors import far_end, named_servers
from service_precheck.targets.parsing.grammar import TARGETS_VARIABLE
from service_precheck.targets.parsing.variables import REFERENCE

from .deadlocks import TrialStart
from .delivery import why_undeliverable
from .migrations import note_migrations
from .resources import TOO_LITTLE_MEMORY, gate_resources
from .suggestion import Suggestion
from .timing import DEFAULT_TIME_LIMIT, earliest_position, unlimited_waits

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
    stack: Stack, *, with_services: bool = False, time_limit: float | None = DEFAULT_TIME_LIMIT
) -> list[Suggestion]:
    """Return a suggestion for each server that a workload names.

    `time_limit` is in seconds. It applies to all targets except a workload's own database.
    """
    suggestions: list[Suggestion] = []
    for workload, *_ in stack.template_users.values():
        suggestions += _for_workload(workload, stack, with_services=with_services)
    for suggestion in suggestions:
        suggestion.resources = gate_resources(suggestion.workload, stack)
        if not suggestion.reason and not suggestion.resources.has_enough_memory:
            suggestion.reason = TOO_LITTLE_MEMORY
        if obstacle := why_undeliverable(suggestion, stack):
            suggestion.reason = obstacle
    trial = TrialStart(suggestions, stack)
    for suggestion in trial.waiting_for(partly_read(stack)):
        suggestion.reason = LOST_FIELD
    for suggestion in trial.on_cycles():
        suggestion.reason = "waiting for it could cause a deadlock"
    unlimited = unlimited_waits(suggestions, stack)
    for suggestion in suggestions:
        if suggestion not in unlimited:
            suggestion.time_limit = time_limit
        suggestion.earliest_position = earliest_position(suggestion, stack)
    note_migrations(suggestions)
    return suggestions


def _for_workload(workload: Workload, stack: Stack, *, with_services: bool) -> list[Suggestion]:
    known = list(_for_known_addresses(workload, stack, with_services=with_services))
    incomplete = {found.evidence for found in known if found.is_incomplete}
    hidden = for_hidden_addresses(workload, incomplete, stack)
    replaced = {found.evidence.name for found in hidden}
    suggestions = [found for found in known if found.evidence.name not in replaced] + hidden
    for suggestion in suggestions:
        if gate := _gate_with_same_variable(suggestion):
            suggestion.reason = f"the {gate} already checks it"
    return suggestions


def _gate_with_same_variable(suggestion: Suggestion) -> Evidence | None:
    """Return a gate that has the variable with the address. The model may not know its server."""
    names = {suggestion.evidence.name}
    for check in suggestion.checks.values():
        names.update(_ADDRESS_VARIABLE.findall(check.target))
    for container in filter(is_gate, suggestion.workload.containers):
        texts = list(before_command(container.words))
        texts += (item.value or "" for item in container.env if item.name == TARGETS_VARIABLE)
        if names.intersection(REFERENCE.findall(" ".join(texts))):
            return Evidence(Origin.GATE, container.name)
    return None


def _for_known_addresses(
    workload: Workload, stack: Stack, *, with_services: bool
) -> Iterator[Suggestion]:
    """Yield the strongest suggestion for each server. Several settings may name the same one."""
    rivals = defaultdict(list)
    for listed in _with_joined_quorums(list(_alternatives(workload, stack))):
        suggestion = Suggestion(
            workload, _name(listed, stack), listed.evidence, listed.server.scheme
        )
        suggestion.reason = _why_needless(listed, workload, stack, with_services=with_services)
        if not suggestion.reason:
            _add_checks(suggestion, listed, stack)
        hosts = frozenset(_full_host(edge, stack) for edge in listed.edges)
        rivals[hosts, listed.server.port].append(suggestion)
    for group in rivals.values():
        yield max(group, key=lambda rival: (rival.is_own_database, rival.strengths))


def _alternatives(workload: Workload, stack: Stack) -> Iterator[_Alternatives]:
    groups = defaultdict[tuple[object, Server, Evidence], list[Edge]](list)
    for edge, server in named_servers(workload, stack):
        if edge.evidence.origin in (Origin.VARIABLE, Origin.SECRET):
            # The unknown hosts in one variable are members of one cluster.
            groups[edge.server, server, edge.evidence].append(edge)
        else:
            groups[far_end(edge), server, edge.evidence].append(edge)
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


def _full_host(edge: Edge, stack: Stack) -> str:
    """Return the same name for `db` and `db.shop.svc`."""
    place = place_of(edge.address, edge.client.namespace, stack)
    return place.host if place else edge.address


def _why_needless(
    listed: _Alternatives, workload: Workload, stack: Stack, *, with_services: bool
) -> str:
    """Return the reason why a server needs no new target, or ""."""
    awaited = _awaited(workload, stack)
    ends = [far_end(edge) for edge in listed.edges]
    if listed.service:
        ends += servers(listed.service, stack)
    for end in ends:
        if end in awaited:
            return f"the {awaited[end]} already checks it"

    server = listed.server
    if server.category is Category.TELEMETRY:
        return "telemetry must not block a start"
    if server.category.is_store or with_services:
        return ""
    if not server.port:
        return "the port is unknown"
    return "not a store; see --services"


@once_per_stack
def _awaited(workload: Workload, stack: Stack) -> dict[Object | str, Evidence]:
    """Return the objects and hosts for which a workload already waits before it starts."""
    awaited = {}
    for edge in wait_edges(workload, stack):
        if edge.is_sure and edge.scheme != "dns" and edge.evidence.origin is not Origin.PROBE:
            awaited[far_end(edge)] = edge.evidence
    return awaited


def _add_checks(suggestion: Suggestion, listed: _Alternatives, stack: Stack) -> None:
    """Add a check for each address without a risk. If there is none, add the last reason."""
    workload, server = suggestion.workload, listed.server
    container = resolved_container(listed.evidence.container, workload, stack)
    risk = ""
    for edge in listed.edges:
        risk = _first_risk(edge, server, workload, stack)
        if risk or not server.port:
            continue
        if check := strongest(ClientSettings(edge, server, container)):
            suggestion.checks[f"{edge.address}:{server.port}"] = check
    if suggestion.checks:
        return
    if risk:
        suggestion.reason = risk
    else:
        suggestion.reason = "the host is secret, or the port is unknown"
        suggestion.is_incomplete = True


def _first_risk(edge: Edge, server: Server, workload: Workload, stack: Stack) -> str:
    """Return the clearest risk for any workload that would get the same gate, or ""."""
    for client in stack.template_users[workload.template_owner]:
        for risk in risks(edge, server, client, stack):
            return risk
    return ""
