"""The lists and logs that the search requests. See `replies` for when they arrive.

Nothing requests Secrets. The built-in role `view` allows all requests, except those for
ingress classes, for namespaces and for some custom kinds.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from http import HTTPStatus

from service_precheck.core.text import counted, listed
from service_precheck.kubernetes.kinds import built_in, is_namespace
from service_precheck.stack.inputs.requests import CustomKinds, Listing, Log, Reply, Request, Source
from service_precheck.stack.model.api.gateways import GATEWAY_GROUP
from service_precheck.stack.model.objects.base import RELEASES, Object
from service_precheck.stack.model.objects.routers import ROUTE_KINDS
from service_precheck.stack.model.objects.workload_kinds import (
    WORKLOAD_KINDS,
    Lifetime,
    WorkloadKind,
)

from .containers import LiveContainer
from .replies import LATER, READY_CLIENTS, Replies

# The search lists the workloads that own pods themselves. It requests the others only if needed.
LISTED_WORKLOADS = [
    kind for kind in WORKLOAD_KINDS if not kind.is_part and kind.lifetime is not Lifetime.SCHEDULE
]
UNLISTED_KINDS = ",".join(kind.resource for kind in WORKLOAD_KINDS if kind not in LISTED_WORKLOADS)
_CONTROLLERS = [
    kind.resource
    for kind in LISTED_WORKLOADS
    if not kind.is_custom and kind.lifetime is not Lifetime.POD
]
KINDS = ("pods", *_CONTROLLERS, "services", "persistentvolumeclaims")
# A request for one of these may fail. Its pods are then workloads of their own.
CUSTOM_KINDS = tuple(kind.resource for kind in LISTED_WORKLOADS if kind.is_custom)
FLUX_KINDS = tuple(f"{kind.lower()}s.{group}" for kind, group in RELEASES.items())
# The argument of `kubectl get` for each kind.
ROUTER_KINDS = {"ingress": "ingresses"} | {kind: f"{kind}s.{GATEWAY_GROUP}" for kind in ROUTE_KINDS}
APPLICATIONS = "applications.argoproj.io"
GITOPS_KINDS = (*FLUX_KINDS, APPLICATIONS)
# A log can name any number of namespaces.
MAX_NAMESPACES = 20
_KIND = re.compile(r"[a-z][a-z0-9-]*(\.[a-z0-9-]+)*")


class Requests:
    """The replies of the API server. `home` is the namespace of the question."""

    def __init__(
        self, source: Source, namespaces: Sequence[str], *, logs: bool, ready_logs: bool = True
    ) -> None:
        """Read some namespaces. The first is `home`. Raises UsageError."""
        self._replies = Replies(source)
        self._reads_logs = logs
        self._reads_ready_logs = ready_logs
        self._lacks_log = False
        self._alike: dict[str, Log] = {}
        # If kubectl fails to get one of these, the answer has a note.
        self._noted = dict.fromkeys(("logs", "events", "configmaps"))
        self._additions: dict[Request, None] = {}
        self._by_name = cache(self._index)
        self.home = namespaces[0]
        self._namespaces = {namespace: _basics(namespace) for namespace in namespaces}
        needed = [Listing(kind, namespace) for namespace in namespaces for kind in KINDS]
        for listing in needed:
            self._replies.ask(listing)
        for kind in (*CUSTOM_KINDS, *ROUTER_KINDS.values()):
            self.get(kind, self.home)
        for kind in GITOPS_KINDS:
            self.everywhere(kind, ())
        self.fetch()
        for listing in needed:
            reply = self._replies.ask(listing)
            if reply.error:
                raise reply.failure(listing.kinds)

    def fetch(self) -> bool:
        """Make the requests that the search has noted. Return False if there are none."""
        self._by_name.cache_clear()
        return self._replies.fetch()

    def prefetch(self, namespace: str) -> None:
        """Request the objects of a namespace, unless its name is invalid or there are too many."""
        if namespace not in self._namespaces:
            if not is_namespace(namespace) or len(self._namespaces) > MAX_NAMESPACES:
                return
            self._namespaces[namespace] = _basics(namespace)
        for kind in CUSTOM_KINDS:
            if not self.lacks_kind(kind, self.home):
                self.add_to_stack(kind, namespace)
        for request in self._namespaces[namespace]:
            self._replies.ask(request)

    def can_read(self, namespace: str) -> bool:
        """Request the objects of a namespace, and return True if they are known."""
        self.prefetch(namespace)
        if namespace not in self._namespaces:
            return False
        return not any(self._replies.ask(item).error for item in self._namespaces[namespace])

    def include(self, namespace: str) -> None:
        """Request a namespace that a GitOps object names, even beyond MAX_NAMESPACES."""
        if is_namespace(namespace):
            self._namespaces.setdefault(namespace, _basics(namespace))
            self.prefetch(namespace)

    def is_unreadable(self, listing: Listing) -> bool:
        """Return True if kubectl has failed to list a kind, although the cluster may have it."""
        reply = self._replies.known.get(listing, Reply())
        return bool(reply.error) and not reply.lacks_kind

    def is_forbidden(self, namespace: str) -> bool:
        """Return True if the user may not read a namespace."""
        return any(
            self._replies.ask(item).is_forbidden for item in self._namespaces.get(namespace, ())
        )

    def has_listed(self, kind: WorkloadKind, namespace: str) -> bool:
        """Return True if `objects` has all workloads of a kind in a namespace."""
        if kind not in LISTED_WORKLOADS or not self.can_read(namespace):
            return False
        return not kind.is_custom or not self._replies.ask(Listing(kind.resource, namespace)).error

    def add_to_stack(self, kind: str, namespace: str) -> None:
        """Request a further kind for `objects`. A failure adds no note to the answer."""
        request = Listing(kind, namespace)
        self._additions[request] = None
        self._replies.ask(request)

    def objects(self) -> list[Object]:
        """Return the objects of all namespaces that are known, and the further kinds."""
        requests: list[Request] = []
        for namespace, own in self._namespaces.items():
            if self.can_read(namespace):
                requests += own
        found = []
        for request in (*requests, *self._additions):
            found += self._replies.ask(request).objects
        return found

    def get(self, kind: str, namespace: str, *, labels: str = "", fields: str = "") -> list[Object]:
        """Return the objects of another kind. The list is empty if they are unknown."""
        return self._replies.ask(Listing(kind, namespace, labels=labels, fields=fields)).objects

    def reply(self, listing: Listing) -> Reply:
        """Like `get`, for a caller that handles failures. The reply may be LATER."""
        return self._replies.ask(listing)

    def find(self, kind: str, namespace: str, *, labels: str = "") -> list[Object] | None:
        """Return the objects of a kind that the user may be unable to read, or None if unknown.

        `kind` may be any text. This never requests a kind of the core group, such as Secrets.
        """
        known = built_in(kind)
        if not _KIND.fullmatch(kind) or (known and not known.group):
            return None
        self._noted[kind] = None
        reply = self._replies.ask(Listing(kind, namespace, labels=labels))
        return None if reply.error else reply.objects

    def readable(self, kind: str, namespace: str) -> list[Object]:
        """Like `find`, but the list is empty if the objects are unknown."""
        return self.find(kind, namespace) or []

    def named(self, kind: str, namespace: str, name: str) -> Object | None:
        """Like `find`, but return the object with a name, or None if it is missing or unknown."""
        return self._by_name(kind, namespace).get(name)

    def _index(self, kind: str, namespace: str) -> dict[str, Object]:
        # A cluster-wide object gets the namespace in which somebody has named it.
        return {
            item.name: item if item.namespace else item.with_default_namespace(namespace)
            for item in self.readable(kind, namespace)
        }

    def everywhere(self, kind: str, fallback: Iterable[str]) -> list[Object]:
        """Return the objects of a kind in all namespaces, or else in the `fallback` namespaces."""
        reply = self._replies.ask(Listing(kind))
        if reply is LATER or reply.lacks_kind or not reply.error:
            return reply.objects
        found = []
        for namespace in dict.fromkeys(fallback):
            found += self.readable(kind, namespace)
        return found

    def custom_resources(self) -> list[Reply]:
        """Return replies that contain the objects of all custom kinds in `home`."""
        discovery = self._replies.ask(CustomKinds())
        kinds = list(filter(_KIND.fullmatch, discovery.output.split()))
        if not kinds:
            return [discovery]
        return [self._replies.ask(Listing(kind, self.home)) for kind in kinds]

    def lacks_kind(self, kind: str, namespace: str) -> bool:
        """Return True if the cluster does not have a custom kind."""
        if built_in(kind) or not _KIND.fullmatch(kind):
            return False
        return self._replies.ask(Listing(kind, namespace)).lacks_kind

    def log(
        self,
        container: LiveContainer,
        *,
        previous: bool = False,
        spare: str = "",
        like: str = "",
        since: float = 0,
    ) -> str:
        """Return the end of a container's log, or "" if it is unknown.

        If the search can do without the log, `spare` names its purpose.
        Containers with the same text in `like` share one log.
        With `since`, the log contains only the lines from this time on.
        """
        if not self._reads_logs or (spare == READY_CLIENTS and not self._reads_ready_logs):
            if not spare:
                self._lacks_log = True
            return ""
        own = Log(container.pod.namespace, container.pod.name, container.name, previous, since)
        shared = own
        if like:
            shared = self._alike.setdefault(like, own)
        reply = self._replies.ask(shared, spare=spare)
        if reply.error and reply is not LATER:
            reply = self._replies.ask(own, spare=spare)
        return reply.log

    def notes(self) -> Iterator[str]:
        """Yield a sentence for each kind of information that the search has lacked."""
        if self._lacks_log:
            yield "Without --no-logs, this answer may be more precise."
        if count := self._replies.count_left_out():
            yield f"Left out {counted(count, 'log')}. To read a workload's log, ask for it by name."
        yield from self.notes_about(self._noted)

    def notes_about(self, words: Iterable[str]) -> Iterator[str]:
        """Yield sentences about those of some kinds that kubectl has failed to get."""
        forbidden = []
        for word in words:
            failures = list(self._failures(word))
            if word not in self._noted or not failures:
                continue
            if not any(reply.is_forbidden for reply in failures):
                yield f"kubectl could not get all {word}, so this answer may be incomplete."
            elif self._replies.known.get(Listing(word, self.home), LATER).error:
                forbidden.append(word)
            else:
                forbidden.append(f"{word} in other namespaces")
        if forbidden:
            kinds = listed(forbidden, "or")
            yield f"You are not allowed to read {kinds}, so this answer may be incomplete."

    def _failures(self, word: str) -> Iterator[Reply]:
        for request, reply in self._replies.known.items():
            subject = request.kinds if isinstance(request, Listing) else "logs"
            if isinstance(request, CustomKinds):
                continue
            if subject != word or not reply.error or reply.lacks_kind:
                continue
            # The kubelet rejects a request for the log of a container that is just being replaced.
            if reply.status != HTTPStatus.BAD_REQUEST:
                yield reply


def only[SomeObject: Object](
    wanted: type[SomeObject], objects: Iterable[object]
) -> list[SomeObject]:
    """Return the objects of a class."""
    return [resource for resource in objects if isinstance(resource, wanted)]


def _basics(namespace: str) -> list[Request]:
    return [Listing(kinds, namespace) for kinds in KINDS]
