"""Find out which releases and Applications an object belongs to, and which of them wait for it.

See "Health checks" in the documentation of Flux.
"""

from collections import defaultdict
from collections.abc import Sequence

from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workload_kinds import Lifetime
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.producer import applier

_INSTALL_HOOKS = frozenset(("pre-install", "post-install"))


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


def health_checks(release: Release, stack: Stack) -> list[Workload | Release]:
    """Return the workloads and releases that must be ready before a release is."""
    members = _members(stack).get(release, [])
    checked: Sequence[Object | None]
    if release.kind == "HelmRelease":
        checked = [member for member in members if helm_waits_for(member, release)]
    elif release.waits_for_all:
        checked = members
    else:
        checked = [
            stack.named(item.kind, item.namespace, item.name) for item in release.health_checks
        ]
    awaited: list[Workload | Release] = []
    for member in checked:
        match member:
            case Workload() if runs_at_start(member):
                awaited.append(member)
            case Release() if member != release:
                awaited.append(member)
    return awaited


def helm_waits_for(member: Object, release: Release | None) -> bool:
    """Return True if a HelmRelease, or else `helm install --wait`, waits for one of its objects."""
    lifetime = member.lifetime if isinstance(member, Workload) else None
    if hooks := hooks_of(member, HOOK):
        return lifetime in (Lifetime.TASK, Lifetime.POD) and not _INSTALL_HOOKS.isdisjoint(hooks)
    if release is None:
        return lifetime is not Lifetime.TASK
    if lifetime is Lifetime.TASK and release.spec.install.disable_wait_for_jobs:
        return False
    return release.waits_for_all


def hooks_of(resource: Object, annotation: str) -> list[str]:
    """Return the names in an annotation for hooks."""
    return resource.annotations.get(annotation, "").replace(",", " ").split()


def runs_at_start(workload: Workload) -> bool:
    """Return True if a workload gets pods as soon as it exists."""
    return workload.lifetime is not Lifetime.SCHEDULE and not workload.inactivity


@once_per_stack
def _members(stack: Stack) -> dict[Release | None, list[Object]]:
    members = defaultdict[Release | None, list[Object]](list)
    for resource in stack.objects:
        members[release_of(resource, stack)].append(resource)
    return members
