"""Find the reasons why a gate in Docker Compose might never reach a server."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.stack.model.api.compose import DependsOn
from service_precheck.stack.model.needs.servers import Server
from service_precheck.stack.model.objects.compose import ComposeService
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.routing.compose import compose_service_at, share_network

from .stores import risks_between_stores


def risks_of_service(client: ComposeService) -> Iterator[str]:
    """Yield the reasons why a service cannot have a gate."""
    if client.inactivity:
        yield "the service has no replicas"
    if client.compose.network_mode.partition(":")[0] not in ("", "bridge", "host", "service"):
        yield "the gate cannot share this network_mode"


def risks_in_project(
    host: str, server: Server, client: ComposeService, stack: Stack
) -> Iterator[str]:
    """Yield the reasons not to wait for a host, the clearest first."""
    if host in client.compose.extra_hosts:
        yield "the gate would lack this name from extra_hosts"
    backend = compose_service_at(host, client, stack)
    if backend is None:
        if "." not in host:
            yield "no service has this name, or several have it"
        return
    if backend == client:
        yield "this is the service's own address"
    yield from risks_between_stores(backend, server, client, stack)
    if not backend.runs_with(client):
        yield "the server has another profile, or does not keep running"
    if not client.compose.depends_on.get(backend.name, DependsOn()).required:
        yield "depends_on calls this server optional"
    if not share_network(client, backend, stack):
        yield "the services share no network"
    if backend.inner_port(server.port):
        yield "this port is published only on the host; see precheck lint"
