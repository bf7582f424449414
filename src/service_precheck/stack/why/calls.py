"""Follow an application's own addresses to Services that are broken. These are not waits."""

from collections.abc import Iterator
from dataclasses import replace

from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.edges import address_edges
from service_precheck.stack.model.objects import Workload
from service_precheck.stack.model.servers import server_of

from . import programs, services
from .answer import Step, Subject
from .cluster import Cluster


def steps(cluster: Cluster, subject: Subject, *, is_asked: bool) -> list[Step]:
    """Return what is in the way of the Services that a workload calls.

    The address of a Service that is missing or switched off may be unused. It counts only if the
    question names the workload, or if its log complains.
    """
    workload, found, needs_log = subject.workload, list[Step](), is_asked
    telemetry = set()
    for edge in address_edges(workload, cluster.with_config_maps(workload)):
        if server_of(edge, cluster.stack).category is Category.TELEMETRY:
            telemetry.add(edge.address)
            continue
        place = cluster.place(workload.aliases.get(edge.address, edge.address), workload.namespace)
        if not place or not cluster.requests.can_read(place.namespace):
            continue
        service = cluster.service(place)
        if service and not service.is_external and service.selects(workload):
            continue
        if not service and not (is_asked and edge.is_sure):
            needs_log = True
            continue
        target = f"{edge.address}:{edge.port}" if edge.port else edge.address
        words = f"cannot reach {target} ({edge.evidence})"
        for blocker in services.blockers(cluster, place, edge.port or services.ANY_PORT, workload):
            is_off = isinstance(blocker, Subject) and blocker.workload.is_off
            needs_log = True
            if edge.is_sure and (is_asked or not is_off):
                found.append(Step(subject, words, blocker, target=target, waits=False))
    if found or not needs_log:
        return found
    logged = _in_log(cluster, subject)
    return [step for step in logged if step.target.partition(":")[0] not in telemetry]


def unread_hosts(cluster: Cluster, workload: Workload) -> Iterator[str]:
    """Yield the hosts that a workload calls in namespaces that the user may not read."""
    for edge in address_edges(workload, cluster.with_config_maps(workload)):
        place = cluster.place(edge.address, workload.namespace)
        if place and cluster.requests.is_forbidden(place.namespace):
            yield edge.address


def _in_log(cluster: Cluster, subject: Subject) -> list[Step]:
    """Return the steps from a ready pod's log, which also shows addresses from Secrets."""
    pods = [pod for pod in cluster.current_pods(subject.workload) if pod.is_ready(cluster.now)]
    found = []
    for container in pods[0].main if pods else ():
        found += programs.in_log(cluster, container, cluster.requests.log(container, spare="calls"))
    return [
        replace(step, subject=subject, text=f"cannot reach {step.target}", waits=False)
        for step in found
    ]
