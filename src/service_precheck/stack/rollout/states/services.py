"""Decide whether a Service or an Ingress holds a release. Only a certain and new fault does."""

from collections.abc import Hashable, Iterable

from service_precheck.stack.model.api.pods import PodTemplate
from service_precheck.stack.model.objects.networking import Service
from service_precheck.stack.model.objects.routers import Ingress
from service_precheck.stack.model.objects.workloads import ControllerRevision, Workload
from service_precheck.stack.model.routing.ports import declared_ports, reached_ports
from service_precheck.stack.model.routing.selectors import services_of, unmatched_labels
from service_precheck.stack.why.answer.cause_kinds import CauseKind
from service_precheck.stack.why.answer.outlook import Reason
from service_precheck.stack.why.answer.steps import Diagnosis, Step, Subject, is_job
from service_precheck.stack.why.fetching.containers import should_be_up
from service_precheck.stack.why.fetching.requests import only
from service_precheck.stack.why.producers.reports import quote_message
from service_precheck.stack.why.traffic import inbound, routers, services

from .status import Scene, State, Status, up

# Kubernetes's own controllers warn about these topics. They do not concern the external address.
_OTHER_TOPICS = ("Endpoint", "Topology", "ClusterIP")


def service_status(scene: Scene, service: Service) -> Status:
    """Return the status of a Service. If it only lacks ready pods, they hold the release."""
    cluster = scene.cluster
    if not cluster.requests.can_read(service.namespace):
        return up(service, f"You are not allowed to read the pods behind {service}.")
    steps = [] if service.is_external else inbound.port_steps(cluster, service)
    notes = list(services.notes(cluster, [service]))
    if faults := [step for step in steps if step.kind]:
        meant = _meant_workloads(scene, service)
        if meant and not _is_old(scene, service, meant):
            return Status(State.NOT_UP, service, faults)
        notes += _as_notes(faults, "This is older than the release" if meant else "Check this")
    if service.lacks_external_address:
        return _without_address(scene, service, notes)
    own = (
        item for item in cluster.behind(service) if item in scene.workloads and should_be_up(item)
    )
    is_waiting = steps and not all(map(cluster.is_up, own))
    return Status(State.NOT_UP if is_waiting else State.UP, service, notes=notes)


def ingress_status(scene: Scene, ingress: Ingress) -> Status:
    """Return the status of an Ingress. Another release may still bring its class or a backend."""
    notes = _as_notes(routers.faults(scene.cluster, ingress), f"Check {ingress}")
    return up(ingress, *notes) if ingress.has_address else _without_address(scene, ingress, notes)


def _as_notes(steps: Iterable[Step], start: str) -> list[str]:
    return [f"{start}: {step.to.sentence}." for step in steps if isinstance(step.to, Diagnosis)]


def _without_address(scene: Scene, item: Service | Ingress, notes: list[str]) -> Status:
    cluster = scene.cluster
    errors = [e for e in cluster.events(item) if not any(t in e.reason for t in _OTHER_TOPICS)]
    if not errors:
        note = f"{item} has no external address yet."
        return scene.first_moment(item, "external address") or up(item, *notes, note)
    quote = quote_message(errors[0].message)
    if min(error.first_time for error in errors) < scene.began:
        return up(item, *notes, f"{item} had no external address before the release: {quote}")
    sentence = f"the {item.kind} {cluster.called(item)} gets no external address"
    cause = cluster.blame(CauseKind.ADDRESS, item, sentence, "then fix what its controller reports")
    cause = cause.with_reason(Reason.REFUSED_ADDRESS)
    step = Step(Subject(item), "has a warning from its controller", cause, (quote,))
    return Status(State.NOT_UP, item, [step.as_of(errors[0].time)])


def _meant_workloads(scene: Scene, service: Service) -> list[Workload]:
    """Return the workloads of the release that a Service with a fault should lead to."""
    cluster = scene.cluster
    own = [w for w in scene.workloads if w.namespace == service.namespace and not is_job(w)]
    if servers := cluster.behind(service):
        return [workload for workload in own if workload in servers]
    if inbound.may_be_empty(cluster, service):
        return []
    return [workload for workload in own if _is_meant_for(scene, service, workload)]


def _is_meant_for(scene: Scene, service: Service, workload: Workload) -> bool:
    unmatched = unmatched_labels(service, workload)
    # Vault and Patroni add labels at run time.
    if not unmatched <= workload.labels.keys():
        return False
    if service.name in (workload.name, workload.spec.service_name):
        return True
    # If another Service leads to the same port, this one may be for a later canary.
    ports = reached_ports(service, workload)
    for other in services_of(workload, scene.cluster.stack):
        if other.has_cluster_ip and not ports.isdisjoint(reached_ports(other, workload)):
            return False
    has_ports = bool(ports) and ports <= declared_ports([workload]).keys()
    shares_labels = len(unmatched) < len(service.spec.selector)
    return (has_ports and shares_labels) or scene.cluster.meant_by(service) == workload


def _is_old(scene: Scene, service: Service, meant: list[Workload]) -> bool:
    """Return True if the version before this release had the same faults."""
    if scene.previous:
        before = scene.previous.get(service.reference)
        earlier = only(Workload, (scene.previous.get(item.reference) for item in meant))
        templates = [item.template for item in earlier]
    else:
        before = service if service.last_applied < scene.began else None
        templates = [_previous_template(scene, w) for w in meant if w.created < scene.began]
    if not isinstance(before, Service) or not templates:
        return False
    return _faults(service, [item.template for item in meant]) <= _faults(before, templates)


def _faults(service: Service, templates: list[PodTemplate]) -> set[Hashable]:
    """Return the selector if it matches no template, or else the names of the missing ports."""
    selector = service.spec.selector.items()
    pods = [item.spec for item in templates if selector <= item.metadata.labels.items()]
    if not pods:
        return {frozenset(selector)}
    containers = (item for pod in pods for item in (*pod.init_containers, *pod.containers))
    names = {port.name for container in containers for port in container.ports}
    targets = (port.target_port for port in service.spec.ports)
    return {target for target in targets if isinstance(target, str) and target not in names}


def _previous_template(scene: Scene, workload: Workload) -> PodTemplate:
    """Return the template before this release, as far as the workload's history shows it."""
    cluster = scene.cluster
    pods = cluster.current_pods(workload)
    if workload.last_applied < scene.began or any(pod.created < scene.began for pod in pods):
        return workload.template
    kind = "replicasets" if workload.traits.has_replica_sets else "controllerrevisions.apps"
    history = {}
    for item in cluster.requests.get(kind, workload.namespace):
        if item.controller == workload.reference and isinstance(item, ControllerRevision):
            history[item.number] = item.template
        elif item.controller == workload.reference and isinstance(item, Workload):
            number = item.annotations.get("deployment.kubernetes.io/revision", "")
            history[int(number) if number.isdecimal() else 0] = item.template
    return history[sorted(history)[-2]] if len(history) > 1 else workload.template
