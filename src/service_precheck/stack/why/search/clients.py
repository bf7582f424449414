"""Find out why others cannot use workloads that are up."""

from service_precheck.stack.model.api.meta import Reference
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.why.answer.answer import Explanation
from service_precheck.stack.why.answer.steps import is_job
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.traffic import inbound, routers

from .question import Topic
from .walk import Walk, find_causes


def problems_of_clients(cluster: Cluster, topic: Topic) -> list[Explanation]:
    """Return what keeps others from using workloads, or a Service with ready pods."""
    if isinstance(topic, Service):
        servers = cluster.behind(topic)
        services = [topic]
    elif isinstance(topic, list):
        servers = [owner for owner in map(cluster.stack.owner, topic) if not is_job(owner)]
        services = services_for(cluster, servers)
    else:
        return []
    servers = list(filter(cluster.is_up, servers))
    if not servers:
        return []
    one_works = any(inbound.seems_to_work(cluster, service) for service in services)
    names = {server.name for server in servers}
    found = []
    for explanation in find_causes(cluster, Walk.from_namespace):
        if one_works and _affects_only_services(explanation):
            # Nobody waits for this Service. It may be a minor one, unless it has their name.
            is_relevant = explanation.resources[0].name in names
        else:
            is_relevant = _involves(explanation, servers, services)
        if is_relevant:
            found.append(explanation)
    return found


def _affects_only_services(explanation: Explanation) -> bool:
    return all(isinstance(resource, Service) for resource in explanation.resources)


def _involves(explanation: Explanation, servers: list[Workload], services: list[Service]) -> bool:
    theirs = {resource.reference for resource in (*servers, *services)}
    for server in servers:
        # Others may wait for a Service with the name of a workload, which nobody has created.
        theirs.add(Reference("", "service", server.namespace, server.name))
    involved = set(explanation.cause.objects)
    for step in explanation.steps:
        involved.add(step.subject.reference)
        involved.update(routers.services_behind(step))
    return not theirs.isdisjoint(involved)


def services_for(cluster: Cluster, workloads: list[Workload]) -> list[Service]:
    """Return the Services that lead to the workloads, or lead to nobody and are meant for them."""
    found = []
    for service in cluster.home_services:
        servers = cluster.behind(service)
        if servers:
            is_theirs = not set(servers).isdisjoint(workloads)
        else:
            is_theirs = cluster.meant_by(service) in workloads
        if is_theirs:
            found.append(service)
    return found
