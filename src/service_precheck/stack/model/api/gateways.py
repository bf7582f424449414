"""HTTPRoutes and GRPCRoutes, as in the reference of the Gateway API."""

from .conversion import Fields
from .meta import Condition, Reference

GATEWAY_GROUP = "gateway.networking.k8s.io"


class RouteRef(Fields, frozen=True):
    """A field of a route that names another object."""

    group: str = ""
    kind: str = "Service"
    namespace: str = ""
    name: str = ""
    port: int = 0

    def seen_from(self, default_namespace: str) -> Reference:
        """Return the complete name, for a route in this namespace."""
        namespace = self.namespace or default_namespace
        return Reference(self.group, self.kind.lower(), namespace, self.name)


class ParentRef(RouteRef, frozen=True):
    """The object that should serve a route. In a service mesh, it is a Service."""

    group: str = GATEWAY_GROUP
    kind: str = "Gateway"
    section_name: str = ""


class BackendRef(RouteRef, frozen=True):
    """An object that gets a share of a rule's requests."""

    weight: int = 1


class PathMatch(Fields, frozen=True):
    """A path, or its start."""

    value: str = "/"


class RouteMatch(Fields, frozen=True):
    """Some of the requests that a rule applies to."""

    path: PathMatch = PathMatch()


class RouteRule(Fields, frozen=True):
    """A rule of a route. A redirect has no backends."""

    matches: tuple[RouteMatch, ...] = ()
    backend_refs: tuple[BackendRef, ...] = ()


class RouteSpec(Fields, frozen=True):
    """The spec of a route."""

    parent_refs: tuple[ParentRef, ...] = ()
    hostnames: tuple[str, ...] = ()
    rules: tuple[RouteRule, ...] = ()


class ParentStatus(Fields, frozen=True):
    """What the controller of one parent reports about a route."""

    parent_ref: ParentRef = ParentRef()
    conditions: tuple[Condition, ...] = ()
