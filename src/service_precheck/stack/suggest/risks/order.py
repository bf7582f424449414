"""Judge whether Helm, Flux or Argo CD may apply a server only after its client."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.stack.model.graphs import reachable
from service_precheck.stack.model.names.hosts import Place, service_of
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.creators import creators_of
from service_precheck.stack.model.start.orders import ARGO_HOOK, WAVE, release_of

# During other hooks, a server may not exist yet, or no longer.
_LATE_HOOKS = frozenset(("post-install", "post-upgrade", "post-rollback", "PostSync", "Sync"))


def may_run_alone(client: Workload) -> bool:
    """Return True for a hook that may run while the rest of its release does not exist."""
    return not _LATE_HOOKS.issuperset(_hooks(client))


def risks_of_order(backend: Workload, client: Workload, stack: Stack) -> Iterator[str]:
    """Yield the reasons why a server in the stack may not exist when its client starts."""
    if _hooks(backend):
        yield "the server is a hook, which may be deleted"
    if _is_applied_before(client, backend, stack):
        yield f"Flux applies the server later, with {release_of(backend, stack)}"


def is_created_in_time(place: Place, client: Workload, stack: Stack) -> bool:
    """Return True if an operator or a chart creates a Service, and not only after the client."""
    creators = creators_of(place.service, place.namespace, stack)
    if not creators or service_of(place, stack):
        return False
    return all(_is_in_time(creator, client, stack) for creator in creators)


def _is_in_time(creator: Object, client: Workload, stack: Stack) -> bool:
    if _hooks(creator):
        return False
    if creator.annotations.get(WAVE) != client.annotations.get(WAVE):
        return False
    return creator.applied_by == client.applied_by or _is_applied_before(creator, client, stack)


def _hooks(resource: Object) -> list[str]:
    hooks = []
    for annotation in (HOOK, ARGO_HOOK):
        hooks += resource.annotations.get(annotation, "").replace(",", " ").split()
    return hooks


def _is_applied_before(first: Object, second: Object, stack: Stack) -> bool:
    release = release_of(second, stack)
    if release is None:
        return False
    return release_of(first, stack) in _earlier(release, stack)


@once_per_stack
def _earlier(release: Release, stack: Stack) -> set[Release]:
    """Return the releases on which a release depends, also through others."""
    return reachable(release, lambda other: map(stack.release, other.depends_on))
