"""What kubectl has returned so far, and what to request next.

The search never waits for kubectl. If it needs something that nobody has requested yet, it gets an
empty result, and this module notes the request. `fetch` then makes all these requests at once, and
the search starts again. So a search needs only a few rounds, however many workloads there are.

Nothing requests Secrets. The built-in role `view` allows all requests, except those for
ingress classes, for namespaces and for some custom kinds.
"""

import re
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

from service_precheck.core.errors import Mistake, OperatorError
from service_precheck.kubernetes.kinds import built_in, is_namespace
from service_precheck.kubernetes.masking import without_values
from service_precheck.stack.inputs.kubectl import Kubectl, Reply
from service_precheck.stack.model.objects.base import RELEASES, Object
from service_precheck.stack.model.objects.stack import SomeObject
from service_precheck.stack.model.objects.workload_kinds import (
    WORKLOAD_KINDS,
    Lifetime,
    WorkloadKind,
)

from .containers import LiveContainer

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
# kubectl spends most of its time on printing objects, and half of that on pods. So two of them
# share the work.
KINDS = ("pods", ",".join((*_CONTROLLERS, "services", "persistentvolumeclaims")))
# Each of these has its own request, which may fail. Its pods are then workloads of their own.
CUSTOM_KINDS = tuple(kind.resource for kind in LISTED_WORKLOADS if kind.is_custom)
FLUX_KINDS = tuple(f"{kind.lower()}s.{group}" for kind, group in RELEASES.items())
AT_ONCE = 8
# Each log costs a run of kubectl. The search reads logs that it can do without only if at most this
# many have the same purpose.
SPARE_LOGS = 8
# A log can name any number of namespaces.
MAX_NAMESPACES = 20
_KIND = re.compile(r"[a-z][a-z0-9-]*(\.[a-z0-9-]+)*")
_LATER = Reply(error="not requested yet")

Request = tuple[str, ...]


class Requests:
    """The replies of kubectl. `home` is the namespace of the question, or "" if unknown."""

    def __init__(self, kubectl: Kubectl, namespace: str, *, logs: bool) -> None:
        """Read a namespace, by default that of kubectl's context. Raises OperatorError."""
        self._kubectl = kubectl
        self._reads_logs = logs
        self._lacks_log = False
        self._wanted: dict[Request, None] = {}
        self._spare: dict[str, dict[Request, None]] = {}
        self._alike: dict[str, Request] = {}
        self._optional: dict[str, None] = {}
        self._additions: dict[Request, None] = {}
        first = (*KINDS, *CUSTOM_KINDS, "ingresses")
        flux = [_get_all(kind) for kind in FLUX_KINDS]
        replies = self._run([*(_get(kinds, namespace) for kinds in first), *flux])
        if error := next((reply.error for reply in replies[: len(KINDS)] if reply.error), ""):
            remedy = "check that kubectl get pods works, and that you have the role view"
            raise OperatorError((Mistake("", f"kubectl failed: {without_values(error)}", remedy),))
        items = [resource for reply in replies[: len(first)] for resource in reply.objects]
        if not namespace and not items:
            # Even an empty namespace has an account, which shows its name.
            items = kubectl.run(_get("serviceaccounts", "")).objects
        self.home = namespace or next((item.namespace for item in items), "")
        self._namespaces = {self.home: [_get(kinds, self.home) for kinds in KINDS]}
        requests = [*(_get(kinds, self.home) for kinds in first), *flux]
        self._replies = dict(zip(requests, replies, strict=True))

    def fetch(self) -> bool:
        """Make the requests that the search has noted. Return False if there are none."""
        few = (logs for logs in self._spare.values() if len(logs) <= SPARE_LOGS)
        spare = {request: None for logs in few for request in logs}
        wanted = [request for request in self._wanted | spare if request not in self._replies]
        self._replies.update(zip(wanted, self._run(wanted), strict=True))
        return bool(wanted)

    def _run(self, requests: list[Request]) -> list[Reply]:
        with ThreadPoolExecutor(AT_ONCE) as pool:
            return list(pool.map(self._kubectl.run, requests))

    def _ask(self, request: Request, *, spare: str = "") -> Reply:
        (self._spare.setdefault(spare, {}) if spare else self._wanted)[request] = None
        return self._replies.get(request, _LATER)

    def can_read(self, namespace: str) -> bool:
        """Return True if the objects of a namespace are known."""
        if namespace not in self._namespaces:
            if not is_namespace(namespace) or len(self._namespaces) > MAX_NAMESPACES:
                return False
            self._namespaces[namespace] = [_get(kinds, namespace) for kinds in KINDS]
        for kind in CUSTOM_KINDS:
            if not self.lacks_kind(kind, self.home):
                self.add_to_stack(kind, namespace)
        replies = [self._ask(request) for request in self._namespaces[namespace]]
        return not any(reply.error for reply in replies)

    def include(self, namespace: str) -> None:
        """Request the objects of a namespace that Flux names, even beyond MAX_NAMESPACES."""
        if is_namespace(namespace):
            self._namespaces.setdefault(namespace, [_get(kinds, namespace) for kinds in KINDS])
            self.can_read(namespace)

    def is_unreadable(self, kind: str, namespace: str) -> bool:
        """Return True if kubectl has failed to list a kind, although the cluster may have it."""
        reply = self._replies.get(_get(kind, namespace), Reply())
        return bool(reply.error) and not reply.lacks_kind

    def is_forbidden(self, namespace: str) -> bool:
        """Return True if the user may not read a namespace."""
        return any(self._ask(item).is_forbidden for item in self._namespaces.get(namespace, ()))

    def has_listed(self, kind: WorkloadKind, namespace: str) -> bool:
        """Return True if `objects` has all workloads of a kind in a namespace."""
        if kind not in LISTED_WORKLOADS or not self.can_read(namespace):
            return False
        return not kind.is_custom or not self._ask(_get(kind.resource, namespace)).error

    def add_to_stack(self, kind: str, namespace: str) -> None:
        """Request a further kind for `objects`. If kubectl cannot list it, there is no note."""
        request = _get(kind, namespace)
        self._additions[request] = None
        self._ask(request)

    def objects(self) -> list[Object]:
        """Return the objects of all namespaces that are known, and the further kinds."""
        requests: list[Request] = []
        for namespace, own in self._namespaces.items():
            if self.can_read(namespace):
                requests += own
        found = []
        for request in (*requests, *self._additions):
            found += self._ask(request).objects
        return found

    def get(self, kind: str, namespace: str, *options: str) -> list[Object]:
        """Return the objects of another kind. The list is empty if they are unknown."""
        return self._ask(_get(kind, namespace, *options)).objects

    def find(self, kind: str, namespace: str, *options: str) -> list[Object] | None:
        """Return the objects of a kind that the user may be unable to read, or None if unknown.

        `kind` may be any text. This never requests a kind of the core group, such as Secrets.
        """
        known = built_in(kind)
        if not _KIND.fullmatch(kind) or (known and not known.group):
            return None
        self._optional[kind] = None
        reply = self._ask(_get(kind, namespace, *options))
        return None if reply.error else reply.objects

    def readable(self, kind: str, namespace: str) -> list[Object]:
        """Like `find`, but the list is empty if the objects are unknown."""
        return self.find(kind, namespace) or []

    def everywhere(self, kind: str, fallback: Iterable[str]) -> list[Object]:
        """Return the objects of a kind in all namespaces, or else in the `fallback` namespaces."""
        reply = self._ask(_get_all(kind))
        if not reply.error or reply.lacks_kind:
            return reply.objects
        return [item for name in dict.fromkeys(fallback) for item in self.find(kind, name) or ()]

    def lacks_kind(self, kind: str, namespace: str) -> bool:
        """Return True if kubectl reports that the cluster does not have a custom kind."""
        if built_in(kind) or not _KIND.fullmatch(kind):
            return False
        return self._ask(_get(kind, namespace)).lacks_kind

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
        if not self._reads_logs:
            self._lacks_log |= not spare
            return ""
        pod = container.pod
        where = f"--container={container.name}", f"--namespace={pod.namespace}"
        own = ("logs", pod.name, *where, "--tail=200", *["--previous"] * previous)
        if since:
            own += (f"--since-time={datetime.fromtimestamp(since, UTC):%Y-%m-%dT%H:%M:%SZ}",)
        reply = self._ask(self._alike.setdefault(like, own) if like else own, spare=spare)
        if reply.error and reply is not _LATER:
            reply = self._ask(own, spare=spare)
        # The kubelet sends this in place of a log that it has removed.
        return "" if reply.output.startswith("unable to retrieve container logs") else reply.output

    def notes(self) -> Iterator[str]:
        """Yield a sentence for each kind of information that the search has lacked."""
        if self._lacks_log:
            yield "Without --no-logs, this answer may be more precise."
        yield from self.notes_about(("logs", "events", "configmaps", *self._optional))

    def notes_about(self, words: Iterable[str]) -> Iterator[str]:
        """Yield a sentence for each of these kinds that kubectl has failed to get."""
        for word in words:
            if word not in ("logs", "events", "configmaps", *self._optional):
                continue
            replies = [reply for request, reply in self._replies.items() if word in request[:2]]
            if any(reply.is_forbidden for reply in replies):
                at_home = self._replies.get(_get(word, self.home), _LATER)
                where = "" if at_home.error else " in other namespaces"
                yield f"You may not read {word}{where}, so this answer may be incomplete."
            # The kubelet rejects a request for the log of a container that is just being replaced.
            elif any(reply.error and "BadRequest" not in reply.error for reply in replies):
                yield f"kubectl could not get all {word}, so this answer may be incomplete."


def only(wanted: type[SomeObject], objects: Iterable[object]) -> list[SomeObject]:
    """Return the objects of a class."""
    return [resource for resource in objects if isinstance(resource, wanted)]


def _get_all(kind: str) -> Request:
    return _get(kind, "", "--all-namespaces")


def _get(kinds: str, namespace: str, *options: str) -> Request:
    where = (f"--namespace={namespace}",) if namespace else ()
    return "get", kinds, *where, *options, "--output=json"
