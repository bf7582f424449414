"""Adapt the targets of `auto` to the monitor, whose application is already running."""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence

from service_precheck.net.addresses import host_port, is_address
from service_precheck.targets.common_options import NAME, URGENCY
from service_precheck.targets.groups import Node, leaves, map_leaves
from service_precheck.targets.requirements import ABOUT_WRITES
from service_precheck.targets.target import Target


def monitored(nodes: Sequence[Node], taken: Collection[str], *, is_urgent: bool) -> list[Node]:
    """Return the nodes with short names that are not `taken`, and without the question of writes.

    With `is_urgent`, an outage has the severity of a written target's, apart from Memcached's.
    """
    candidates = [list(dict.fromkeys(_names(next(leaves(node))))) for node in nodes]
    uses = Counter([*taken, *(name for names in candidates for name in names)])
    adapted = []
    for node, names in zip(nodes, candidates, strict=True):
        given = NAME.given(next((name for name in names if uses[name] == 1), node.name))
        if is_urgent and next(leaves(node)).scheme.name != "memcached":
            given += URGENCY.given("required")
        adapted.append(map_leaves(node, _without_writes).replace(given=node.given + given))
    return adapted


def _names(target: Target) -> Iterator[str]:
    """Yield names without credentials, from the shortest to the most exact."""
    label = target.host if is_address(target.host) else target.host.partition(".")[0]
    yield label
    yield target.host
    if target.port:
        yield host_port(label, target.port)
    if target.path.strip("/"):
        yield label + target.path
    yield target.found_in[0]


def _without_writes(target: Target) -> Target:
    """Return a target that accepts a read-only server, which a running application still reads."""
    return target.replace(must=target.must - ABOUT_WRITES)
