"""Follow a connection that stays inside its pod."""

from __future__ import annotations

from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.names.hosts import LOCAL
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where, Workload

from .lookups import hidden_by_alias
from .selectors import selects


def means_own_pod(client: Workload, host: str, stack: Stack) -> bool:
    """Return True if a host leads to the client's own pod, and is not meant for another one."""
    if client.aliases.get(host, host) not in LOCAL:
        return False
    hidden = hidden_by_alias(client, host, stack)
    return hidden is None or selects(hidden, client)


def may_open_during_init(workload: Workload, port: int | None) -> bool:
    """Return True if a sidecar or the node may listen on a port while an init container runs."""
    server = _listener(workload, port)
    if server is not None:
        return workload.containers[server] is Where.SIDECAR
    return workload.pod.host_network or Where.SIDECAR in workload.containers.values()


def late_listener(workload: Workload, waiter: str, port: int | None) -> tuple[str, str] | None:
    """Return a problem and a remedy if an init container waits for a later container's port."""
    places = workload.containers
    client, server = workload.container(waiter), _listener(workload, port)
    if server is None or places[client] is not Where.INIT:
        return None
    order = list(places)
    if order.index(server) < order.index(client):
        return None
    problem = (
        f"the init container {waiter} waits for port {port} of the container {server.name}, "
        "which starts only after it"
    )
    if places[server] is Where.SIDECAR:
        return problem, f"move {server.name} before {waiter} in initContainers"
    if len(workload.pod.containers) == 1:
        return problem, "remove this wait"
    move = f"move it to initContainers, before {waiter}, and set restartPolicy: Always"
    return problem, f"make {server.name} a native sidecar: {move}"


def _listener(workload: Workload, port: int | None) -> Container | None:
    for container, where in workload.containers.items():
        numbers = [declared.container_port for declared in container.ports]
        if where is not Where.INIT and port in numbers:
            return container
    return None
