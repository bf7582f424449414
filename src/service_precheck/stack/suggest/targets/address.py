"""Write a server's address without showing any part of a Secret."""

from __future__ import annotations

from service_precheck.discovery.keys import Meaning
from service_precheck.stack.model.containers.resolved import resolved_container
from service_precheck.stack.model.names.hosts import place_of
from service_precheck.stack.model.needs.edges import Edge, address_edges
from service_precheck.stack.model.needs.evidence import Origin
from service_precheck.stack.model.needs.servers import Server, server_of
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload

from .check import Strength, TargetCheck
from .connection import Connection
from .sharing import shared_variables


@once_per_stack
def named_servers(workload: Workload, stack: Stack) -> list[tuple[Edge, Server]]:
    """Return each address in a workload's settings, with its kind of server."""
    return [(edge, server_of(edge, stack)) for edge in address_edges(workload, stack)]


def port_check(edge: Edge, connection: Connection) -> TargetCheck | None:
    """Return the check of `HOST:PORT`, or None if a part is secret or unknown.

    If a Secret or a ConfigMap contains the address, the gate reads it from there.
    """
    name, container, port = connection.name, connection.container, connection.server.port
    if not port or _may_have_other_port(edge, connection):
        return None
    variables = shared_variables(name, container)
    if variables and variables[-1].source:
        if container.reveal(name) == edge.address:
            return TargetCheck(f"env({name}):{port}", Strength.PORT, variables=variables)
        if container.reveal(name) == f"{edge.address}:{port}":
            return TargetCheck(f"env({name})", Strength.PORT, variables=variables)
    host = public_host(edge, container.stack)
    return TargetCheck(f"{host}:{port}", Strength.PORT) if host else None


def public_host(edge: Edge, stack: Stack) -> str:
    """Return an edge's host. If a Secret provides it, return the name of its Service, or ""."""
    if not _has_secret_host(edge, stack):
        return edge.address
    place = place_of(edge.address, edge.client.namespace, stack)
    if not place or not edge.service:
        return ""
    return place.host.removesuffix(f".{edge.client.namespace}.svc")


def _has_secret_host(edge: Edge, stack: Stack) -> bool:
    """Return True if a Secret provides a host, also through `$(NAME)` in a public text."""
    if edge.evidence.origin is Origin.SECRET or edge.is_confidential:
        return True
    assert isinstance(edge.client, Workload)
    container = resolved_container(edge.evidence.container, edge.client, stack)
    if any(edge.address in text for text in container.texts):
        return False
    secrets = container.secret_addresses.values()
    return any(edge.address in secret or secret in edge.address for secret in secrets)


def _may_have_other_port(edge: Edge, connection: Connection) -> bool:
    """Return True if an SRV record or an unknown variable may replace the default port."""
    container = connection.container
    if edge.scheme.endswith("+srv"):
        return True
    if edge.port or edge.service:
        return False
    ports = container.partners(connection.name, Meaning.PORT)
    if not edge.scheme and None in map(container.reveal, ports):
        return True
    return f"{edge.address}:$" in (container.reveal(connection.name) or "")
