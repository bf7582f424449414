"""Read the objects that show how far a commit has come, each list at most once for a look."""

from functools import cache

from service_precheck.core.errors import InvalidInput, UsageError
from service_precheck.kubernetes.masking import without_values
from service_precheck.stack.inputs.requests import Listing, Reply, Source
from service_precheck.stack.model.api.meta import Reference, plural
from service_precheck.stack.model.objects.base import RELEASES, Object
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.rollout.release import UnfollowableError
from service_precheck.stack.why.fetching.requests import only


class Objects:
    """The cluster during one look. All methods raise UsageError.

    `forbidden` has the kinds that the user may not list in all namespaces. It outlives the look.
    """

    def __init__(self, source: Source, forbidden: set[str]) -> None:
        self._send = cache(source.send)
        self._forbidden = forbidden

    def get[Wanted: Object](self, wanted: type[Wanted], item: Reference | None) -> Wanted | None:
        """Return an object of Flux or Argo CD, or None if it does not exist."""
        if item is None:
            return None
        reply = self._reply(item)
        if reply.error and not reply.lacks_kind:
            raise _failure(reply, item)
        found = (other for other in reply.objects if isinstance(other, wanted))
        return next((other for other in found if other.reference == item), None)

    def kustomizations(self, near: Reference) -> list[Release]:
        """Return all readable Kustomizations, or else those in the namespace of an object."""
        kind = Reference(RELEASES["Kustomization"], "kustomization", near.namespace, "")
        return only(Release, self._reply(kind).objects)

    def applier(self, item: Reference) -> Release | None:
        """Return the readable Kustomization that has an object in its inventory, or None."""
        return next((other for other in self.kustomizations(item) if item in other.inventory), None)

    def is_forbidden(self, item: Reference) -> bool:
        """Return True if the user may not read an object of Flux or Argo CD."""
        return self._reply(item).is_forbidden

    def listed(self, listing: Listing) -> list[Object] | None:
        """Return the objects of a built-in kind, or None if the user may not list them."""
        reply = self._send(listing)
        if reply.error and not reply.is_forbidden:
            raise reply.failure(listing.kinds)
        return None if reply.error else reply.objects

    def _reply(self, item: Reference) -> Reply:
        kind = plural(item.full_kind)
        if item.kind == "application":
            # Their statuses are long, and we need only one or two.
            return self._send(Listing(kind, item.namespace, fields=f"metadata.name={item.name}"))
        if kind not in self._forbidden:
            reply = self._send(Listing(kind))
            if not reply.is_forbidden:
                return reply
            self._forbidden.add(kind)
        return self._send(Listing(kind, item.namespace))


def _failure(reply: Reply, item: Reference) -> UsageError:
    kind = plural(item.full_kind)
    if not reply.is_forbidden:
        return reply.failure(kind)
    problem = f"cannot list {kind}: {without_values(reply.error)}"
    correction = f"ask for the rights to list and watch them in {item.namespace}"
    return UnfollowableError(InvalidInput(problem, correction))
