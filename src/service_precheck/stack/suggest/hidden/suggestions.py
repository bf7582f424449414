"""Decide which hidden addresses get a target."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from service_precheck.catalogue.lookup import default_port
from service_precheck.catalogue.rows import Category
from service_precheck.core.errors import UsageError
from service_precheck.discovery.keys import Meaning, key_named
from service_precheck.stack.model.api.sources import EnvVar, Source, SourceKind
from service_precheck.stack.model.api.unknown import Unknown
from service_precheck.stack.model.containers.gates import has_gate_image, is_gate
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_containers
from service_precheck.stack.model.containers.secrets import SecretValue
from service_precheck.stack.model.containers.settings import candidates
from service_precheck.stack.model.names.hosts import LOCAL
from service_precheck.stack.model.needs.addresses import doubted_variables
from service_precheck.stack.model.needs.evidence import Evidence, Origin
from service_precheck.stack.model.needs.servers import Server
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where, Workload
from service_precheck.stack.suggest.decisions import Decisions
from service_precheck.stack.suggest.reasons import Reason
from service_precheck.stack.suggest.risks.backing_services import has_database_proxy
from service_precheck.stack.suggest.risks.reasons import risks_of_hidden_server
from service_precheck.stack.suggest.suggestion import Suggestion
from service_precheck.stack.suggest.targets.address import named_servers
from service_precheck.stack.suggest.targets.check import TargetCheck
from service_precheck.stack.suggest.targets.choice import url_check
from service_precheck.stack.suggest.targets.connection import Connection
from service_precheck.targets.parsing.grammar import parse_all

from .addresses import HiddenAddress, hidden_address
from .hosts import host_checks


def for_hidden_addresses(
    workload: Workload, incomplete: set[Evidence], decisions: Decisions, stack: Stack
) -> list[Suggestion]:
    """Return the suggestions for the variables whose addresses are unknown, or `incomplete`."""
    suggestions = []
    addresses: dict[Source | str, HiddenAddress] = {}
    for variable, container in _hidden_variables(workload, incomplete, stack):
        if address := hidden_address(variable, container):
            addresses.setdefault(variable.source or variable.name, address)
        elif variable.source and decisions.about({variable.name}).is_wanted:
            address = HiddenAddress(variable, container, Meaning.URL, Category.SERVICE, None)
            addresses.setdefault(variable.source, address)
        elif variable.source and key_named(variable.name).is_address:
            suggestions.append(_left_out(variable, container, decisions, Reason.UNKNOWN_KIND))

    # A host besides a URL of the same kind most likely names the same server.
    with_url = set()
    for address in sorted(
        addresses.values(), key=lambda address: address.meaning is not Meaning.URL
    ):
        kind = address.category, address.scheme
        suggestion = _suggestion(address, decisions)
        is_repeated = address.meaning is not Meaning.URL and kind in with_url
        if is_repeated and not suggestion.decision.is_wanted:
            suggestion.reason = suggestion.reason or Reason.ALREADY_CHECKED
        suggestions.append(suggestion)
        if address.meaning is Meaning.URL and not suggestion.reason:
            with_url.add(kind)
    return suggestions


def for_dropped_variables(
    workload: Workload, handled: set[str], decisions: Decisions, stack: Stack
) -> list[Suggestion]:
    """Return a reason for each backing service that only the name of its variable excludes."""
    dropped = {
        name: _left_out(container.declarations[name], container, decisions, Reason.EXCLUDED_BY_NAME)
        for container in resolved_containers(workload, stack)
        if not has_gate_image(container.spec)
        for name in doubted_variables(container)
        if name not in handled
    }
    return list(dropped.values())


def _left_out(
    variable: EnvVar, container: ResolvedContainer, decisions: Decisions, reason: Reason
) -> Suggestion:
    name, evidence = variable.name, _evidence(variable, container)
    decision = decisions.about({name})
    suggestion = Suggestion(container.workload, name, evidence, names={name}, decision=decision)
    suggestion.reason = decision.reason or reason
    return suggestion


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
    value = container.environment.get(variable.name, "")
    if isinstance(value, Unknown):
        return variable.source is not None
    if isinstance(value, SecretValue):
        return value.hides_host
    if any(found.host in LOCAL for found in candidates(value, variable.name)):
        # Only the proxy knows the real server.
        return has_database_proxy(container.workload)
    return "$" in value


def _evidence(variable: EnvVar, container: ResolvedContainer) -> Evidence:
    is_secret = variable.source and variable.source.kind is SourceKind.SECRET
    origin = Origin.SECRET if is_secret else Origin.VARIABLE
    return Evidence(origin, container.name, variable.name)


def _suggestion(address: HiddenAddress, decisions: Decisions) -> Suggestion:
    name, container = address.name, address.container
    server = Server(address.category, address.scheme, default_port(address.scheme))
    suggestion = Suggestion(
        container.workload,
        name,
        _evidence(address.variable, container),
        server.scheme,
        server.category,
        {name},
        decisions.about({name}),
        is_hidden=True,
    )
    suggestion.reason = suggestion.decision.reason
    if not suggestion.reason:
        suggestion.note_risk(next(risks_of_hidden_server(name, server, container), None))
    if suggestion.reason:
        return suggestion
    checks = _checks(address, server)
    if isinstance(checks, Reason):
        suggestion.reason = checks
        return suggestion
    if suggestion.decision.is_wanted and address.meaning is Meaning.ADDRESS and len(checks) > 1:
        # Only a timeout skips the alternatives that do not fit the value.
        suggestion.reason = Reason.UNKNOWN_FORM
        return suggestion
    suggestion.checks = {check.target: check for check in checks if _is_skippable(check.target)}
    if not suggestion.checks:
        suggestion.reason = Reason.UNKNOWN_ADDRESS
    return suggestion


def _checks(address: HiddenAddress, server: Server) -> list[TargetCheck] | Reason:
    """Return the check of a whole URL, or else alternative checks of its host."""
    if address.meaning is not Meaning.URL:
        return host_checks(address)
    # Without a `backing_service`, the scheme is a mere guess.
    known = server if address.backing_service else replace(server, scheme="")
    check = url_check(Connection(address.name, known, address.container))
    if isinstance(check, Reason):
        return host_checks(address) or check
    if address.backing_service and address.backing_service.serves_http:
        # The application may have its token in another variable.
        return [replace(check, target=f"{check.target}#status=200-499")]
    return [check]


def _is_skippable(target: str) -> bool:
    """Return False if the gate would reject a target's own text, such as the name of a variable."""
    try:
        parse_all(
            [(f"{target}#timeout=1#on-timeout=start", "")], probed=False, allows_skipping=True
        )
    except UsageError:
        return False
    return True
