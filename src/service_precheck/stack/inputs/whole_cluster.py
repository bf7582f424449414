"""Answer the requests about many namespaces from one list of each kind."""

from collections import defaultdict
from dataclasses import replace
from threading import Lock

from service_precheck.stack.model.objects.base import Object

from .requests import Listing, Reply, Request, Source


class WholeCluster:
    """A `Source` that stands still, and makes each request once. Threads may share it."""

    def __init__(self, source: Source) -> None:
        self.options = source.options
        self.namespace = ""
        self._source = source
        self._now = source.now()
        self._locks: dict[Request, Lock] = {}
        self._replies: dict[Request, Reply] = {}
        self._by_namespace: dict[Request, dict[str, list[Object]]] = {}

    def now(self) -> float:
        """Return the time of the start, so that all namespaces show the same ages."""
        return self._now

    def send(self, request: Request) -> Reply:
        """Return the reply to a request."""
        if not isinstance(request, Listing) or not request.namespace:
            return self._once(request)
        whole = replace(request, namespace="")
        reply = self._once(whole)
        if reply.is_forbidden:
            return self._once(request)
        objects = self._by_namespace[whole]
        # Some kinds have no namespace.
        own = (*objects.get(request.namespace, ()), *objects.get("", ()))
        return Reply(error=reply.error, status=reply.status, parsed=own)

    def _once(self, request: Request) -> Reply:
        with self._locks.setdefault(request, Lock()):
            if request not in self._replies:
                reply = self._replies[request] = self._source.send(request)
                objects = self._by_namespace[request] = defaultdict(list)
                for item in reply.objects:
                    objects[item.metadata.namespace].append(item)
            return self._replies[request]
