"""Read the stack in a cluster, for `lint` and `graph`."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from service_precheck.stack.model.objects.base import RELEASES, Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workload_kinds import WORKLOAD_KINDS, workload_kind
from service_precheck.stack.model.objects.workloads import Workload

from .api import Api
from .requests import Listing

_LISTED = [kind for kind in WORKLOAD_KINDS if not kind.is_part]
_REQUIRED = (*(kind.resource for kind in _LISTED if not kind.is_custom), "services")
_OPTIONAL = (
    "configmaps",
    *(kind.resource for kind in _LISTED if kind.is_custom),
    *(f"{kind.lower()}s.{group}" for kind, group in RELEASES.items()),
)


def read_cluster(
    api: Api, namespace: str = "", more_kinds: Sequence[str] = ()
) -> tuple[Stack, list[str]]:
    """Return the stack without Secrets, and the kinds that are unreadable.

    Without a namespace, read all of them. Raises UsageError.
    """
    kinds = (*_REQUIRED, *_OPTIONAL, *more_kinds)
    listings = [Listing(kind, namespace) for kind in kinds]
    # All start at once, so that a silent server costs only one timeout.
    with ThreadPoolExecutor(len(listings)) as pool:
        replies = dict(zip(kinds, pool.map(api.send, listings), strict=True))
    for kind in _REQUIRED:
        if replies[kind].error:
            raise replies[kind].failure(kind)
    unread = [kind for kind, reply in replies.items() if reply.error and not reply.lacks_kind]
    objects = [resource for reply in replies.values() for resource in reply.objects]
    whole = (resource for resource in objects if not _is_part_of_workload(resource))
    owned = filter(_is_part_of_workload, objects)
    # We do not ask for the objects of operators, which may still create something.
    return Stack(whole, has_unseen_parts=True, parts=owned), unread


def _is_part_of_workload(resource: Object) -> bool:
    """A Deployment stands for its pods, and a CronJob for its jobs."""
    return isinstance(resource, Workload) and any(map(workload_kind, resource.owners))
