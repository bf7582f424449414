"""Find the workloads that run the pod template of another one. See `WorkloadRef`."""

from .base import Object
from .pods import Pod
from .stack import Stack, once_per_stack
from .workload_kinds import WorkloadKind, workload_kind
from .workloads import Inactivity, Workload


@once_per_stack
def borrowers(lender: Workload, stack: Stack) -> list[Workload]:
    """Return the workloads that run pods in place of one that is scaled to zero, if any."""
    if lender.inactivity is not Inactivity.SCALED_TO_ZERO:
        return []
    return [other for other in stack.workloads if _borrows(other, lender)]


def _borrows(workload: Workload, lender: Workload) -> bool:
    if workload.inactivity or workload.namespace != lender.namespace:
        return False
    if custom_owner_kind(workload):
        # The stack lacks this pod's owner, so only its labels show where its template is.
        return lender.labels.items() <= workload.labels.items()
    return workload.template_source == lender.reference


def custom_owner_kind(resource: Object) -> WorkloadKind | None:
    """Return the kind of a pod's workload if Kubernetes itself lacks that kind, or None."""
    if not isinstance(resource, Pod) or resource.owner is None:
        return None
    kind = workload_kind(resource.owner)
    if kind is None or not kind.is_custom:
        return None
    return kind
