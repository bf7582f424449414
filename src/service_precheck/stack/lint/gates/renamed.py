"""Find a gate that still has the old host of a Service. Its own application is the evidence."""

from service_precheck.discovery.settings.names import key_named
from service_precheck.stack.lint.findings import Finding, Level, Rule, action_of, either
from service_precheck.stack.model.containers.gates import has_gate_image
from service_precheck.stack.model.containers.resolved import resolved_containers
from service_precheck.stack.model.names.hosts import Place, intended_place
from service_precheck.stack.model.needs.edges import Edge, address_edges, wait_edges
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.creators import has_creator
from service_precheck.stack.model.routing.faults import NoService
from service_precheck.stack.model.routing.route import route


def renamed_service(workload: Workload, edge: Edge, stack: Stack) -> Finding | None:
    """Return the finding that a gate's Service is gone, and that the application uses another."""
    if not edge.wait or not edge.wait.is_gate or not edge.blocks or not edge.port:
        return None
    fault = route(workload, edge.address, edge.port, stack)
    if not isinstance(fault, NoService) or fault.alias:
        return None
    old = fault.place
    if old.namespace not in stack.namespaces:
        return None
    if has_creator("service", old.namespace, [old.service], stack):
        return None
    successors = _successors(workload, old, edge.port, stack)
    if not successors:
        return None

    present = either(f"{found.address}:{edge.port}" for found in successors)
    what = f"service {old.service}"
    problem = f"it {action_of(edge)}, but there is no {what}, and the application uses {present}"
    # Unrelated web servers share their ports.
    is_backing_service = any(
        server_of(found, stack).category.is_backing_service for found in successors
    )
    level = Level.of(
        is_sure=edge.waits and is_backing_service and _shows_all_backing_services(workload, stack)
    )
    return Finding(level, Rule.MISSING, workload, problem, f"wait for {present} instead", what)


def _successors(workload: Workload, old: Place, port: int, stack: Stack) -> list[Edge]:
    """Return the Services with this port that the application uses, and that no gate waits for."""
    awaited = {edge.server for edge in wait_edges(workload, stack)}
    found = []
    for edge in address_edges(workload, stack):
        place = intended_place(edge.address, workload.namespace, stack)
        if place and (place.namespace, place.service) == (old.namespace, old.service):
            # The application still uses the old host, so the gate is not behind.
            return []
        is_ungated = edge.service and edge.is_sure and edge.server not in awaited
        if is_ungated and server_of(edge, stack).port == port:
            found.append(edge)
    return found


def _shows_all_backing_services(workload: Workload, stack: Stack) -> bool:
    """Return False if the old Service or the application's use of it may be hidden from us."""
    if stack.has_unseen_parts:
        return False
    for container in resolved_containers(workload, stack):
        if has_gate_image(container.spec):
            continue
        for name in container.declarations:
            key = key_named(name)
            if key.is_address and key.names_backing_service and container.reveal(name) is None:
                return False
    return True
