"""Build the command that lets a gate read the objects of its `kube:` targets."""

from __future__ import annotations

import shlex
from functools import lru_cache

from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

from .objects import Stack, Workload
from .waits import waits


def rbac_command(workload: Workload, target: Target, stack: Stack) -> str:
    """Return the command that prints the role for a workload's target.

    The new role replaces the one that the service account has. So it must allow the account's other
    targets, too.
    """
    namespace, account = workload.namespace, workload.account
    targets = dict.fromkeys((*_targets(stack, namespace, account), str(target)))
    words = ("--namespace", namespace, "--service-account", account, *targets)
    return f"precheck rbac {' '.join(map(shlex.quote, words))}"


@lru_cache
def _targets(stack: Stack, namespace: str, account: str) -> tuple[str, ...]:
    """Return the `kube:` targets of all gates that use a service account."""
    users = (
        workload
        for workload in stack.workloads
        if (workload.namespace, workload.account) == (namespace, account)
    )
    nodes = (wait.node for user in users for wait in waits(user, stack) if wait.is_gate)
    return tuple(str(leaf) for node in nodes for leaf in leaves(node) if leaf.scheme.name == "kube")
