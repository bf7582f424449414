"""Choose the CPU and the memory of a gate.

A small CPU limit slows a gate's start, and a namespace may impose one on a container that has none.
The values of the application's largest container cost nothing: the namespace accepts them, and a
pod reserves only the larger of an init container and its application.
See https://kubernetes.io/docs/concepts/policy/limit-range/.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from decimal import Decimal

from service_precheck.stack.model.api.containers import Container, Quantity
from service_precheck.stack.model.api.limits import LimitRangeItem, amount
from service_precheck.stack.model.objects.limits import LimitRange, ResourceQuota
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload

CPU_REQUEST = "10m"
MIN_FAST_CPU = "500m"
# For a namespace that demands a limit, if the application's values are placeholders.
FALLBACK_CPU = "100m"
MEMORY = "64Mi"
MIN_MEMORY = "48Mi"


@dataclass(frozen=True)
class Cpu:
    """The request and the limit of a container. Each is "" if it is not set."""

    request: str = CPU_REQUEST
    limit: str = ""

    @property
    def is_known(self) -> bool:
        """False if a value is a placeholder."""
        return all(amount(text) is not None for text in (self.request, self.limit) if text)


@dataclass(frozen=True)
class GateResources:
    """The resources of a gate.

    memory: both the request and the limit, which satisfies any `maxLimitRequestRatio`.
    is_prescribed: True if the namespace may reject or change another `cpu`.
    """

    cpu: Cpu = Cpu()
    memory: str = MEMORY
    is_prescribed: bool = False

    @property
    def has_enough_memory(self) -> bool:
        """False if the kernel may kill the gate at each start."""
        return _size(self.memory) >= _size(MIN_MEMORY)


@once_per_stack
def gate_resources(workload: Workload, stack: Stack) -> GateResources:
    """Return resources that a workload's namespace accepts, as far as the stack shows."""
    bounds = _bounds(workload.namespace, stack)
    memory = _within(bounds, "memory", MEMORY)
    cpus = [_with_defaults(container, bounds) for container in workload.pod.containers]
    known = [cpu for cpu in cpus if cpu.is_known]
    largest = max(known, key=lambda cpu: (_size(cpu.limit), _size(cpu.request)), default=None)

    if _demands_cpu_limit(workload.namespace, stack):
        fallback = _within(bounds, "cpu", FALLBACK_CPU)
        return GateResources(largest or Cpu(fallback, fallback), memory, is_prescribed=True)
    request = _within(bounds, "cpu", CPU_REQUEST)
    has_minimum = request != CPU_REQUEST
    if largest and _size(largest.limit) >= _size(MIN_FAST_CPU):
        return GateResources(largest, memory, is_prescribed=has_minimum)
    return GateResources(Cpu(request), memory, is_prescribed=has_minimum)


def smallest(cpus: Iterable[Cpu]) -> Cpu:
    """Return the values that reserve the least."""
    return min(cpus, key=lambda cpu: (_size(cpu.request), _size(cpu.limit)))


def _size(quantity: Quantity) -> Decimal:
    return amount(quantity) or Decimal(0)


@once_per_stack
def _bounds(namespace: str, stack: Stack) -> list[LimitRangeItem]:
    bounds: list[LimitRangeItem] = []
    for limit_range in stack.all(LimitRange):
        if limit_range.namespace == namespace:
            bounds += limit_range.limits
    return bounds


@once_per_stack
def _demands_cpu_limit(namespace: str, stack: Stack) -> bool:
    for bound in _bounds(namespace, stack):
        if "cpu" in {*bound.default, *bound.max, *bound.max_limit_request_ratio}:
            return True
    quotas = [quota for quota in stack.all(ResourceQuota) if quota.namespace == namespace]
    return any("limits.cpu" in quota.spec.hard for quota in quotas)


def _within(bounds: list[LimitRangeItem], resource: str, wanted: Quantity) -> str:
    """Return the nearest quantity that all bounds allow. The application meets a pod's minimum."""
    for bound in bounds:
        if bound.type == "Container":
            wanted = max(wanted, bound.min.get(resource, 0), key=_size)
        if _size(bound.max.get(resource, 0)):
            wanted = min(wanted, bound.max[resource], key=_size)
    return str(wanted)


def _with_defaults(container: Container, bounds: list[LimitRangeItem]) -> Cpu:
    """Return a container's values as the API server completes them. Later mappings win."""
    limits = container.resources.limits
    requests = {**limits, **container.resources.requests}
    for bound in bounds:
        if bound.type == "Container":
            default_limits = {**bound.max, **bound.default}
            limits = {**default_limits, **limits}
            requests = {**bound.min, **default_limits, **bound.default_request, **requests}
    return Cpu(str(requests.get("cpu", "")), str(limits.get("cpu", "")))
