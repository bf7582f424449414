"""Find out why traffic cannot enter a namespace or pass a Service, even if nobody waits for it."""

from itertools import chain

from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.operators.secret_producers import Certificate
from service_precheck.stack.model.objects.routers import Ingress
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.selectors import selects, selects_a_role
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.steps import Blocker, Blockers, Diagnosis, Step, Subject
from service_precheck.stack.why.fetching.cluster import Cluster
from service_precheck.stack.why.fetching.requests import UNLISTED_KINDS, only
from service_precheck.stack.why.producers.reports import quote_message

from . import routers, services
from .ports import dead_end_cause, stray_pods

# A cloud may need this many seconds to provide an address.
_PROVISIONING = 300


def faults(cluster: Cluster) -> list[Step]:
    """Return the errors in the namespace's routers and Services."""
    steps = []
    for router in cluster.routers:
        steps += routers.faults(cluster, router)
    for service in cluster.home_services:
        if may_be_empty(cluster, service):
            continue
        # A broken port may be unused. It counts only if no other port works.
        if all(_blockers_by_port(cluster, service)):
            steps += port_steps(cluster, service)
        else:
            steps += _likely_faults(cluster, service)
    for service in cluster.stack.services.values():
        if service.namespace == cluster.home:
            steps += address_steps(cluster, service)
    return [step for step in steps if _is_news(cluster, step.to)]


def _likely_faults(cluster: Cluster, service: Service) -> list[Step]:
    """Return the ports to which a Service forwards traffic, although its pods do not have them."""
    if cause := dead_end_cause(cluster, service):
        return [Step(Subject(service), "forwards to a port that its pods do not declare", cause)]
    return [
        Step(Subject(service), f"sends some connections to {stray.names}", stray.cause)
        for stray in stray_pods(cluster, service)
        if stray.is_harmful
    ]


def _is_news(cluster: Cluster, blocker: Blocker) -> bool:
    """Return False for a workload that is switched off, or that the search examines anyway."""
    if isinstance(blocker, Diagnosis) or isinstance(blocker.resource, Certificate):
        return True
    return blocker.resource.namespace != cluster.home and not blocker.is_inactive


def seems_to_work(cluster: Cluster, service: Service) -> bool:
    """Return True if a Service has neither a certain fault nor a likely one."""
    return not service_steps(cluster, service) and not _likely_faults(cluster, service)


def service_steps(cluster: Cluster, service: Service) -> list[Step]:
    """Return what is in the way of any port of a Service, or of its external address."""
    return port_steps(cluster, service) + address_steps(cluster, service)


def port_steps(cluster: Cluster, service: Service) -> list[Step]:
    """Return what is in the way of any port of a Service."""
    blockers = dict.fromkeys(chain.from_iterable(_blockers_by_port(cluster, service)))
    subject = Subject(service)
    return [Step(subject, "has no ready endpoints", blocker, choice="pods") for blocker in blockers]


def _blockers_by_port(cluster: Cluster, service: Service) -> list[Blockers]:
    host = Place(service.name, service.namespace).host
    if not service.ports:
        return [services.blockers(cluster, service, host)]
    return [services.blockers(cluster, service, host, port) for port in service.ports]


def may_be_empty(cluster: Cluster, service: Service) -> bool:
    """Return True if a Service has no pods, probably on purpose.

    For example, a lone primary has a Service for its replicas. Its operator then owns another
    Service that has pods, or it labels each pod with its present role.
    """
    if cluster.behind(service):
        return False
    if _has_served_sibling(cluster, service):
        return True
    if selects_a_role(service, cluster.stack):
        return True
    return any(selects(service, template) for template in _other_templates(cluster))


def _has_served_sibling(cluster: Cluster, service: Service) -> bool:
    """Return True if the owner of a Service has another one that has pods."""
    owners = set(service.owners)
    if not owners:
        return False
    siblings = (other for other in cluster.home_services if owners.intersection(other.owners))
    return any(map(cluster.behind, siblings))


def _other_templates(cluster: Cluster) -> list[Workload]:
    """Return the CronJobs, and the ReplicaSets whose controllers are not in the stack."""
    found = only(Workload, cluster.requests.get(UNLISTED_KINDS, cluster.home))
    return [workload for workload in found if not cluster.stack.get(workload.controller)]


def address_steps(cluster: Cluster, item: Service | Ingress) -> list[Step]:
    """Return one step if an object waits for its external address, and otherwise none."""
    if isinstance(item, Service):
        is_waiting, noun = item.lacks_external_address, "LoadBalancer"
        check = "then check that a load balancer controller runs, or use another type"
    else:
        is_waiting, noun = not item.has_address, "Ingress"
        check = "then check that its controller runs, and publishes an address"
    if not is_waiting or item.metadata.deletion_timestamp:
        return []
    sentence = f"the {noun} {cluster.called(item)} has no external address"
    warnings = tuple(quote_message(event.message) for event in cluster.events(item))
    kind = CauseKind.ADDRESS
    if warnings:
        advice = "then fix what its controller reports"
    elif cluster.now - item.created < _PROVISIONING:
        kind = CauseKind.STARTING
        sentence += " yet"
        advice = "a cloud may need a few minutes"
    else:
        advice = check
    command = cluster.command(item.namespace, f"describe {item.reference.kind} {item.name}")
    cause = Diagnosis(kind, sentence, (item.reference,), command, advice)
    return [Step(Subject(item), "gets no traffic from a load balancer", cause, warnings[:1])]
