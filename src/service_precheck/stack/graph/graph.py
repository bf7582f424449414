"""The content that all formats share."""

from __future__ import annotations

from collections import Counter

from service_precheck.core.text import escaped
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload

from .dependencies import clients_of, dependencies
from .waves import start_order


class Graph:
    """The dependencies and the start order of one stack."""

    def __init__(self, stack: Stack) -> None:
        self.name = stack.name
        self.dependencies = list(dependencies(stack))
        self.waves, self.blocked = start_order(stack, self.dependencies)
        self.clients = clients_of(stack)
        self._names = Counter(map(_short_name, self.clients))

    def label(self, resource: Object) -> str:
        """Return a short name for an object, or its full name if the short one is ambiguous."""
        name = _short_name(resource)
        return escaped(full_name(resource) if self._names[name] > 1 else name)


def _short_name(resource: Object) -> str:
    return resource.name if isinstance(resource, Workload) else str(resource)


def full_name(resource: Object) -> str:
    """Return a name that is unique in a stack, such as `shop/deployment/web`."""
    return f"{resource.namespace}/{resource}"
