"""Find out which releases and Applications an object belongs to, and which of them wait for it.

See "Health checks" in the documentation of Flux.
"""

from collections import defaultdict
from collections.abc import Sequence
from enum import StrEnum

from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.producer import applier


class Operation(StrEnum):
    """The commands of Helm that deploy a chart. Each has its own hooks."""

    INSTALL = "install"
    UPGRADE = "upgrade"


def owner_chain(resource: Object, stack: Stack) -> list[Object]:
    """Return an object, the release or Application that applies it, that one's, and so on."""
    found: dict[Object, None] = {}
    current: Object | None = resource
    while current is not None and current not in found:
        found[current] = None
        current = stack.get(applier(current, stack))
    return list(found)


def release_of(resource: Object, stack: Stack) -> Release | None:
    """Return the release that creates an object, or None.

    If a release applies itself, even through others, then somebody has bootstrapped it.
    """
    release = stack.release(resource.applied_by)
    if release is None or not isinstance(resource, Release):
        return release
    return None if resource in owner_chain(release, stack) else release


def health_checks(release: Release, stack: Stack, operation: Operation) -> list[Workload | Release]:
    """Return the workloads and releases that must be ready before a release is."""
    members = _members(stack).get(release, [])
    checked: Sequence[Object | None]
    if release.kind == "HelmRelease":
        checked = [member for member in members if helm_waits_for(member, release, operation)]
    elif release.spec.wait:
        checked = members
    else:
        checked = [
            stack.named(item.kind, item.namespace, item.name) for item in release.health_checks
        ]

    others = (item for item in checked if isinstance(item, Workload | Release) and item != release)
    return [item for item in others if isinstance(item, Release) or runs_at_start(item)]


def helm_waits_for(member: Object, release: Release | None, operation: Operation) -> bool:
    """Return True if a HelmRelease, or else `helm --wait`, waits for one of its objects."""
    lifetime = member.lifetime if isinstance(member, Workload) else None
    if member.listed_in(HOOK):
        return lifetime in (Lifetime.TASK, Lifetime.POD) and is_hook_of(member, operation)
    if release is None:
        return lifetime is not Lifetime.TASK
    action = release.spec.install if operation is Operation.INSTALL else release.spec.upgrade
    if lifetime is Lifetime.TASK and action.disable_wait_for_jobs:
        return False
    return not action.disable_wait


def is_hook_of(resource: Object, operation: Operation) -> bool:
    """Return True for a hook that Helm runs before or after an operation."""
    return not {f"pre-{operation}", f"post-{operation}"}.isdisjoint(resource.listed_in(HOOK))


def takes_part(resource: Object, stack: Stack, operation: Operation) -> bool:
    """Return False for a hook that Helm does not run in an operation."""
    gitops_object = applier(resource, stack)
    if gitops_object and gitops_object.kind != "helmrelease":
        return True
    return not resource.listed_in(HOOK) or is_hook_of(resource, operation)


def runs_at_start(workload: Workload) -> bool:
    """Return True if a workload gets pods as soon as it exists."""
    return workload.lifetime is not Lifetime.SCHEDULE and not workload.inactivity


@once_per_stack
def _members(stack: Stack) -> dict[Release | None, list[Object]]:
    members = defaultdict[Release | None, list[Object]](list)
    for resource in stack.objects:
        members[release_of(resource, stack)].append(resource)
    return members
