"""Count the pods that workloads will have, and describe those that start none."""

from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.objects.autoscalers import Autoscaler
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import servers

from .findings import Finding, Level, Rule, action_of


def inactive(edge: Edge, server: Workload) -> Finding:
    """Return the finding that a server starts no pods."""
    problem = f"it {action_of(edge)}, but {server} {server.inactivity}"
    remedy = f"start {server}, or remove the wait"
    return Finding(Level.WARNING, Rule.OFF, edge.client, problem, remedy, str(server))


def inactive_servers(edge: Edge, service: Service, stack: Stack) -> Finding | None:
    """Return the finding that none of the workloads behind an awaited Service starts pods."""
    if edge.blocks and _are_all_inactive(service, stack):
        return inactive(edge, servers(service, stack)[0])
    return None


@once_per_stack
def _are_all_inactive(service: Service, stack: Stack) -> bool:
    return all(server.inactivity for server in servers(service, stack))


@once_per_stack
def pod_count(service: Service, stack: Stack) -> int | None:
    """Return the number of pods behind a Service, or None if the manifests leave it open."""
    count = 0
    for server in servers(service, stack):
        if not has_fixed_replicas(server, stack):
            return None
        count += server.replicas
    return count


def has_fixed_replicas(workload: Workload, stack: Stack) -> bool:
    """Return True if a workload gives the number of its pods, and has no autoscaler."""
    return workload.spec.replicas is not None and not is_autoscaled(workload, stack)


def is_autoscaled(workload: Workload, stack: Stack) -> bool:
    """Return True if an autoscaler changes the number of a workload's pods."""
    return workload.name in _autoscaled(stack)


@once_per_stack
def _autoscaled(stack: Stack) -> set[str]:
    return {scaler.target.name for scaler in stack.all(Autoscaler)}
