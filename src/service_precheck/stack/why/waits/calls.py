"""Follow an application's own addresses to Services that are broken. These are not waits."""

from collections.abc import Iterator
from dataclasses import replace

from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.needs.edges import address_edges
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.faults import NoService
from service_precheck.stack.why.answer.steps import Step, Subject
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.containers import main_containers
from service_precheck.stack.why.reading.destinations import Unreadable, leads_to
from service_precheck.stack.why.traffic import services

from . import programs


def steps(cluster: Cluster, workload: Workload, *, is_asked: bool) -> list[Step]:
    """Return what is in the way of the Services that a workload calls.

    The address of a Service that is missing or switched off may be unused. It counts only if the
    question names the workload, or if its log complains.
    """
    subject, found, needs_log = Subject(workload), list[Step](), is_asked
    telemetry = set()
    for edge in address_edges(workload, cluster.with_config_maps(workload)):
        if server_of(edge, cluster.stack).category is Category.TELEMETRY:
            telemetry.add(edge.address)
            continue
        destination = cluster.route(workload, edge.address)
        if leads_to(destination, workload):
            continue
        if isinstance(destination, NoService) and not (is_asked and edge.is_sure):
            needs_log = True
            continue
        target = f"{edge.address}:{edge.port}" if edge.port else edge.address
        words = f"cannot reach {target} ({edge.evidence})"
        for blocker in services.blockers(cluster, workload, edge.address, edge.port):
            is_off = isinstance(blocker, Subject) and blocker.is_inactive
            needs_log = True
            if edge.is_sure and (is_asked or not is_off):
                found.append(Step(subject, words, blocker, target=target, waits=False))
    if found or not needs_log:
        return found
    logged = _in_log(cluster, workload)
    return [step for step in logged if step.target.partition(":")[0] not in telemetry]


def unread_hosts(cluster: Cluster, workload: Workload) -> Iterator[str]:
    """Yield the hosts that a workload calls in namespaces that the user may not read."""
    for edge in address_edges(workload, cluster.with_config_maps(workload)):
        found = cluster.route(workload, edge.address)
        if isinstance(found, Unreadable) and cluster.requests.is_forbidden(found.place.namespace):
            yield edge.address


def _in_log(cluster: Cluster, workload: Workload) -> list[Step]:
    """Return the steps from a ready pod's log, which also shows addresses from Secrets."""
    pods = [pod for pod in cluster.current_pods(workload) if cluster.is_ready(pod)]
    found = []
    for container in main_containers(pods[0]) if pods else ():
        found += programs.in_log(cluster, container, cluster.requests.log(container, spare="calls"))
    return [
        replace(step, subject=Subject(workload), text=f"cannot reach {step.target}", waits=False)
        for step in found
    ]
