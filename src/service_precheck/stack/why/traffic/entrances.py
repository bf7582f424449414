"""Find out why traffic cannot pass a Service or an Ingress.

For the fields, see `IngressSpec` in the reference of the API networking.k8s.io/v1.
"""

from collections.abc import Iterator
from dataclasses import replace

from service_precheck.stack.model.names.hosts import Place
from service_precheck.stack.model.objects.networking import Forwarding, Ingress, Service
from service_precheck.stack.model.objects.workloads import Workload
from service_precheck.stack.model.routing.faults import NoPort, NoService
from service_precheck.stack.model.routing.selectors import selects, selects_a_role
from service_precheck.stack.why.answer.steps import Blockers, Diagnosis, Edit, Step, Subject
from service_precheck.stack.why.answer.troubles import Trouble
from service_precheck.stack.why.answer.words import listed
from service_precheck.stack.why.reading.cluster import Cluster
from service_precheck.stack.why.reading.requests import UNLISTED_KINDS, only

from . import services
from .missing import no_object
from .ports import no_port


def service_steps(cluster: Cluster, service: Service) -> list[Step]:
    """Return what is in the way of any port of a Service."""
    blockers = (blocker for found in _port_blockers(cluster, service) for blocker in found)
    return [
        Step(Subject(service), "leads to no ready pod", blocker, choice="pods")
        for blocker in dict.fromkeys(blockers)
    ]


def ingress_steps(cluster: Cluster, ingress: Ingress) -> list[Step]:
    """Return every fault of an Ingress. The target of a step is the name of a Service, or ""."""
    subject, steps = Subject(ingress), []
    if cause := _missing_class(cluster, ingress):
        steps.append(
            Step(subject, f"has ingressClassName: {ingress.spec.ingress_class_name}", cause)
        )
    for backend in ingress.forwardings:
        words = f"sends {backend.requests} to {backend.service}:{backend.port}"
        blockers = _backend_blockers(cluster, ingress, backend)
        steps += [Step(subject, words, blocker, target=backend.service) for blocker in blockers]
    return steps


def faults(cluster: Cluster) -> list[Step]:
    """Return the mistakes in the namespace's Ingresses and Services, even if nobody waits for them.

    A workload behind them that is down or switched off is not their mistake.
    """
    steps = [step for ingress in cluster.ingresses for step in ingress_steps(cluster, ingress)]
    for service in cluster.home_services:
        if _may_be_empty(cluster, service):
            continue
        # A broken port may be unused. It counts only if no other port works.
        if all(_port_blockers(cluster, service)):
            steps += service_steps(cluster, service)
    return [step for step in steps if step.kind]


def notes(cluster: Cluster, ingresses: list[Ingress]) -> Iterator[str]:
    """Yield the reasons why Ingresses without a mistake may still serve nobody."""
    if silent := [ingress for ingress in ingresses if not ingress.has_address]:
        yield f"No controller has reported an address for {listed(silent)}."
    ends = (step.to for ingress in ingresses for step in ingress_steps(cluster, ingress))
    if off := [end.resource for end in ends if isinstance(end, Subject) and end.is_inactive]:
        yield f"Switched off behind an ingress: {listed(dict.fromkeys(off))}."


def _port_blockers(cluster: Cluster, service: Service) -> list[Blockers]:
    host = services.host_of(service)
    return [services.blockers(cluster, service, host, port) for port in service.ports or [None]]


def _may_be_empty(cluster: Cluster, service: Service) -> bool:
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


def _missing_class(cluster: Cluster, ingress: Ingress) -> Diagnosis | None:
    classes = (
        cluster.requests.find("ingressclasses", "") if ingress.spec.ingress_class_name else None
    )
    if classes is None:
        return None
    names = [resource.name for resource in classes]
    if ingress.spec.ingress_class_name in names:
        return None
    sentence = f'there is no ingress class "{ingress.spec.ingress_class_name}"'
    sentence += f", only {listed(names)}" if names else ""
    advice = Edit("then install its controller, or correct ingressClassName", ingress)
    command, namespace = cluster.command("", "get ingressclass"), ingress.namespace
    return Diagnosis(
        Trouble.MISSING, sentence, (ingress.reference,), command, advice, missing_in=namespace
    )


def _backend_blockers(cluster: Cluster, ingress: Ingress, backend: Forwarding) -> Blockers:
    host = Place(backend.service, ingress.namespace).host
    match cluster.route(ingress, host, backend.port):
        case NoService(place, alias=None):
            cause = no_object(cluster, place.reference, ingress)
            return [replace(cause, advice=Edit("then create it, or correct the backend", ingress))]
        case NoPort(service, port):
            cause = no_port(cluster, service, port, ingress)
            return [cause, *services.blockers(cluster, ingress, host)]
        case _:
            return services.blockers(cluster, ingress, host, backend.port)
