"""Apply the rules about upgrades to a workload."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.stack.lint.findings import Finding
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload

from .jobs import check_job
from .quorums import check_count, check_members
from .requirements import unlimited_waits
from .rollouts import check_replicas, check_rollout


def check_upgrades(workload: Workload, stack: Stack) -> Iterator[Finding]:
    """Yield a warning for each wait that is unsafe when a pod is replaced."""
    all_required = list(unlimited_waits(workload, stack))
    for required in all_required:
        yield from check_job(required, stack)
        yield from check_rollout(required, stack)
        yield from check_replicas(required, stack)
        yield from check_count(required, stack)
    yield from check_members(all_required, stack)
