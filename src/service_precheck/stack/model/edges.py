"""Who needs whom in a stack, and how we know."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from .addresses import addresses
from .evidence import Evidence, Origin
from .names import LOCAL, named_by, service_at
from .objects import Object, Release, Service, Stack, Workload
from .waits import waits, wanted_targets


@dataclass(frozen=True)
class Edge:
    """One dependency of a workload or a release, with one piece of evidence.

    address: the host as written, or the name of an object, such as `job/migrate`.
    server: the Service, workload or release at this address. It is None if the stack lacks it.
    scheme: that of the target or the URL, or "".
    waits: True if the client does not come up without the server. A mere address never waits.
    is_sure: False if the client may not use the server.
    """

    client: Workload | Release
    address: str
    server: Object | None
    evidence: Evidence
    port: int | None = None
    scheme: str = ""
    waits: bool = False
    is_sure: bool = True

    @property
    def service(self) -> Service | None:
        """The server, if it is a Service."""
        return self.server if isinstance(self.server, Service) else None


def edges(client: Workload | Release, stack: Stack) -> Iterator[Edge]:
    """Yield the dependencies of a workload or a release, the waits first."""
    if isinstance(client, Release):
        for needed in client.depends_on:
            server = stack.release(needed)
            evidence = Evidence(Origin.FLUX, name="dependsOn")
            yield Edge(client, f"{needed.kind}/{needed.name}", server, evidence, waits=True)
    else:
        yield from wait_edges(client, stack)
        yield from address_edges(client, stack)


def wait_edges(workload: Workload, stack: Stack) -> Iterator[Edge]:
    """Yield the targets of a workload's gates, wait loops and probes, also the optional ones."""
    for wait in waits(workload, stack):
        for target, is_required in wanted_targets(wait.node):
            is_object = target.scheme.name == "kube"
            if is_object or (target.host and target.host not in LOCAL):
                yield Edge(
                    workload,
                    target.address().removeprefix("kube://") if is_object else target.host,
                    named_by(target, workload, stack),
                    wait.evidence,
                    target.port,
                    target.scheme.name if wait.is_gate else "",
                    waits=wait.is_sure and is_required,
                    is_sure=wait.is_sure,
                )


def address_edges(workload: Workload, stack: Stack) -> Iterator[Edge]:
    """Yield the servers that a workload's own settings name, each once for each setting."""
    named = (
        (found.host, evidence, found.port or None, found.scheme, found.is_sure)
        for found, evidence in addresses(workload, stack)
    )
    for host, evidence, port, scheme, is_sure in dict.fromkeys(named):
        server = service_at(host, workload.namespace, stack)
        yield Edge(workload, host, server, evidence, port, scheme, is_sure=is_sure)
