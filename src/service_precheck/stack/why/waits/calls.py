"""Follow an application's own addresses to Services that are broken. These are not waits."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from service_precheck.catalogue.rows import Category
from service_precheck.stack.model.needs.edges import Edge, address_edges
from service_precheck.stack.model.needs.servers import server_of
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.faults import NoService
from service_precheck.stack.why.answer.steps import Blocker, Step, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.containers import LiveContainer, main_containers
from service_precheck.stack.why.fetching.destinations import Unreadable, leads_to
from service_precheck.stack.why.fetching.replies import READY_CLIENTS, SPARE_LOGS
from service_precheck.stack.why.traffic import services

from . import monitors, programs


def steps(cluster: Cluster, workload: Workload, *, is_asked: bool) -> list[Step]:
    """Return what is in the way of the Services that a workload calls.

    The address of a Service that is missing or switched off may be unused. It counts only if the
    question names the workload, or if its log complains. A monitor has tried its targets, so its
    log outranks the addresses.
    """
    if lost := _lost_by_monitors(cluster, workload, SPARE_LOGS if is_asked else 1):
        return lost
    found = []
    for edge in _edges(cluster, workload):
        if _is_telemetry(cluster, edge):
            continue
        destination = cluster.route(workload, edge.address)
        if leads_to(destination, workload):
            continue
        if isinstance(destination, NoService) and not (is_asked and edge.is_sure):
            continue
        for blocker in services.likely_blockers(cluster, workload, edge.address, edge.port):
            if edge.is_sure and (is_asked or not _is_switched_off(blocker)):
                found.append(_step(workload, edge, blocker))
    return found or _in_log(cluster, workload)


def _lost_by_monitors(cluster: Cluster, workload: Workload, limit: int) -> list[Step]:
    """Return the steps of the first pod whose monitor reports an outage, among `limit` pods.

    The oldest pods come first, because only they may have an outdated password.
    """
    ready = filter(cluster.is_ready, cluster.current_pods(workload))
    oldest = sorted(ready, key=lambda pod: pod.metadata.creation_timestamp)[:limit]
    reports = (monitors.while_ready(cluster, pod) for pod in oldest)
    lost = next(filter(None, reports), [])
    return [replace(step, subject=Subject(workload)) for step in lost]


def ready_logs(cluster: Cluster, workload: Workload) -> Iterator[tuple[LiveContainer, str]]:
    """Yield the main containers of one ready pod, each with the end of its log."""
    if pod := next(filter(cluster.is_ready, cluster.current_pods(workload)), None):
        for container in main_containers(pod):
            yield container, cluster.requests.log(container, spare=READY_CLIENTS)


def unread_hosts(cluster: Cluster, workload: Workload) -> Iterator[str]:
    """Yield the hosts that a workload calls in namespaces that the user may not read."""
    for edge in _edges(cluster, workload):
        found = cluster.route(workload, edge.address)
        if isinstance(found, Unreadable) and cluster.requests.is_forbidden(found.place.namespace):
            yield edge.address


def switched_off(cluster: Cluster, workload: Workload) -> Iterator[str]:
    """Yield a phrase for each address of a running workload whose server is switched off."""
    if not cluster.current_pods(workload):
        return
    for edge in _edges(cluster, workload):
        if edge.is_sure and not _is_telemetry(cluster, edge):
            blockers = services.likely_blockers(cluster, workload, edge.address, edge.port)
            for server in filter(_is_switched_off, blockers):
                yield f"{server} ({edge.evidence} of {workload.name})"


def _edges(cluster: Cluster, workload: Workload) -> Iterable[Edge]:
    return address_edges(workload, cluster.with_config_maps(workload))


def _is_telemetry(cluster: Cluster, edge: Edge) -> bool:
    return server_of(edge, cluster.stack).category is Category.TELEMETRY


def _is_switched_off(blocker: Blocker) -> bool:
    return isinstance(blocker, Subject) and blocker.is_inactive


def _step(workload: Workload, edge: Edge, blocker: Blocker) -> Step:
    target = edge.address
    if edge.port:
        target += f":{edge.port}"
    words = f"cannot reach {target} ({edge.evidence})"
    return Step(Subject(workload), words, blocker, target=target, waits=False)


def _in_log(cluster: Cluster, workload: Workload) -> list[Step]:
    """Return the steps from a ready pod's log, which also shows addresses from Secrets."""
    telemetry = {edge.address for edge in _edges(cluster, workload) if _is_telemetry(cluster, edge)}
    found = []
    for container, log in ready_logs(cluster, workload):
        for step in programs.in_log(cluster, container, log, "is ready"):
            if step.awaited and step.awaited.host not in telemetry:
                words = f"cannot reach {step.target}"
                found.append(replace(step, subject=Subject(workload), text=words, waits=False))
    return found
