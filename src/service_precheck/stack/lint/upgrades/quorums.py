"""Warn about a wait for every member of a cluster that works as long as a majority does."""

from collections import defaultdict
from collections.abc import Iterator

from service_precheck.catalogue.rows import MIN_QUORUM_SIZE
from service_precheck.catalogue.services import SERVICES
from service_precheck.discovery.settings.words import products_in
from service_precheck.stack.lint.findings import Rule
from service_precheck.stack.model.names.hosts import MEMBER, service_at
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import services_of
from service_precheck.targets.common_options import OUTERMOST
from service_precheck.targets.groups import as_member
from service_precheck.targets.options.kube import ALL
from service_precheck.targets.options.readiness import BROKERS, MIN, MIN_MEMBERS, VOTERS
from service_precheck.targets.target import Target

from .requirements import RequiredTarget
from .unsafe import UnsafeWait

# The option with which each scheme counts members.
_COUNTS = {
    "dns": MIN,
    "kafka": BROKERS,
    "kube": MIN,
    "mongodb": MIN_MEMBERS,
    "zookeeper": VOTERS,
}


def majority(size: int) -> int:
    """Return how many members are more than half."""
    return size // 2 + 1


def is_quorum(server: Workload, stack: Stack) -> bool:
    """Return True for a StatefulSet of a known service that can lose a member."""
    if not server.traits.numbers_pods or server.replicas < MIN_QUORUM_SIZE:
        return False
    ports: list[int | None] = []
    for service in services_of(server, stack):
        ports += service.ports
    return _suggests_quorum([server.name, server.image_name], ports)


def _suggests_quorum(names: list[str], ports: list[int | None]) -> bool:
    named = products_in(" ".join(names))
    at_ports = [known for known in SERVICES if set(known.ports).intersection(ports)]
    return any(known.has_quorum for known in named + at_ports)


def wait_for_members(
    required: RequiredTarget, name: str, size: int, safe: Target | str
) -> UnsafeWait:
    """Return the wait for all `size` members of the cluster `name`."""
    return UnsafeWait(
        required,
        Rule.QUORUM,
        awaited=f"all {size} members of {name}",
        risk="so it cannot start while one is down",
        condition="if a majority is enough",
        safe=safe,
    )


def check_count(required: RequiredTarget, stack: Stack) -> Iterator[UnsafeWait]:
    """Yield the wait if an option such as `#voters=` counts every member."""
    target = required.target
    option = _COUNTS.get(target.scheme.name)
    if option is None or target.is_set(ALL):
        return
    server = required.server(stack)
    if server is None or server == required.client:
        return
    if target[option] == server.replicas and is_quorum(server, stack):
        safe = target.with_option(option, majority(server.replicas))
        yield wait_for_members(required, server.name, server.replicas, safe)


def check_members(all_required: list[RequiredTarget], stack: Stack) -> Iterator[UnsafeWait]:
    """Yield a wait for each cluster whose members all have their own target."""
    clusters = defaultdict[tuple[str, object], dict[str, RequiredTarget]](dict)
    for required in all_required:
        target = required.target
        member = MEMBER.fullmatch(required.spec.name if required.spec else target.host)
        # One of several hosts in a target is enough.
        if member and not target.more:
            way = member["domain"], target.scheme.name, target.port
            clusters[member["set"], way][member["ordinal"]] = required
    for (name, _), by_ordinal in clusters.items():
        members = list(by_ordinal.values())
        if _are_whole_quorum(name, members, stack):
            safe = f"quorum({', '.join(map(_in_group, members))})"
            yield wait_for_members(members[0], name, len(members), safe)


def _are_whole_quorum(name: str, members: list[RequiredTarget], stack: Stack) -> bool:
    if len(members) < MIN_QUORUM_SIZE:
        return False
    first = members[0]
    # The members themselves may need each other to form the cluster.
    if name == first.client.name:
        return False
    if _always_resolves(first, stack):
        return False
    server = first.server(stack)
    if server is None:
        # An operator or another chart may create the cluster.
        return _suggests_quorum([name, first.target.scheme.name], [first.target.port])
    return len(members) == server.replicas and is_quorum(server, stack)


def _always_resolves(required: RequiredTarget, stack: Stack) -> bool:
    """Return True for the look-up of a cluster IP, which succeeds even if its member is down."""
    if required.target.scheme.name != "dns" or required.wait.connects:
        return False
    service = service_at(required.target.host, required.client.namespace, stack)
    return service is not None and service.has_cluster_ip


def _in_group(required: RequiredTarget) -> str:
    return as_member(str(required.target.without(*OUTERMOST)))
