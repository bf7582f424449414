"""Find mistakes in the use of a Service that exists: its ports, its selector and its pods."""

from __future__ import annotations

import re

from service_precheck.kubernetes.objects import Json, number, part, parts, text
from service_precheck.stack.model.containers import containers, files, variables
from service_precheck.stack.model.creators import has_creator, may_appear
from service_precheck.stack.model.names import Place, place_of
from service_precheck.stack.model.objects import (
    Service,
    Stack,
    Workload,
    as_selector,
    once_per_stack,
)
from service_precheck.stack.model.servers import service_port, target_port
from service_precheck.stack.model.waits import meant_by, waits, wanted_targets

from .findings import Finding, Level, Rule
from .uses import Use


def check_service(use: Use, service: Service, pod: str, stack: Stack) -> Finding | None:
    """Return the first mistake in the use of a Service or of one of its pods, or None."""
    finding = _addresses(use, service, stack) or _port(use, service, stack)
    if finding or service.is_external:
        return finding
    return (
        no_pods(use, service, stack)
        or _target_port(use, service, stack)
        or _pod(use, service, pod, stack)
        or _name_only(use, service, stack)
    )


def _addresses(use: Use, service: Service, stack: Stack) -> Finding | None:
    """Return the finding that a `dns:` target needs more addresses than a Service has."""
    target = use.lookup
    if not target or target.text("type") not in ("", "A", "AAAA") or target.option("server"):
        return None
    if (least := target.number("min") or 1) == 1:
        return None
    problem = f"it waits for {least} addresses of {use.host}, but {service} has only"
    if service.has_cluster_ip:
        remedy = "use a headless Service (clusterIP: None), which has an address for each ready pod"
        return Finding(Level.ERROR, Rule.ADDRESSES, use.client, f"{problem} its cluster IP", remedy)
    if 0 < (most := most_pods(stack.behind(service), stack)) < least:
        remedy = f"write #min={most}, or add replicas"
        return Finding(Level.WARNING, Rule.ADDRESSES, use.client, f"{problem} {most}", remedy)
    return None


def _port(use: Use, service: Service, stack: Stack) -> Finding | None:
    """Return the finding that a Service, or the pods behind a headless one, lack a port."""
    port = use.port or use.default_port
    if port is None or service.external_name:
        return None
    if service.is_headless:
        # Such a Service forwards nothing: clients connect to the pods.
        ports = [] if port in _served(service) else _other_ports(port, service, stack)
        level, lack = Level.WARNING, f"no pod of the headless {service} declares"
    else:
        ports = [] if port in service.ports else list(service.ports)
        level, lack = use.level if use.port else Level.WARNING, f"{service} does not have"
    # A server's settings often contain its own name with the port on which it listens.
    is_own = not use.blocks and not service.is_external and service.selects(use.client)
    if not ports or is_own:
        return None
    which = "this port" if use.port else f"the default port {port}"
    problem, remedy = f"it {use.action}, but {lack} {which}", f"use {_either(ports)}"
    return Finding(level, Rule.PORT, use.client, problem, remedy, f"{service}:{port}")


def _target_port(use: Use, service: Service, stack: Stack) -> Finding | None:
    """Return the finding that a Service forwards to a port that no container has."""
    port = use.port or use.default_port or (service.ports[0] if len(service.ports) == 1 else 0)
    if service.is_headless or not service_port(service, port) or not _behind(service, stack):
        return None
    target = target_port(service, port)
    if isinstance(target, str):
        names = {text(declared, "name") for declared in _container_ports(service, stack)} - {""}
        if target in names or "$" in target:
            return None
        problem = (
            f"its port {port} has the targetPort {target}, but no container's port has this name"
        )
        remedy = f"use {' or '.join([*sorted(names), 'the number of the port'])}"
        level = use.level if use.port else Level.WARNING
        return Finding(level, Rule.PORT, service, problem, remedy)
    if ports := sorted(set(_other_ports(target, service, stack)) - _served(service)):
        problem = f"it forwards port {port} to {target}, but no container declares this port"
        remedy = f"set targetPort to {_either(ports)}, or declare the containerPort"
        return Finding(Level.WARNING, Rule.PORT, service, problem, remedy)
    return None


def _served(service: Service) -> set[int]:
    """Return the ports of its pods that a Service lists."""
    entries = parts(service.manifest, "spec", "ports")
    return {number(entry, "targetPort") or number(entry, "port") for entry in entries}


def _other_ports(port: int, service: Service, stack: Stack) -> list[int]:
    """Return the ports that a Service's pods declare, unless their settings mention this port."""
    ports = {number(declared, "containerPort") for declared in _container_ports(service, stack)}
    if port in ports or 0 in ports or str(port) in _numbers(service, stack):
        return []
    return sorted(ports)


@once_per_stack
def _numbers(service: Service, stack: Stack) -> set[str]:
    """Return the numbers in the settings of a Service's pods, which need not declare a port."""
    settings = [
        (container, variables(container, server, stack), files(container, server, stack))
        for server in stack.servers(service)
        for container, _ in containers(server)
    ]
    return set(re.findall(r"\d+", str(settings)))


@once_per_stack
def _container_ports(service: Service, stack: Stack) -> list[Json]:
    """Return the ports of a Service's pods, with an empty one for a first container without any."""
    ports: list[Json] = []
    for server in stack.servers(service):
        ports += (port for container, _ in containers(server) for port in parts(container, "ports"))
        ports += ({} for first in parts(server.pod, "containers")[:1] if not first.get("ports"))
    return ports


def _either(ports: list[int]) -> str:
    return " or ".join(map(str, dict.fromkeys(ports)))


def _pod(use: Use, service: Service, pod: str, stack: Stack) -> Finding | None:
    """Return the finding that no pod has a name such as `db-0.db`."""
    behind = stack.servers(service) if pod else []
    if not behind or not all(server.pods for server in behind):
        return None
    owner = next((server for server in behind if pod in server.pods), None)
    if owner is None:
        pods = [name for server in behind for name in server.pods]
        problem = f"it {use.action}, but {service} has no pod {pod}"
        return Finding(use.level, Rule.POD, use.client, problem, f"use {', '.join(pods[:5])}", pod)
    name = text(owner.manifest, "spec", "serviceName")
    if name in ("", service.name):
        return None
    problem = f"it {use.action}, but the pods of {owner} have their names under the Service {name}"
    return Finding(use.level, Rule.POD, use.client, problem, f"write {pod}.{name}", pod)


def _name_only(use: Use, service: Service, stack: Stack) -> Finding | None:
    """Return the finding that a workload waits for a cluster IP, but never for a connection."""
    if not use.lookup or service.is_headless:
        return None
    if Place(service.name, service.namespace) in _connections(use.client, stack):
        return None
    port = service.ports[0] if service.ports else "PORT"
    problem = f"it waits for the name {use.host}, which resolves even if no pod of {service} runs"
    remedy = f"wait for {use.host}:{port}"
    return Finding(Level.WARNING, Rule.NAME_ONLY, use.client, problem, remedy)


@once_per_stack
def _connections(workload: Workload, stack: Stack) -> set[Place | None]:
    return {
        place_of(target.host, workload.namespace, stack)
        for wait in waits(workload, stack)
        for target, is_required in wanted_targets(wait.node)
        if is_required and wait.is_sure and (wait.connects or target.scheme.name != "dns")
    }


def no_pods(use: Use, service: Service, stack: Stack) -> Finding | None:
    """Return the finding that no pod will ever be behind a Service, or None."""
    if behind := _behind(service, stack):
        is_off = use.blocks and all(server.is_off for server in behind)
        return off(behind[0], use.client, use.action) if is_off else None
    near, values = meant_by(service, stack), service.selector.values()
    is_created = has_creator("pod", service.namespace, values, stack)
    if not (use.blocks and near if is_created else use.blocks or near):
        return None
    selector = as_selector(service.selector)
    problem = f"its selector {selector} matches no pod, and {use.client} {use.action}"
    level = Level.WARNING
    remedy = "correct the selector, unless its pods are already in the cluster"
    if near:
        level = level if may_appear("pod", service.namespace, values, stack) else use.level
        remedy = f"the pods of {near} have {near.labels_for(service)}"
    return Finding(level, Rule.SELECTOR, service, problem, remedy, selector)


@once_per_stack
def _behind(service: Service, stack: Stack) -> list[Workload]:
    return stack.behind(service)


def off(server: Workload, client: Workload, action: str) -> Finding:
    """Return the finding that a server starts no pods."""
    problem = f"it {action}, but {server} {server.is_off}"
    remedy = f"start {server}, or remove the wait"
    return Finding(Level.WARNING, Rule.OFF, client, problem, remedy, str(server))


def most_pods(workloads: list[Workload], stack: Stack) -> int:
    """Return how many pods some workloads have together, or 0 if the manifests leave this open."""
    is_fixed = all(
        "replicas" in part(workload.manifest, "spec") and workload.name not in _autoscaled(stack)
        for workload in workloads
    )
    return sum(workload.replicas for workload in workloads) if is_fixed else 0


@once_per_stack
def _autoscaled(stack: Stack) -> set[str]:
    return {text(scaler.manifest, "spec", "scaleTargetRef", "name") for scaler in stack.objects}
