"""Judge whether Helm, Flux or Argo CD may apply a server only after its client."""

from __future__ import annotations

from collections.abc import Iterator

from service_precheck.stack.model.names.hosts import Place, service_of
from service_precheck.stack.model.objects.base import HOOK, Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.producers.creators import creators_of
from service_precheck.stack.model.start.membership import holds_up, hooks_of, owner_chain
from service_precheck.stack.model.start.orders import ARGO_HOOK, is_in_earlier_wave
from service_precheck.stack.suggest.reasons import Reason

# During other hooks, a server may not exist yet, or no longer.
_LATE_HOOKS = frozenset(("post-install", "post-upgrade", "post-rollback", "PostSync", "Sync"))


def may_run_alone(client: Workload) -> bool:
    """Return True for a hook that may run while the rest of its release does not exist."""
    return not _LATE_HOOKS.issuperset(_hooks(client))


def risks_of_order(backend: Workload, client: Workload, stack: Stack) -> Iterator[Reason]:
    """Yield the reasons why a server in the stack may not exist when its client starts."""
    if _hooks(backend):
        yield Reason.SERVER_IS_HOOK
    if holds_up(client, backend, stack):
        yield Reason.APPLIED_LATER


def is_created_in_time(place: Place, client: Workload, stack: Stack) -> bool:
    """Return True if an operator or a chart creates a Service, and not only after the client."""
    creators = creators_of(place.service, place.namespace, stack)
    if not creators or service_of(place, stack):
        return False
    return all(_is_in_time(creator, client, stack) for creator in creators)


def _is_in_time(creator: Object, client: Workload, stack: Stack) -> bool:
    if _hooks(creator):
        return False
    outermost = owner_chain(creator, stack)[-1].applied_by
    if stack.get(outermost) is None and outermost not in (None, client.applied_by):
        # A release outside the input may depend on that of the client.
        return False
    return not holds_up(client, creator, stack) and not is_in_earlier_wave(client, creator, stack)


def _hooks(resource: Object) -> list[str]:
    return hooks_of(resource, HOOK) + hooks_of(resource, ARGO_HOOK)
