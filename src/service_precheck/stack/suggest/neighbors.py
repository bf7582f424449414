"""Sort the addresses in a container's settings into those of one server and those of others.

Only its name links `REDIS_PASSWORD` or `REDIS_TLS` to a server, and several addresses may fit.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

from service_precheck.kubernetes.objects import Json, text
from service_precheck.stack.model.edges import Edge, address_edges
from service_precheck.stack.model.objects import Stack, Workload, once_per_stack
from service_precheck.stack.model.servers import Server, server_of
from service_precheck.stack.model.settings import Meaning, key_named

from .variables import settings_of


@dataclass(frozen=True)
class Neighbors:
    """The names of the variables, options and files with an address.

    same: those that lead to the server in question, each with the scheme of its URL, or "".
    others: the rest, each with its server's scheme. This is "" if the address is hidden or local.
    """

    same: dict[str, str]
    others: dict[str, str]

    def share(self, stem: str) -> bool:
        """Return True if an address with this stem may lead to another server."""
        return any(stem_of(name) == stem for name in self.others)


def neighbors_of(
    edge: Edge, server: Server, container: Json, workload: Workload, stack: Stack
) -> Neighbors:
    """Return the addresses in the container of an edge."""
    others = {
        name: ""
        for name, value in settings_of(container, workload, stack).items()
        if value != "" and key_named(name.removesuffix("_FILE")).meaning is Meaning.HOST
    }
    place = edge.server or edge.address, server.port
    same: dict[str, str] = {}
    for other, its_server in _servers(workload, stack):
        if other.evidence.container != text(container, "name"):
            continue
        others[other.evidence.name] = its_server.scheme
        if (other.server or other.address, its_server.port) == place:
            same[other.evidence.name] = other.scheme or same.get(other.evidence.name, "")
    return Neighbors(same, {n: s for n, s in others.items() if n not in same})


def stem_of(address: str) -> str:
    """Return the start that an address shares with its settings: `shopdb` for `SHOP_DB_HOST`."""
    key = key_named(address.removesuffix("_FILE"))
    if key.meaning is Meaning.HOST:
        return letters(key.stem)
    return re.sub("conn(?:ection)?(?:string)?$", "", letters(address))


def letters(name: str) -> str:
    """Return the letters and digits of a name in lower case, which all its spellings share."""
    return re.sub("[^a-z0-9]", "", name.lower())


@once_per_stack
def _servers(workload: Workload, stack: Stack) -> list[tuple[Edge, Server]]:
    return [(edge, server_of(edge, stack)) for edge in address_edges(workload, stack)]
