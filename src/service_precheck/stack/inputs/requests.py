"""The requests that the commands make of an API server, and its replies."""

import json
from collections import deque
from dataclasses import KW_ONLY, dataclass, field
from functools import cached_property
from http import HTTPStatus
from typing import Protocol

from service_precheck.core.errors import UsageError, invalid
from service_precheck.kubernetes.masking import without_values
from service_precheck.kubernetes.objects import Json, part, parts, text
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.parsing import parse_object


@dataclass(frozen=True)
class Listing:
    """A request for the objects of some kinds, as `kubectl get` spells them, with commas.

    Without a namespace, it is for all of them. `labels` and `fields` are selectors.
    """

    kinds: str
    namespace: str = ""
    _: KW_ONLY
    labels: str = ""
    fields: str = ""


@dataclass(frozen=True)
class Log:
    """A request for the end of a container's log, or for its lines `since` a time."""

    namespace: str
    pod: str
    container: str
    previous: bool = False
    since: float = 0


@dataclass(frozen=True)
class CustomKinds:
    """A request for the names of the custom kinds with namespaces, one on each line."""


Request = Listing | Log | CustomKinds


@dataclass(frozen=True)
class Reply:
    """The text of a log, or a list in `pages` or `parsed`.

    `error` is "" unless the request has failed. If only some of several kinds are forbidden, there
    are both pages and an error.
    """

    output: str = ""
    error: str = ""
    status: int = 0
    pages: deque[str] = field(default_factory=deque, repr=False)
    parsed: tuple[Object, ...] = field(default=(), repr=False)

    @property
    def is_forbidden(self) -> bool:
        """True if the user lacks a permission."""
        return self.status == HTTPStatus.FORBIDDEN

    @property
    def lacks_kind(self) -> bool:
        """True if the cluster does not have the requested kind."""
        return self.status == HTTPStatus.NOT_FOUND

    @property
    def log(self) -> str:
        """The text of a log, or "". The kubelet sends a message in place of a removed one."""
        return "" if self.output.startswith("unable to retrieve container logs") else self.output

    @cached_property
    def objects(self) -> list[Object]:
        """The objects in the pages. They need several times the memory, so they replace these."""
        found = list(self.parsed)
        while self.pages:
            page = json.loads(self.pages.popleft())
            # In the list of a built-in kind, only the page has these fields.
            version, kind = text(page, "apiVersion"), text(page, "kind").removesuffix("List")
            for item in parts(page, "items"):
                found.append(live_object({"apiVersion": version, "kind": kind} | item))
        return found

    def failure(self, kinds: str) -> UsageError:
        """Return the error for a command that cannot continue without these kinds."""
        problem = f"cannot list {kinds}: {without_values(self.error)}"
        match self.status:
            case HTTPStatus.FORBIDDEN:
                return invalid(problem, "check that you have the role view")
            case HTTPStatus.GONE:
                return invalid(f"the list of {kinds} expired before its last page", "try again")
            case _:
                return invalid(problem, f"check that kubectl get {kinds} works")


class Source(Protocol):
    """A cluster that answers requests. See `Api`."""

    options: tuple[str, ...]
    namespace: str

    def now(self) -> float:
        """Return the cluster's time in seconds since 1970."""

    def send(self, request: Request) -> Reply:
        """Return the reply to a request."""


class EmptyCluster:
    """A cluster without any objects, for a search that needs none."""

    def __init__(self, source: Source) -> None:
        self.options, self.namespace = source.options, source.namespace
        self.now = source.now

    def send(self, _request: Request) -> Reply:
        """Return an empty reply."""
        return Reply()


def live_object(manifest: Json) -> Object:
    """Return an object from the API server, without the long lists of its managed fields."""
    for entry in parts(part(manifest, "metadata"), "managedFields"):
        entry.pop("fieldsV1", None)
    return parse_object(Document(manifest))
