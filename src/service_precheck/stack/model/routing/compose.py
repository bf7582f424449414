"""The networks and the order of the services in a project of Docker Compose."""

from __future__ import annotations

from service_precheck.stack.model.api.compose import DependsOn
from service_precheck.stack.model.containers.gates import has_gate_image, is_gate
from service_precheck.stack.model.names.hosts import service_at
from service_precheck.stack.model.objects.compose import ComposeService
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload


def compose_service_at(host: str, client: Workload, stack: Stack) -> ComposeService | None:
    """Return the service with a name or an alias, in any network."""
    service = service_at(host, client.namespace, stack)
    return stack.compose_services.get(service.name) if service else None


def share_network(client: ComposeService, server: ComposeService, stack: Stack) -> bool:
    """Return True if a client can reach a server by its name."""
    own = stack.compose_services.get(client.network_owner, client).compose
    if own.network_mode == server.compose.network_mode == "bridge":
        return any(link.partition(":")[0] == server.name for link in own.links)
    return not set(own.networks).isdisjoint(server.compose.networks)


def prerequisites(workload: Workload, stack: Stack) -> dict[ComposeService, DependsOn]:
    """Return the known services in a `depends_on`. Other kinds of workloads have none."""
    if not isinstance(workload, ComposeService):
        return {}
    known, entries = stack.compose_services, workload.compose.depends_on
    return {known[name]: entry for name, entry in entries.items() if name in known}


def is_gate_service(workload: Workload) -> bool:
    """Return True for a service of Compose that runs the gate, but no application."""
    if not isinstance(workload, ComposeService):
        return False
    (container,) = workload.pod.containers
    return has_gate_image(container) or (is_gate(container) and "--" not in container.words)


def gate_services(workload: Workload, stack: Stack) -> list[ComposeService]:
    """Return the gates that must open before Compose starts a workload."""
    entries = prerequisites(workload, stack).items()
    return [other for other, entry in entries if entry.waits and is_gate_service(other)]
