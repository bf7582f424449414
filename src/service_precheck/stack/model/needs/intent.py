"""Guess which workload a Service without pods is meant for."""

from service_precheck.core.errors import similar
from service_precheck.stack.model.names.spelling import WORKLOAD, lookalikes
from service_precheck.stack.model.names.targets import named_by
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload

from .waits import required_targets


@once_per_stack
def meant_by(service: Service, stack: Stack) -> Workload | None:
    """Return the workload that a Service without pods is probably for. Clients do not count."""
    for name in (service.name, *service.spec.selector.values()):
        others = {}
        for other in lookalikes(WORKLOAD, service.namespace, name, stack):
            # An operator's pods have more labels and roles than we know.
            if isinstance(other, Workload) and other.is_complete:
                others[other.name] = other
        while near := similar(name, others):
            candidate = others.pop(near[0])
            if not _is_client(candidate, service, stack):
                return candidate
    return None


def _is_client(workload: Workload, service: Service, stack: Stack) -> bool:
    """Return True if a workload would wait for itself if a Service selected its pods."""
    if service.publishes_early or workload.spec.service_name == service.name:
        # Peers may wait for each other.
        return False
    required = required_targets(workload, stack)
    return any(named_by(target, workload, stack) == service for _, target in required)
