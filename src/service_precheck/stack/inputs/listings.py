"""List the objects of a cluster through kubectl, in pages where possible.

`kubectl get --output=json` collects a whole list before it prints anything. For that, it needs over
twenty times the list's size in memory, and most of its CPU time. With `--raw`, it only passes on
one response of the API server. So we request one page after the other, each with its own timeout.
See "Retrieving large results sets in chunks" in "Kubernetes API Concepts".

With `--raw`, we must know the list's path. In these cases, we leave the whole list to kubectl:

- The request is for a custom kind or for several kinds, or it has a selector.
- The server's URL has a path, as with Rancher. kubectl 1.32 drops that path from a raw request,
  which may then reach another cluster on the same host.
- We run in a pod, and neither the user nor the context names a namespace.
"""

import json
import os
import re
from collections import deque
from dataclasses import dataclass
from functools import cached_property
from urllib.parse import urlencode

import msgspec

from service_precheck.kubernetes.kinds import built_in, is_always_served, is_namespace
from service_precheck.kubernetes.objects import part, parts, text
from service_precheck.stack.model.api.conversion import Fields
from service_precheck.stack.model.api.documents import Document
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.parsing import parse_object

from .kubectl import Kubectl, Reply

# The same as kubectl's own.
PAGE_SIZE = 500
ALL_NAMESPACES = "--all-namespaces"
_URL_WITHOUT_PATH = re.compile(r"https?://[^/]+/?")


@dataclass(frozen=True)
class Listing:
    """A request for the objects of some kinds, which commas separate.

    Without a namespace, it is for that of kubectl's context. `options` are those of `kubectl get`.
    """

    kinds: str
    namespace: str = ""
    options: tuple[str, ...] = ()


class Lister:
    """Lists objects. Threads may share it. Raises UsageError if kubectl cannot start."""

    def __init__(self, kubectl: Kubectl) -> None:
        self._kubectl = kubectl
        is_in_pod = "KUBERNETES_SERVICE_HOST" in os.environ
        # This only reads the kubeconfig. It fails in a pod that has none.
        reply = kubectl.run(("config", "view", "--minify", "--output=json"))
        if context := _context_in(reply.output):
            server, namespace = context
            self._can_page = bool(_URL_WITHOUT_PATH.fullmatch(server))
        else:
            namespace = ""
            self._can_page = is_in_pod
        self._default_namespace = namespace or ("" if is_in_pod else "default")

    def get(self, listing: Listing) -> Reply:
        """Return a reply with the objects. If a page fails, return only its error."""
        if path := self._path(listing):
            return self._read_pages(path)
        namespace = [f"--namespace={listing.namespace}"] if listing.namespace else []
        words = ("get", listing.kinds, *namespace, *listing.options, "--output=json")
        return self._kubectl.run(words)

    def _path(self, listing: Listing) -> str | None:
        """Return the list's path, or None if we must leave the list to kubectl."""
        kind = built_in(listing.kinds)
        if not self._can_page or kind is None or not is_always_served(kind):
            return None
        if listing.options == (ALL_NAMESPACES,):
            return kind.path("")
        namespace = listing.namespace or self._default_namespace
        if listing.options or not is_namespace(namespace):
            return None
        return kind.path(namespace)

    def _read_pages(self, path: str) -> Reply:
        pages = deque[str]()
        query: dict[str, int | str] = {"limit": PAGE_SIZE}
        while True:
            reply = self._kubectl.run(("get", f"--raw={path}?{urlencode(query)}"))
            if reply.error:
                return reply
            try:
                header = msgspec.json.decode(reply.output, type=_PageHeader)
            except msgspec.DecodeError:
                return Reply(error="its output is not a list of objects")
            pages.append(reply.output)
            if not header.metadata.token:
                return _PagedReply(pages=pages)
            query["continue"] = header.metadata.token


class _ListMeta(Fields, frozen=True):
    token: str = msgspec.field(name="continue", default="")


class _PageHeader(Fields, frozen=True):
    """A page without its items. The last page has no token."""

    metadata: _ListMeta


@dataclass(frozen=True, kw_only=True)
class _PagedReply(Reply):
    """A list in pages.

    Objects need several times the memory of their text. So they replace the pages only when
    somebody needs them. By then, the other runs of kubectl have ended.
    """

    pages: deque[str]

    @cached_property
    def objects(self) -> list[Object]:
        """The objects as `kubectl get` prints them: with their kind, and without managed fields."""
        found = []
        while self.pages:
            page = json.loads(self.pages.popleft())
            kind = text(page, "kind").removesuffix("List")
            for item in parts(page, "items"):
                item.update(apiVersion=text(page, "apiVersion"), kind=kind)
                part(item, "metadata").pop("managedFields", None)
                found.append(parse_object(Document(item)))
        return found


def _context_in(kubeconfig: str) -> tuple[str, str] | None:
    """Return the server and the namespace of a kubeconfig with exactly one context, or None."""
    try:
        config = json.loads(kubeconfig)
        (cluster,), (context,) = parts(config, "clusters"), parts(config, "contexts")
    except ValueError:
        return None
    return text(cluster, "cluster", "server"), text(context, "context", "namespace")
