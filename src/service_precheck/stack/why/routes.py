"""Find out why traffic cannot pass a Service or an Ingress.

For the fields, see `IngressSpec` in the reference of the API networking.k8s.io/v1.
"""

from collections.abc import Iterator
from dataclasses import replace

from service_precheck.kubernetes.objects import text
from service_precheck.stack.model.names import Place
from service_precheck.stack.model.objects import Backend, Ingress, Service, Workload

from . import services
from .answer import Blockers, Diagnosis, Edit, Kind, Step, Subject, listed
from .cluster import Cluster
from .pods import controller_of

# Kubernetes itself adds these labels to pods, so they are not roles.
_OWN_LABELS = {
    "apps.kubernetes.io/pod-index",
    "controller-revision-hash",
    "pod-template-hash",
    "statefulset.kubernetes.io/pod-name",
}


def service_steps(cluster: Cluster, service: Service) -> list[Step]:
    """Return what is in the way of any port of a Service."""
    blockers = (blocker for found in _port_blockers(cluster, service) for blocker in found)
    return [
        Step(Subject.of(service), "leads to no ready pod", blocker, choice="pods")
        for blocker in dict.fromkeys(blockers)
    ]


def ingress_steps(cluster: Cluster, ingress: Ingress) -> list[Step]:
    """Return every fault of an Ingress. The target of a step is the name of a Service, or ""."""
    subject, steps = Subject.of(ingress), []
    if cause := _missing_class(cluster, ingress):
        steps.append(Step(subject, f"has ingressClassName: {ingress.class_name}", cause))
    for backend in ingress.backends:
        words = f"sends {backend.route} to {backend.service}:{backend.port}"
        blockers = _backend_blockers(cluster, ingress, backend)
        steps += [Step(subject, words, blocker, target=backend.service) for blocker in blockers]
    return steps


def faults(cluster: Cluster) -> list[Step]:
    """Return the mistakes in the namespace's Ingresses and Services, even if nobody waits for them.

    A workload behind them that is down or switched off is not their mistake.
    """
    steps = [step for ingress in cluster.ingresses for step in ingress_steps(cluster, ingress)]
    for service in _expected_to_work(cluster):
        # A broken port may be unused. It counts only if no other port works.
        if all(_port_blockers(cluster, service)):
            steps += service_steps(cluster, service)
    return [step for step in steps if step.kind]


def notes(cluster: Cluster, ingresses: list[Ingress]) -> Iterator[str]:
    """Yield the reasons why Ingresses without a mistake may still serve nobody."""
    if silent := [ingress for ingress in ingresses if not ingress.has_address]:
        yield f"No controller has reported an address for {listed(silent)}."
    ends = (step.to for ingress in ingresses for step in ingress_steps(cluster, ingress))
    if off := [end.workload for end in ends if isinstance(end, Subject) and end.workload.is_off]:
        yield f"Switched off behind an ingress: {listed(dict.fromkeys(off))}."


def _port_blockers(cluster: Cluster, service: Service) -> list[Blockers]:
    place, waiter = Place(service.name, service.namespace), Subject.of(service).workload
    ports = service.ports or (services.ANY_PORT,)
    return [services.blockers(cluster, place, port, waiter) for port in ports]


def _expected_to_work(cluster: Cluster) -> Iterator[Service]:
    """Yield the Services of the namespace, except those that may be empty on purpose.

    For example, a lone primary has a Service for its replicas. Its operator then owns another
    Service that has pods, or it labels each pod with its present role.
    """
    selecting = cluster.home_services
    served = {owner for service in selecting if cluster.behind(service) for owner in service.owners}
    with_roles = [
        (pod.labels, roles)
        for pod in cluster.pods
        if pod.namespace == cluster.home
        and (roles := pod.labels.keys() - cluster.owner(pod).labels.keys() - _OWN_LABELS)
    ]
    for service in selecting:
        selector = service.selector.items()
        if cluster.behind(service) or not (
            served.intersection(service.owners)
            or any(dict(selector - labels.items()).keys() <= roles for labels, roles in with_roles)
            or any(map(service.selects, _other_templates(cluster)))
        ):
            yield service


def _other_templates(cluster: Cluster) -> list[Workload]:
    """Return the CronJobs, and the ReplicaSets of controllers such as Argo Rollouts."""
    items = cluster.requests.get("cronjobs,replicasets", cluster.home)
    return [Workload(item) for item in items if controller_of(item)[0] != "Deployment"]


def _missing_class(cluster: Cluster, ingress: Ingress) -> Diagnosis | None:
    classes = cluster.requests.find("ingressclasses", "") if ingress.class_name else None
    if classes is None:
        return None
    names = [text(resource, "metadata", "name") for resource in classes]
    if ingress.class_name in names:
        return None
    sentence = f'there is no ingress class "{ingress.class_name}"'
    sentence += f", only {listed(names)}" if names else ""
    advice = Edit("then install its controller, or correct ingressClassName", ingress)
    command, namespace = cluster.command("", "get ingressclass"), ingress.namespace
    return Diagnosis(Kind.MISSING, sentence, (ingress,), command, advice, missing_in=namespace)


def _backend_blockers(cluster: Cluster, ingress: Ingress, backend: Backend) -> Blockers:
    place, waiter = Place(backend.service, ingress.namespace), Subject.of(ingress).workload
    if not (service := cluster.service(place)):
        cause = services.no_object(cluster, "service", place.namespace, place.service, waiter)
        return [replace(cause, advice=Edit("then create it, or correct the backend", ingress))]
    if service.external_name:
        alias = services.broken_alias(cluster, service)
        return [alias] if alias else []
    ports = services.ports_of(service).items()
    port = next((port for port, name in ports if backend.port in (port, name)), None)
    blockers = services.blockers(cluster, place, port or services.ANY_PORT, waiter)
    wrong = [] if port else [services.no_port(cluster, service, backend.port, waiter)]
    return [*wrong, *blockers]
