"""Find the live object for a member of a release."""

from service_precheck.kubernetes.kinds import built_in
from service_precheck.stack.inputs.requests import Listing
from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.workload_kinds import workload_kind
from service_precheck.stack.model.producers.producer import PRODUCER_KINDS
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import ROUTER_KINDS


def listing_for(item: Reference) -> Listing:
    """Return the request for an object's kind. It has the search's spelling, so both share it."""
    if traits := workload_kind(item):
        word = traits.resource
    elif (known := built_in(item.full_kind)) and known.name != "gateway":
        word = known.plural
    elif item.group.endswith(".k8s.io"):
        word = ROUTER_KINDS.get(item.kind, item.full_kind)
    else:
        word = PRODUCER_KINDS.get(item.full_kind, item.full_kind)
    return Listing(word, item.namespace)


def live_objects(cluster: Cluster, wanted: list[Reference]) -> dict[Reference, Object | None]:
    """Return each object, or None if it is absent. Leave out those that the user may not read.

    Raises UsageError after any other failure.
    """
    listings = {item: listing_for(item) for item in wanted}

    def request() -> None:
        for item, listing in listings.items():
            cluster.requests.include(item.namespace)
            cluster.requests.reply(listing)

    cluster.settled(request)
    by_name = {}
    for listing in set(listings.values()):
        reply = cluster.requests.reply(listing)
        if reply.error and not reply.is_forbidden and not reply.lacks_kind:
            raise reply.failure(listing.kinds)
        if not reply.is_forbidden:
            by_name[listing] = {item.name: item for item in reply.objects}
    found: dict[Reference, Object | None] = {}
    for item, listing in listings.items():
        if listing in by_name:
            live = cluster.stack.get(item) or by_name[listing].get(item.name)
            # The manifest of a cluster-wide object has a namespace, like all others.
            if live and not live.namespace:
                live = live.with_default_namespace(item.namespace)
            found[item] = live
    return found
