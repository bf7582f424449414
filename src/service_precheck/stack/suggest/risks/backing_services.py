"""Judge whether a backing service may wait for another one. They often share their settings."""

from __future__ import annotations

import re
from collections.abc import Iterator

from service_precheck.catalogue.lookup import service_named
from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.needs.edges import Edge
from service_precheck.stack.model.needs.evidence import Evidence, Origin
from service_precheck.stack.model.needs.servers import Server, server_of
from service_precheck.stack.model.objects.stack import Stack
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import services_of
from service_precheck.stack.suggest.reasons import Reason

_DATABASE_PROXY = re.compile("(?:sql|gce|db-auth)-?proxy|proxysql|bouncer|pgpool|pgcat")


def risks_between_services(
    backend: Workload, server: Server, client: Workload, stack: Stack
) -> Iterator[Reason]:
    """Yield the reasons not to wait that arise if the client is a backing service itself."""
    wanted = (server.category, server.scheme)
    provided = set(_provided_by(client, stack))
    has_same_image = not _images(backend).isdisjoint(_images(client))
    has_same_port = not _ports(backend).isdisjoint(_ports(client))
    has_same_role = has_same_port or wanted in provided
    if server.category.is_backing_service and has_same_image and has_same_role:
        yield Reason.PEER
    # Kafka needs ZooKeeper, and a pooler its database. Others only share their settings.
    others = provided - {wanted}
    if others and server.category is not Category.COORDINATION:
        yield Reason.SHARED_SETTINGS


def has_database_proxy(client: Workload) -> bool:
    """Return True if any container of a pod, even a native sidecar, is a proxy for a database."""
    return any(_DATABASE_PROXY.search(container.image_name) for container in client.containers)


def may_serve_itself(server: Server, client: Workload, stack: Stack) -> bool:
    """Return True if a container that starts after the gate may be the server, or its proxy."""
    images = [container.image_name for container in client.pod.containers]
    if len(images) == 1:
        return any(_provided_by(client, stack))
    if server.category is Category.DATABASE and any(map(_DATABASE_PROXY.search, images)):
        return True
    categories = [known.category for known in map(service_named, images) if known]
    categories += (category for category, _ in _provided_by(client, stack))
    return server.category in categories


def _provided_by(workload: Workload, stack: Stack) -> Iterator[tuple[Category, str]]:
    """Yield the category and the scheme of each backing service that a workload provides."""
    for service in services_of(workload, stack):
        to_itself = Edge(workload, service.name, service, Evidence(Origin.VARIABLE))
        server = server_of(to_itself, stack)
        if server.category.is_backing_service:
            yield server.category, server.scheme


def _images(workload: Workload) -> set[str]:
    return {container.image for container in workload.pod.containers}


def _ports(workload: Workload) -> set[int]:
    ports: set[int] = set()
    for container in workload.pod.containers:
        ports.update(port.container_port for port in container.ports)
    return ports
