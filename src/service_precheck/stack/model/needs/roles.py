"""Build the command that lets a gate read the objects of its `kube:` targets."""

import shlex
from collections import defaultdict

from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.targets.groups import leaves
from service_precheck.targets.target import Target

from .waits import waits

MAX_TARGETS = 50


def rbac_command(workload: Workload, target: Target, stack: Stack) -> str:
    """Return the command that prints the role for a workload's target.

    The new role replaces the one that the service account has. So it must allow the account's other
    targets, too.
    """
    namespace, account = workload.namespace, workload.account
    others = _targets(stack).get((namespace, account), {})
    targets = ["TARGET..."]
    if len(others) <= MAX_TARGETS:
        targets = list(dict.fromkeys((*others, str(target))))
    words = ("--namespace", namespace, "--service-account", account, *targets)
    return f"precheck rbac {' '.join(map(shlex.quote, words))}"


@once_per_stack
def _targets(stack: Stack) -> dict[tuple[str, str], dict[str, None]]:
    """Return the `kube:` targets of all gates, by their namespace and service account."""
    index = defaultdict[tuple[str, str], dict[str, None]](dict)
    for user in stack.workloads:
        for wait in waits(user, stack):
            for leaf in leaves(wait.node):
                if wait.is_gate and leaf.scheme.name == "kube":
                    index[user.namespace, user.account][str(leaf)] = None
    return index
