"""Describe a port that a Service lacks, or that leads to no container."""

from collections.abc import Iterator

from service_precheck.stack.lint.findings import Finding, Level, Rule, action_of, either
from service_precheck.stack.model.containers.resolved import resolved_container
from service_precheck.stack.model.containers.shown_settings import shown_settings
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.faults import NoPort, UndeclaredPort, UnknownPortName
from service_precheck.stack.model.routing.ports import dead_end
from service_precheck.stack.model.routing.route import Route

from .pods import is_own_service


def check_service(service: Service, stack: Stack) -> Iterator[Finding]:
    """Yield the warning that no port of a Service leads anywhere, even if it has no client."""
    if suspicion := dead_end(service, stack):
        yield _wrong_target_port(suspicion)


def no_port(edge: Edge, fault: NoPort, stack: Stack) -> Finding | None:
    """Return the finding that a Service lacks a port."""
    service = fault.service
    if _may_be_listener(edge, service):
        return None
    problem = f"it {action_of(edge)}, but {service} does not have {_phrase(edge, fault.port)}"
    remedy = f"use {either(service.ports)}"
    level = Level.WARNING if _may_have_hidden_port(edge, stack) else _level(edge)
    return Finding(level, Rule.PORT, edge.client, problem, remedy, f"{service}:{fault.port}")


def _may_have_hidden_port(edge: Edge, stack: Stack) -> bool:
    """Return True if `auto` has assumed a port, although a variable that we lack may set it."""
    if not (edge.wait and edge.wait.guessed_from):
        return False
    assert isinstance(edge.client, Workload)
    gate = resolved_container(edge.wait.container, edge.client, stack)
    values = gate.expanded()
    has_url = any("://" in values.get(name, "") for name in edge.wait.guessed_from)
    is_written = any(str(edge.port) in value for value in values.values())
    return not (has_url or is_written) and shown_settings(gate) is None


def no_port_name(edge: Edge, fault: UnknownPortName) -> Finding:
    """Return the finding that a Service forwards to a name that no container has."""
    problem = (
        f"its port {fault.port} has the targetPort {fault.name}, "
        "but no container's port has this name"
    )
    names = sorted(filter(None, fault.declared.values()))
    remedy = f"use {either([*names, 'the number of the port'])}"
    return Finding(_level(edge), Rule.PORT, fault.service, problem, remedy)


def no_listener(edge: Edge, destination: Route, stack: Stack) -> Finding | None:
    """Return the warning that the pods at the end of a route seem to listen on other ports."""
    suspicion = destination.undeclared_port
    if suspicion is None or suspicion.is_plausible:
        return None
    if destination.service.is_headless:
        return _wrong_pod_port(edge, suspicion)
    # `check_service` reports a dead end once, for all its ports and clients.
    if not suspicion.unused or dead_end(destination.service, stack):
        return None
    return _wrong_target_port(suspicion)


def blocked_guess(edge: Edge, destination: Route) -> Finding | None:
    """Return the warning that `auto` waits for a server from which a NetworkPolicy keeps it."""
    if not (edge.wait and edge.wait.guessed_from and destination.blocking_policies):
        return None
    policy = destination.blocking_policies[0]
    problem = f"it {action_of(edge)}, but {policy} does not seem to allow this connection"
    return Finding(Level.WARNING, Rule.PORT, edge.client, problem, "allow it")


def _wrong_target_port(suspicion: UndeclaredPort) -> Finding:
    port, target = suspicion.port, suspicion.target
    problem = f"it forwards port {port} to {target}, but no container declares this port"
    remedy = f"set targetPort to {either(suspicion.unused)}, or declare the containerPort"
    return Finding(Level.WARNING, Rule.PORT, suspicion.service, problem, remedy)


def _wrong_pod_port(edge: Edge, suspicion: UndeclaredPort) -> Finding | None:
    service, port = suspicion.service, suspicion.port
    if _may_be_listener(edge, service):
        return None
    lack = f"no pod of the headless {service} declares {_phrase(edge, port)}"
    problem = f"it {action_of(edge)}, but {lack}"
    remedy = f"use {either(sorted(suspicion.declared))}"
    return Finding(Level.WARNING, Rule.PORT, edge.client, problem, remedy, f"{service}:{port}")


def _may_be_listener(edge: Edge, service: Service) -> bool:
    """A server's settings often contain its own name with the port on which it listens."""
    return not edge.blocks and is_own_service(edge, service)


def _phrase(edge: Edge, port: int | str) -> str:
    return "this port" if edge.port else f"the default port {port}"


def _level(edge: Edge) -> Level:
    """Return the level for a port that cannot work. A default port is only our guess."""
    return Level.of(is_sure=edge.blocks and edge.port is not None)
