"""Who needs whom in a stack, and how we know."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from service_precheck.stack.model.names.hosts import LOCAL, service_at
from service_precheck.stack.model.names.targets import named_by
from service_precheck.stack.model.objects.base import Object
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.releases import Release
from service_precheck.stack.model.objects.stack import Stack, once_per_stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.faults import (
    LacksSvc,
    NoPods,
    NoService,
    NoSuchPod,
    OtherServiceName,
)
from service_precheck.stack.model.routing.route import route
from service_precheck.targets.groups import skippable_leaves
from service_precheck.targets.target import Target

from .addresses import addresses
from .evidence import Evidence, Origin
from .skips import is_skipped
from .waits import ContainerWait, targets_of, waits, wanted_targets


@dataclass(frozen=True)
class Edge:
    """One dependency of a workload or a release, with one piece of evidence.

    address: the host as written, or the name of an object, such as `job/migrate`.
    server: the Service, workload or release at this address. It is None if the stack lacks it.
    scheme: that of the target or the URL, or "".
    waits: True if the client waits for the server before it comes up. A mere address never waits.
    is_sure: False if the client may not use the server.
    wait, target: the wait of a container and its target, unless the edge is a mere address.
    blocks: True if the wait is sure, and its group has no alternative to this target. Unlike with
        `waits`, an optional target counts, because it delays the start.
    is_limited: True if `#on-timeout=start` or the one-minute rule of `auto` ends the wait, so that
        it can only delay the start.
    """

    client: Workload | Release
    address: str
    server: Object | None
    evidence: Evidence
    port: int | None = None
    scheme: str = ""
    waits: bool = False
    is_sure: bool = True
    wait: ContainerWait | None = field(default=None, compare=False, repr=False)
    target: Target | None = field(default=None, compare=False, repr=False)
    blocks: bool = False
    is_limited: bool = False

    @property
    def names_object(self) -> bool:
        """True if the edge has a `kube:` target, so that its address is not a host."""
        return self.target is not None and self.target.scheme.name == "kube"

    @property
    def service(self) -> Service | None:
        """The server, if it is a Service."""
        return self.server if isinstance(self.server, Service) else None


def needs(client: Workload | Release, stack: Stack) -> Iterator[Edge]:
    """Yield the dependencies of a workload or a release, the waits first."""
    if isinstance(client, Release):
        for needed in client.depends_on:
            server = stack.release(needed)
            evidence = Evidence(Origin.FLUX, name="dependsOn")
            yield Edge(client, str(needed), server, evidence, waits=True)
    else:
        yield from wait_edges(client, stack)
        yield from address_edges(client, stack)


@once_per_stack
def wait_edges(workload: Workload, stack: Stack) -> list[Edge]:
    """Return the targets of a workload's gates, wait loops and probes, also the optional ones."""
    return list(_wait_edges(workload, stack))


def _wait_edges(workload: Workload, stack: Stack) -> Iterator[Edge]:
    for wait in waits(workload, stack):
        without_alternative = set(targets_of(wait.node))
        limited = set(skippable_leaves(wait.node))
        for target, is_required in wanted_targets(wait.node):
            if target.scheme.name == "kube":
                address = target.address().removeprefix("kube://")
            elif target.host in ("", *LOCAL):
                continue
            else:
                address = target.host
            yield Edge(
                workload,
                address,
                named_by(target, workload, stack),
                wait.evidence,
                target.port,
                target.scheme.name if wait.is_gate else "",
                waits=wait.is_sure and is_required,
                is_sure=wait.is_sure,
                wait=wait,
                target=target,
                blocks=wait.is_sure and target in without_alternative,
                is_limited=target in limited or _is_skipped(target, wait, workload, stack),
            )


def _is_skipped(target: Target, wait: ContainerWait, workload: Workload, stack: Stack) -> bool:
    """Return True if the gate may go on after a minute, should this server of `auto` be down."""
    if not wait.guessed_from:
        return False
    match route(workload, target.host, None, stack):
        case LacksSvc() | NoService() | NoSuchPod() | OtherServiceName():
            has_host = False
        case NoPods(service):
            has_host = not service.is_headless
        case _:
            has_host = True
    has_other_server = bool(wait.other_servers) or wait.may_hide_servers
    return is_skipped(target, has_host=has_host, has_other_server=has_other_server)


@once_per_stack
def address_edges(workload: Workload, stack: Stack) -> list[Edge]:
    """Return the servers that a workload's own settings name, each once for each setting."""
    named = dict.fromkeys(
        (found.host, evidence, found.port or None, found.scheme, found.is_sure)
        for found, evidence in addresses(workload, stack)
    )
    edges = []
    for host, evidence, port, scheme, is_sure in named:
        server = service_at(host, workload.namespace, stack)
        edges.append(Edge(workload, host, server, evidence, port, scheme, is_sure=is_sure))
    return edges
