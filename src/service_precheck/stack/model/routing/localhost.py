"""Follow a connection that stays inside its pod."""

import re
from dataclasses import dataclass

from service_precheck.stack.model.api.containers import Container
from service_precheck.stack.model.names.hosts import LOCAL
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Where, Workload

from .lookups import hidden_by_alias
from .selectors import selects


@dataclass(frozen=True)
class LateListener:
    """A port opens only after the init container that waits for it.

    is_known: False if nothing shows which container has the port. A webhook may still add it.
    """

    problem: str
    remedy: str
    is_known: bool = True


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


def late_listener(workload: Workload, waiter: str, port: int | None) -> LateListener | None:
    """Return the fault that an init container waits for a later container's port, or None."""
    places = workload.containers
    order = list(places)
    client = workload.container(waiter)
    if places[client] is not Where.INIT or port is None:
        return None
    servers = [container for container in order if places[container] is not Where.INIT]
    later = [server for server in servers if order.index(server) > order.index(client)]
    server = _listener(workload, port)
    if server is None:
        # An earlier sidecar or the node may have the port, and a lone container is not a proxy.
        if later != servers or workload.pod.host_network or len(later) < 2:
            return None
        server = _with_argument(workload, later, port)
    if server is None:
        problem = f"the init container {waiter} waits for port {port} of its own pod"
        problem += f", but {' and '.join(item.name for item in later)} start only after it"
        remedy = _native_sidecar(f"the container that listens on port {port}", waiter)
        return LateListener(problem, remedy, is_known=False)
    if server not in later:
        return None
    problem = (
        f"the init container {waiter} waits for port {port} of the container {server.name}, "
        "which starts only after it"
    )
    if places[server] is Where.SIDECAR:
        return LateListener(problem, f"move {server.name} before {waiter} in initContainers")
    if len(workload.pod.containers) == 1:
        return LateListener(problem, "remove this wait")
    return LateListener(problem, _native_sidecar(server.name, waiter))


def _native_sidecar(server: str, waiter: str) -> str:
    move = f"move it to initContainers, before {waiter}, and set restartPolicy: Always"
    return f"make {server} a native sidecar: {move}"


def _with_argument(workload: Workload, containers: list[Container], port: int) -> Container | None:
    """Return the only container besides the application with a port in its command, or None."""
    others = [item for item in containers if item not in workload.pod.containers[:1]]
    found = [item for item in others if re.search(rf"\b{port}\b", " ".join(item.words))]
    return found[0] if len(found) == 1 else None


def _listener(workload: Workload, port: int | None) -> Container | None:
    for container, where in workload.containers.items():
        numbers = [declared.container_port for declared in container.ports]
        if where is not Where.INIT and port in numbers:
            return container
    return None
