"""Find the mistakes of a service in Docker Compose."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.catalogue.lookup import STORES, default_port, services_in
from service_precheck.catalogue.rows import Category
from service_precheck.stack.lint.gates.arguments import check_arguments
from service_precheck.stack.model.containers.resolved import ResolvedContainer, resolved_containers
from service_precheck.stack.model.containers.settings import Candidate, in_variables
from service_precheck.stack.model.graphs import reachable
from service_precheck.stack.model.names.hosts import LOCAL
from service_precheck.stack.model.needs.addresses import in_command
from service_precheck.stack.model.needs.edges import Edge, address_edges, needs, own_wait_edges
from service_precheck.stack.model.needs.evidence import Evidence, Origin
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.needs.store_names import names_database, store_in
from service_precheck.stack.model.needs.switches import is_turned_off
from service_precheck.stack.model.needs.waits import required_targets
from service_precheck.stack.model.objects.compose import ComposeService
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where
from service_precheck.stack.model.routing.compose import (
    compose_service_at,
    is_gate_service,
    prerequisites,
    share_network,
)

from .findings import Finding, Level, Rule, action_of


def check_compose_service(client: ComposeService, stack: Stack) -> Iterator[Finding]:
    """Yield the mistakes in a service's gate, addresses and `depends_on`."""
    (container,) = resolved_containers(client, stack)
    yield from check_arguments(container)
    yield from _unknown_prerequisites(client, stack)
    yield from _localhost(client, container)
    edges = list(own_wait_edges(client, stack))
    # A store often gets the whole `env_file` of its clients.
    if not client.is_store:
        edges += address_edges(client, stack)
    for edge in edges:
        server = compose_service_at(edge.address, client, stack)
        if server is None or server == client or edge.address in client.compose.extra_hosts:
            continue
        is_used = edge.is_sure
        if edge.evidence.origin is Origin.DEPENDS_ON:
            is_used = share_network(client, server, stack)
        if is_used and not is_turned_off(edge.evidence.name, container):
            yield from _of_connection(edge, client, server, stack)


def _unknown_prerequisites(client: ComposeService, stack: Stack) -> Iterator[Finding]:
    for name, entry in client.compose.depends_on.items():
        may_exist = name in stack.compose_services or stack.has_unseen_parts or "$" in name
        if entry.required and not may_exist:
            problem = f"it depends on {name}, but there is no such service"
            yield Finding(Level.ERROR, Rule.MISSING, client, problem, "correct its depends_on")


def _of_connection(
    edge: Edge, client: ComposeService, server: ComposeService, stack: Stack
) -> Iterator[Finding]:
    action = f"it {action_of(edge)}"
    if not share_network(client, server, stack):
        if client.has_variable_network or server.has_variable_network:
            return
        problem = f"{action}, but shares no network with {server.name}"
        level = Level.of(is_sure=edge.waits)
        yield Finding(level, Rule.NETWORK, client, problem, "add both to one network", server.name)
    elif inner := server.inner_port(edge.port):
        problem = f"{action}, but that port is published only on the host"
        # Another kind of server may listen on both ports.
        level = Level.of(is_sure=server.is_store)
        yield Finding(level, Rule.PUBLISHED_PORT, client, problem, f"use {server.name}:{inner}")
    elif (
        not edge.wait
        and server_of(edge, stack).category.is_store
        and _lacks_wait(client, server, stack)
    ):
        problem = f"{action}, but nothing waits until {server.name} is ready"
        if server.name in client.compose.depends_on:
            problem = f"{action}, but depends_on waits only until the container has started"
        remedy = (
            "add the gate from precheck suggest, or a healthcheck and condition: service_healthy"
        )
        yield Finding(Level.WARNING, Rule.NO_WAIT, client, problem, remedy, server.name)


def _lacks_wait(client: ComposeService, store: ComposeService, stack: Stack) -> bool:
    """Return True if a client could wait for a store, but does not, even through other services."""
    if not store.runs_with(client) or client in _started_before(store, stack):
        return False
    edges = [
        edge for edge in own_wait_edges(client, stack) if edge.evidence.origin is not Origin.PROBE
    ]
    for service in (client, *_started_before(client, stack)):
        for other, entry in prerequisites(service, stack).items():
            if not entry.waits:
                continue
            if other == store:
                return False
            # A finished migration or a healthy application has reached its stores.
            if not other.is_store:
                edges += needs(other, stack)
    return all(compose_service_at(edge.address, client, stack) != store for edge in edges)


def _started_before(service: ComposeService, stack: Stack) -> set[ComposeService]:
    return reachable(service, lambda later: prerequisites(later, stack))


def _localhost(client: ComposeService, container: ResolvedContainer) -> Iterator[Finding]:
    services = container.stack.compose_services.values()
    shares_localhost = any(item.network_owner == client.name for item in services if item != client)
    if client.is_store or shares_localhost or client.compose.network_mode not in ("", "bridge"):
        return
    for evidence, ports, is_sure in _local_connections(container):
        if ports.intersection(client.compose.ports):
            continue
        for server in services:
            inner = {server.inner_port(port) or port for port in ports}.intersection(
                server.compose.ports
            )
            if inner and server != client:
                problem = f"it uses localhost ({evidence}), which is its own container"
                remedy = f"use {server.name}:{min(inner)}"
                yield Finding(Level.of(is_sure=is_sure), Rule.LOCALHOST, client, problem, remedy)


def _local_connections(container: ResolvedContainer) -> Iterator[tuple[Evidence, set[int], bool]]:
    """Yield each use of localhost with its possible ports, and True if it is surely a mistake."""
    for wait, target in required_targets(container.workload, container.stack):
        if wait.where is Where.MAIN and target.host in LOCAL and target.port:
            yield wait.evidence, {target.port}, True
    if is_gate_service(container.workload):
        return
    values = container.expanded()
    settings = [(Origin.VARIABLE, name, found) for name, found in in_variables(values)]
    settings += [(Origin.ARGUMENT, "", found) for found in in_command(container.spec, values)]
    for origin, name, found in settings:
        if found.host in LOCAL and not is_turned_off(name, container):
            evidence = Evidence(origin, container.name, name)
            if ports := _store_ports(found):
                # A shared `env_file` often has further addresses, for tools on the host.
                yield evidence, ports, origin is Origin.ARGUMENT or name in container.variables
            elif found.port and _is_call(found, container):
                yield evidence, {found.port}, False


def _store_ports(found: Candidate) -> set[int]:
    """Return the ports that an address may mean, if it is that of a store."""
    stores = [known for known in services_in(found.scheme) if known.category.is_store]
    stores += [known for known in STORES if found.port in known.ports]
    if named := store_in(found.key.stem):
        stores.append(named)
    if not stores and names_database(found.key.name):
        stores = [known for known in STORES if known.category is Category.DATABASE]
    if stores and (port := found.port or default_port(found.scheme)):
        return {port}
    return {known.default_port for known in stores if known.default_port}


def _is_call(found: Candidate, container: ResolvedContainer) -> bool:
    """Return False for an address that may be for a browser, which uses the published ports."""
    for service in container.stack.compose_services.values():
        if any(item.published == found.port for item in service.compose.published):
            is_named = found.key.stem == service.name.replace("-", "_")
            return is_named and not found.scheme.startswith(("http", "ws"))
    return True
