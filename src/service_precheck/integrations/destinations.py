"""Finds the dependencies that a call goes to, by its address. This never looks up a name."""

import os.path
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from service_precheck.core.text import percent_decoded
from service_precheck.net.addresses import host_port, one_spelling
from service_precheck.targets.groups import GroupKind, Node
from service_precheck.targets.options.readiness import SENTINEL
from service_precheck.targets.options.security import UNIX_SOCKET
from service_precheck.targets.target import Target


@dataclass(frozen=True)
class Destination:
    """An address from `address_of`, with a database or the path of a URL if it is known."""

    address: str
    database: str = ""
    path: str = ""

    def __str__(self) -> str:
        # The path may contain a secret.
        return f"{self.address}/{self.database}" if self.database else self.address


@dataclass(frozen=True)
class Route:
    """A destination of the dependency `name`. It `suffices` unless a group also needs others."""

    name: str
    destination: Destination
    suffices: bool


class Routes:
    """The destinations of all dependencies."""

    def __init__(self, dependencies: Iterable[Node]) -> None:
        self._by_address: dict[str, list[Route]] = {}
        for node in dependencies:
            for route in _routes(node.name, node, suffices=True):
                self._by_address.setdefault(route.destination.address, []).append(route)

    def match(self, call: Destination) -> list[Route]:
        """Return the routes that fit a call best, at most one for each dependency."""
        host = call.address.rpartition(":")[0]
        routes = self._by_address.get(call.address) or self._by_address.get(host, [])
        if call.database:
            exact = [route for route in routes if route.destination.database == call.database]
            routes = exact or [route for route in routes if not route.destination.database]
        if call.path and len({route.name for route in routes}) > 1:
            routes = _closest(routes, call.path)
        return list({route.name: route for route in routes}.values())


def address_of(host: str, port: int | None, protocol: str) -> str:
    """Return one spelling for `host:port`, for a host without a port, or for a Unix socket."""
    if host.startswith("/"):
        # libpq names the directory of the socket.
        is_directory = protocol.startswith("postgres") and ".s.PGSQL." not in host
        return os.path.normpath(f"{host}/.s.PGSQL.{port}" if is_directory else host)
    host = one_spelling(host.removesuffix("."))
    if host in ("127.0.0.1", "::1"):
        host = "localhost"
    elif host.endswith(".svc.cluster.local"):
        # The meaning of an even shorter name depends on the pod's namespace and on DNS.
        host = host.removesuffix(".cluster.local")
    return host_port(host, port) if port else host


def _routes(name: str, node: Node, *, suffices: bool) -> Iterator[Route]:
    if isinstance(node, Target):
        yield from (Route(name, destination, suffices) for destination in _destinations(node))
    elif node.kind != GroupKind.NOT:
        for member in node.members:
            yield from _routes(name, member, suffices=suffices and node.need == 1)


def _destinations(target: Target) -> Iterator[Destination]:
    scheme = target.scheme
    if target.has(SENTINEL):
        # The dependency is the primary, whose address only the sentinel knows.
        return
    named = target[UNIX_SOCKET] if target.has(UNIX_SOCKET) else ""
    socket = target.path if scheme.name == "unix" else named
    for host, port in target.hosts or [(target.host, target.port)]:
        if not (address := address_of(socket or host, port, scheme.name)):
            continue
        if scheme.databases:
            yield Destination(address, database=percent_decoded(target.path.removeprefix("/")))
        else:
            yield Destination(address, path=target.path.rstrip("/"))


def _closest(routes: list[Route], path: str) -> list[Route]:
    """Return the routes whose paths begin most like this one, as for services behind a gateway."""

    def likeness(route: Route) -> int:
        return os.path.commonpath([f"/{route.destination.path}", path]).rstrip("/").count("/")

    best = max(map(likeness, routes))
    closest = [route for route in routes if likeness(route) == best]
    if len({route.destination.path for route in closest}) == 1:
        return closest
    # Without a clear winner, only a target such as /health describes the whole server.
    return [route for route in routes if route.destination.path.count("/") <= 1]
