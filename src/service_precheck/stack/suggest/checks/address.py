"""Write a server's address without showing any part of a Secret."""

from __future__ import annotations

from service_precheck.stack.model.containers.resolved import resolved_container
from service_precheck.stack.model.names.hosts import place_of
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.needs.evidence import Origin
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.suggest.settings.client import ClientSettings
from service_precheck.stack.suggest.settings.variables import port_variable


def gate_address(client: ClientSettings) -> str:
    """Return `HOST:PORT` or a variable in its place, or "" if a part is secret or unknown."""
    if reference := _by_reference(client):
        return reference
    host = public_host(client.edge, client.container.stack)
    if not host or _may_have_other_port(client):
        return ""
    return f"{host}:{client.server.port}"


def is_renamed(client: ClientSettings) -> bool:
    """Return True if the gate uses the name of a Service in the place of a secret host."""
    if _by_reference(client):
        return False
    return public_host(client.edge, client.container.stack) != client.edge.address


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


def _by_reference(client: ClientSettings) -> str:
    """Return the address with `env(NAME)` if a Secret's value is only `HOST[:PORT]`, or else ""."""
    name, host, port = client.address_name, client.edge.address, client.server.port
    if client.edge.evidence.origin is not Origin.SECRET or name not in client.shared:
        return ""
    if client.address_variable.value == host and not _may_have_other_port(client):
        return f"env({name}):{client.server.port}"
    if client.address_variable.value == f"{host}:{port}":
        return f"env({name})"
    return ""


def _may_have_other_port(client: ClientSettings) -> bool:
    """Return True if an SRV record or an unknown variable may replace the default port."""
    edge = client.edge
    if edge.scheme.endswith("+srv"):
        return True
    if edge.port or edge.service:
        return False
    port = port_variable(client.address_name, client.container)
    if not edge.scheme and client.container.reveal(port) is None:
        return True
    return f"{edge.address}:$" in client.address_variable.value
