"""Follow a port of a Service to a container. See "Port definitions" in Kubernetes's "Service"."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from service_precheck.stack.model.api.containers import Container, ContainerPort, Probe
from service_precheck.stack.model.api.networking import ServicePort
from service_precheck.stack.model.containers.resolved import resolved_containers
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload

from .faults import UndeclaredPort, UnknownPortName
from .selectors import pods_behind, servers, services_of

_SIDE_PORT = re.compile("admin|health|management|metrics|probe|status")


@dataclass(frozen=True)
class Backend:
    """A pod that gets a connection, or a workload if the stack has none of its pods.

    port: the number of the pod's port, or None if it is unknown.
    container: the one that declares this port, or else the first one.
    """

    workload: Workload
    port: int | None
    container: Container


def service_port(service: Service, port: int | str | None) -> ServicePort | None:
    """Return a Service's port with a number or a name, or None. TCP comes before UDP."""
    found = [entry for entry in service.spec.ports if port in (entry.port, entry.name)]
    return min(found, key=lambda entry: entry.protocol != "TCP", default=None)


def target_port(service: Service, port: int) -> int | str:
    """Return the number or the name of the pods' port that a connection to a Service reaches."""
    entry = service_port(service, port)
    # A headless Service forwards nothing: clients connect to the pods.
    if entry is None or service.is_headless:
        return port
    return entry.target_port or port


def backend_at(workload: Workload, target: int | str | None) -> Backend:
    """Return the backend for the number or the name of a pod's port."""
    for container in (*workload.pod.containers, *workload.pod.init_containers):
        for declared in container.ports:
            if target in (declared.container_port, declared.name):
                return Backend(workload, declared.container_port or None, container)
    first = next(iter(workload.pod.containers), Container())
    return Backend(workload, target if isinstance(target, int) else None, first)


def probed_port(workload: Workload, probe: Probe | None) -> int | None:
    """Return the number of the pod's own port to which a probe connects, or None."""
    if probe is None or probe.connection is None or probe.connection.host:
        return None
    return backend_at(workload, probe.connection.port).port


def declared_ports(workloads: Iterable[Workload]) -> dict[int, str]:
    """Return the ports that pods declare or probe, with their names. 0 is an unknown number."""
    found: dict[int, str] = {}
    for workload in workloads:
        for number in _probed_ports(workload):
            found.setdefault(number, "")
        for declared in _container_ports(workload):
            found[declared.container_port] = declared.name
    return found


def _container_ports(workload: Workload) -> Iterator[ContainerPort]:
    for container in workload.containers:
        yield from container.ports


def _probed_ports(workload: Workload) -> Iterator[int]:
    for container in workload.containers:
        for probe in container.probes:
            if number := probed_port(workload, probe):
                yield number


@once_per_stack
def members(service: Service, stack: Stack) -> list[Workload]:
    """Return the live pods behind a Service, and the workloads that have none there."""
    pods = [pod for pod in pods_behind(service, stack) if pod.is_live_pod]
    with_pods = set(map(stack.owner, pods))
    without_pods = [server for server in servers(service, stack) if server not in with_pods]
    return [*pods, *without_pods]


def unknown_port_name(service: Service, port: int, stack: Stack) -> UnknownPortName | None:
    """Return the fault that a Service forwards a port to a name that no container has."""
    target = target_port(service, port)
    if isinstance(target, int) or "$" in target:
        return None
    for member in members(service, stack):
        names = [declared.name for declared in _container_ports(member)]
        if target in names or not member.is_complete:
            return None
    return UnknownPortName(service, port, target, declared_ports(members(service, stack)))


@once_per_stack
def undeclared_port(service: Service, port: int, stack: Stack) -> UndeclaredPort | None:
    """Return the suspicion that nothing listens behind a port of a Service."""
    target = target_port(service, port)
    declared = declared_ports(members(service, stack))
    if isinstance(target, str) or not declared:
        return None
    if target in declared or 0 in declared:
        return None
    if not all(member.is_complete for member in members(service, stack)):
        return None
    used = {entry.target_port or entry.port for entry in service.spec.ports}
    unused = [number for number, name in declared.items() if used.isdisjoint((number, name))]
    is_plausible = any(_may_listen(member, target, stack) for member in members(service, stack))
    if service.is_headless and target in used:
        is_plausible = True
    return UndeclaredPort(service, port, target, declared, tuple(sorted(unused)), is_plausible)


@once_per_stack
def dead_end(service: Service, stack: Stack) -> UndeclaredPort | None:
    """Return the first port of a Service if all of its ports most likely lead nowhere.

    Its pods must both declare and probe ports, and nothing may suggest that they have others.
    """
    if not service.has_cluster_ip:
        return None
    if not all(any(_probed_ports(member)) for member in members(service, stack)):
        return None
    suspicions = [undeclared_port(service, port, stack) for port in service.ports]
    if any(suspicion is None or suspicion.is_plausible for suspicion in suspicions):
        return None
    return next(iter(suspicions), None)


def may_be_further_port(suspicion: UndeclaredPort, stack: Stack) -> bool:
    """Return True if the pods' own ports have other purposes, so that a dead end may work.

    Other Services offer the probed port, or all that are not for health checks and metrics.
    """
    offered: set[int | None] = set()
    probed: set[int] = set()
    for server in servers(suspicion.service, stack):
        probed.update(_probed_ports(server))
        for other in services_of(server, stack):
            if other.has_cluster_ip and suspicion.port not in other.ports:
                offered |= reached_ports(other, server)
    main = {port for port, name in suspicion.declared.items() if not _SIDE_PORT.search(name)}
    return main <= offered or not offered.isdisjoint(probed)


def reached_ports(service: Service, server: Workload) -> set[int | None]:
    """Return the ports of a workload that a Service forwards to. None is an unknown name."""
    return {backend_at(server, target_port(service, port)).port for port in service.ports}


def _may_listen(workload: Workload, port: int, stack: Stack) -> bool:
    """Return True if there is a sign that a pod has a port that it does not declare."""
    if not backend_at(workload, None).container.ports:
        return True
    return str(port) in _numbers_in_settings(workload, stack)


@once_per_stack
def _numbers_in_settings(workload: Workload, stack: Stack) -> set[str]:
    texts: list[str] = []
    for container in resolved_containers(workload, stack):
        texts += container.texts
        for probe in container.spec.probes:
            texts += probe.exec.command
    return set(re.findall(r"\d+", " ".join(texts)))
